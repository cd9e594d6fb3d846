import { expect, it } from "vitest";
import { decodeConfState, encodeConfState } from "../../src/conf-state.ts";
import { Trio } from "./trio.ts";

const addresses = { a: "host-a", b: "host-b", c: "host-c" };
const bootstrap = { voters: ["a", "b", "c"], addresses };

it("records the address of an added member, keeps it over a promotion and a snapshot, and drops it at its removal", async () => {
  await using trio = new Trio({ bootstrap, trailingEntries: 0 });
  const leader = await trio.start();
  await trio.run(leader.waitForLeader());
  await trio.make("d", { bootstrap: undefined }).start();
  await trio.run(leader.addLearner("d", { address: "host-d" }));
  expect((await trio.run(leader.promote("d"))).addresses).toEqual({ ...addresses, d: "host-d" });

  const other = trio.others(leader.id)[0]!;
  await trio.run(trio.get(other).read(() => {}));
  await trio.run(trio.get(other).snapshot());
  await trio.run(trio.get(other).stop());
  await trio.make(other).start();
  expect(trio.get(other).addressOf("d")).toBe("host-d");
  expect((await trio.run(leader.remove("d"))).addresses).toEqual(addresses);
});

it("records the address with which a member starts again", async () => {
  await using trio = new Trio({ bootstrap });
  const leader = await trio.start();
  const [moved, other] = trio.others(leader.id) as [string, string];
  await trio.run(trio.get(moved).stop());
  await trio.make(moved, { address: "elsewhere" }).start();
  await trio.clock.until(() => trio.get(other).status().committedConf.addresses?.[moved] === "elsewhere");
  expect(trio.get(other).addressOf(moved)).toBe("elsewhere");
});

it("does not learn an address from a node of another cluster", async () => {
  await using trio = new Trio({ bootstrap });
  const leader = await trio.start();
  const [id] = trio.others(leader.id) as [keyof typeof addresses];
  await trio.run(trio.get(id).stop());
  trio.storages.delete(id);
  await trio.make(id, { clusterId: "other", address: "elsewhere" }).start();
  await trio.clock.until(() => leader.metrics.messagesRefused > 0);
  expect(leader.addressOf(id)).toBe(addresses[id]);
});

it("refuses an empty address, and one of a node that is not a first member", async () => {
  await using trio = new Trio();
  expect(() => trio.make("a", { address: "" })).toThrow("expected an address of 1 to 512 characters");
  const node = trio.make("a", { bootstrap: { voters: ["a"], addresses: { x: "host-x" } } });
  await expect(node.start()).rejects.toThrow("x has an address, but is not one of the first members");
});

it("stores a membership as version 1, with addresses only if it has any", () => {
  const lists =
    '{"version":1,"voters":["a","constructor"],"learners":[],"votersOutgoing":[],"learnersNext":[]';
  for (const text of [`${lists}}`, `${lists},"addresses":{"a":"host-a"}}`]) {
    expect(Buffer.from(encodeConfState(decodeConfState(Buffer.from(text)))).toString()).toBe(text);
  }
  expect(() => decodeConfState(Buffer.from(`${lists},"addresses":{"a":1}}`))).toThrow("expected addresses");
});
