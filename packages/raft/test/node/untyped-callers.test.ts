import { runInNewContext } from "node:vm";
import { expect, it, vi } from "vitest";
import { ClientSession, FsmParts, RaftNode } from "../../src/index.ts";
import { bytes, Trio } from "./trio.ts";

it.each([["text"], [undefined], [null], [[1]], [new ArrayBuffer(1)], [new Uint16Array(1)]])(
  "throws for the command %o, and applies the next proposal",
  async (data) => {
    await using trio = new Trio();
    await trio.start();
    expect(() => new ClientSession("c", { appliedIndex: () => 0 }).command(data as never)).toThrow(
      "to be a Uint8Array",
    );
    expect(() => FsmParts.command(0, data as never)).toThrow("to be a Uint8Array");
    for (const node of trio.nodes.values()) {
      await expect(node.propose(data as never)).rejects.toThrow(TypeError);
      await trio.run(node.propose(bytes(node.id)));
    }
    expect(trio.list("c")).toEqual(["a", "b", "c"]);
  },
);

it("accepts bytes of another realm", async () => {
  await using trio = new Trio({}, ["a"]);
  const leader = await trio.start();
  await trio.run(leader.propose(runInNewContext("Uint8Array.of(120)")));
  expect(trio.list("a")).toEqual(["x"]);
});

it("throws for invalid steps and queries, on a follower too", async () => {
  await using trio = new Trio();
  await trio.start();
  for (const node of trio.nodes.values()) {
    await expect(node.changeMembership([{ kind: "promote" as never, id: "b" }])).rejects.toThrow(
      'got "promote"',
    );
    await expect(node.addVoter(4 as never)).rejects.toThrow("expected a node id");
    await expect(node.read("key" as never)).rejects.toThrow("expected query to be a function");
  }
});

it("names what the arguments of the constructor lack", () => {
  expect(() => new Trio().make("a", { clusterId: undefined as never })).toThrow("expected clusterId");
  expect(() => new Trio().make("a", { bootstrap: ["a"] as never })).toThrow("expected bootstrap.voters");
  expect(() => new RaftNode({ id: "a", clusterId: "c" }, { fsm: {} } as never)).toThrow("lacks log, stable");
});

it("refuses misplaced and unknown options", () => {
  expect(() => new Trio().make("a", { voters: ["a"] } as never)).toThrow("{ bootstrap: { voters } }");
  expect(() => new Trio().make("a", { electionTimeout: 5 } as never)).toThrow(
    "has no option electionTimeout",
  );
});

it.each([[200], [{ timeoutMs: 200 }], [new AbortController().signal]])(
  "refuses the call options %o",
  async (options) => {
    await using trio = new Trio({}, ["a"]);
    const leader = await trio.start();
    await leader.waitForLeader({ signal: new AbortController().signal });
    await expect(leader.waitForLeader(options as never)).rejects.toThrow(
      "{ signal: AbortSignal.timeout(ms) }",
    );
    await expect(leader.propose(bytes("x"), options as never)).rejects.toThrow(TypeError);
  },
);

it("names the type of an invalid value", async () => {
  await using trio = new Trio({}, ["a"]);
  const leader = await trio.start();
  expect(() => new Trio().make("a", { tickMs: "20" as never })).toThrow('got the string "20"');
  expect(() => new Trio().make("a", { preVote: "false" as never })).toThrow('got the string "false"');
  await expect(leader.addLearner(4 as never)).rejects.toThrow("got the number 4");
  await expect(leader.waitForLeader({ signal: 5 as never })).rejects.toThrow("AbortSignal, got number");
});

it("checks the state machine, and options among the dependencies", () => {
  using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  const config = { id: "a", clusterId: "c", tickMs: 20 };
  const deps = {
    ...config,
    fsm: {},
    log: {},
    stable: {},
    snapshots: {},
    transport: {},
    clock: {},
    random: {},
  };
  expect(() => new RaftNode(config, deps as never)).toThrow("expected fsm.apply");
  expect(
    () => new RaftNode(config, { ...deps, tickMs: 3, fsm: { apply() {}, snapshot() {} } } as never),
  ).toThrow("tickMs in its second argument");
  expect(warn.mock.calls.map(([message]) => message)).toEqual([expect.stringContaining("no method restore")]);
});
