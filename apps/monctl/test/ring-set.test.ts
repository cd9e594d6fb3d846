import { MemberState, PeerHealth } from "@mon/proto";
import { expect, it } from "vitest";
import { startBroker } from "./support/broker.ts";
import { runToEnd } from "./support/run.ts";

const ring = {
  epoch: 2n,
  members: ["b1", "b2", "b3"].map((nodeId) => ({ nodeId, weight: 1 })),
  parameters: {
    vnodes: 150,
    hash: "crc32-fmix32",
    seed: 0,
    shardBucketMs: 3_600_000n,
    replicationFactor: 2,
  },
};

it("ring set shows what moves, and changes copies, weights and zones at once", async () => {
  await using broker = await startBroker({
    admin: { getRing: () => ({ ring }), listMembers: () => ({}), setRing: () => ({ isPending: true }) },
  });
  const set = (...args: string[]) => runToEnd(["ring", "set", ...args, "--json", "--broker", broker.url]);
  const asked = () => broker.requests.filter(({ method }) => method === "SetRing").length;
  const settings = ["--copies", "3", "--weight", "b3=300", "--zone", "b3=east"];
  const dry = await set(...settings, "--dry-run");
  expect([dry.code, asked(), JSON.parse(dry.stdout).moved]).toEqual([0, 0, 1]);
  const done = await set(...settings);
  expect([done.code, asked()]).toEqual([0, 1]);
  expect(done.stderr).toContain("data is being handed over");
  for (const wrong of [[], ["--copies", "9"], ["--weight", "b3"], ["--weight", "b3=0"]])
    expect((await set(...wrong)).code).toBe(2);
  expect([(await set("--weight", "b9=100")).code, asked()]).toEqual([3, 1]);
});

it("cluster replace has a dead broker give its share up, and says how to go on", async () => {
  let state: MemberState = MemberState.DOWN;
  await using broker = await startBroker({
    admin: {
      getRing: () => ({ ring }),
      listMembers: () => ({
        members: [
          { facts: { nodeId: "b1" }, state: MemberState.ACTIVE },
          { facts: { nodeId: "b3" }, state, health: PeerHealth.DOWN },
        ],
      }),
      remove: ({ mayReturn }) => {
        if (mayReturn) state = MemberState.LEFT;
        return {};
      },
    },
  });
  const { code, stdout, stderr } = await runToEnd(["cluster", "replace", "b3", "--broker", broker.url]);
  expect([code, stdout]).toEqual([0, "b3: left\n"]);
  expect(stderr).toContain("start it with an empty data directory");
});

it.each([
  ["all have room", 700n, [], 0, "data is being handed over"],
  ["one lacks space", 500n, [], 6, "b1 needs about"],
  ["one does not respond", 700n, ["b4 is down"], 6, "b4 is down"],
])("ring set --shard-by host checks the brokers' disks: %s", async (_, freeBytes, missing, code, text) => {
  const stores = ring.members.map(({ nodeId }) => ({ nodeId, bytes: 900n, freeBytes }));
  const changes: unknown[] = [];
  await using broker = await startBroker({
    admin: {
      getRing: () => ({ ring }),
      listMembers: () => ({}),
      listStoreSizes: () => ({ stores, missing }),
      setRing: ({ shardByHost }) => ({ isPending: changes.push(shardByHost) > 0 }),
    },
  });
  const set = (...args: string[]) =>
    runToEnd(["ring", "set", "--shard-by", "host", ...args, "--broker", broker.url]);
  expect(await set()).toMatchObject({ code, stderr: expect.stringContaining(text) });
  expect(changes).toEqual(code === 0 ? [true] : []);
  expect([(await set("--ignore-space")).code, changes.at(-1)]).toEqual([0, true]);
});

it("ring set --shard-by names the brokers that have to be upgraded", async () => {
  const members = ["0.4.0", "0.3.0+ee8a622"].map((version, i) => ({
    facts: { nodeId: `b${i + 1}`, version },
  }));
  await using broker = await startBroker({
    admin: { getRing: () => ({ ring }), listMembers: () => ({ members }) },
  });
  const result = await runToEnd(["ring", "set", "--shard-by", "host", "--broker", broker.url]);
  expect(result).toMatchObject({ code: 6, stderr: expect.stringContaining("upgrade b2 first") });
});
