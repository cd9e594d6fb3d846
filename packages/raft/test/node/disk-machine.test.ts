import { json } from "node:stream/consumers";
import { expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import {
  ClientSession,
  type FSM,
  FsmParts,
  MemoryLogStore,
  MemoryNetwork,
  MemorySnapshotStore,
  MemoryStableStore,
  RaftNode,
  type SessionResult,
  withSessions,
} from "../../src/index.ts";
import { bytes, Trio } from "./trio.ts";

/** A counter whose state outlives its nodes. */
class Site {
  disk = { count: 0, index: 0 };
  restores = 0;
  stores = {
    log: new MemoryLogStore(),
    stable: new MemoryStableStore(),
    snapshots: new MemorySnapshotStore(),
  };
  node!: RaftNode<SessionResult<number>>;
  readonly clock = new VirtualClock();
  readonly session = new ClientSession("client", { appliedIndex: () => this.node.status().applied });
  readonly machine: FSM<number> = {
    appliedIndex: async () => this.disk.index,
    apply: (entries) =>
      entries.map(({ index }) => {
        this.disk = { count: this.disk.count + 1, index };
        return this.disk.count;
      }),
    snapshot: () => {
      const image = bytes(JSON.stringify(this.disk));
      return { chunks: () => [image] };
    },
    restore: async (chunks) => {
      this.restores++;
      this.disk = (await json(chunks)) as Site["disk"];
    },
  };

  async restart(): Promise<void> {
    const { clock } = this;
    if (this.node !== undefined) await this.run(this.node.stop());
    const transport = new MemoryNetwork(clock).transport("a");
    const deps = {
      ...this.stores,
      fsm: withSessions(this.machine),
      transport,
      clock,
      random: { next: () => 0.5 },
    };
    this.node = new RaftNode({ id: "a", clusterId: "test", bootstrap: { voters: ["a"] } }, deps);
    await this.node.start();
    await this.run(this.node.read(() => {}));
  }

  async propose(command = this.session.command(bytes("increment"))): Promise<SessionResult<number>> {
    return (await this.run(this.node.propose(command))).result;
  }

  async run<Value>(promise: Promise<Value>): Promise<Value> {
    let isDone = false;
    const done = (): void => {
      isDone = true;
    };
    promise.then(done, done);
    await this.clock.until(() => isDone);
    return await promise;
  }
}

it.each([false, true])(
  "applies nothing twice after a restart, and still knows its sessions (snapshot: %s)",
  async (hasSnapshot) => {
    const site = new Site();
    await site.restart();
    await site.propose();
    if (hasSnapshot) await site.run(site.node.snapshot());
    await site.propose();
    const third = site.session.command(bytes("increment"));
    await site.propose(third);
    await site.restart();
    expect([site.disk.count, site.restores]).toEqual([3, 0]);
    expect(await site.propose(third)).toEqual({ kind: "unavailable" });
    expect(await site.propose()).toEqual({ kind: "applied", result: 4, repeated: false });
  },
);

it.each([
  { kept: 0, restores: 1 },
  { kept: 2, restores: 0 },
])("applies again what a crash has lost after $kept commands", async ({ kept, restores }) => {
  const site = new Site();
  await site.restart();
  const disks = [site.disk];
  for (let count = 1; count <= 3; count++) {
    await site.propose();
    disks.push(site.disk);
    if (count === 1) await site.run(site.node.snapshot());
  }
  site.disk = disks[kept]!;
  await site.restart();
  expect([site.disk.count, site.restores]).toEqual([3, restores]);
});

it("refuses a state machine that is ahead of the log, or has no valid index", async () => {
  const site = new Site();
  site.disk = { count: 5, index: 9 };
  await expect(site.restart()).rejects.toThrow("the state machine is at entry 9, but the log ends at 1");
  site.disk = { count: 5, index: Number.NaN };
  await expect(site.restart()).rejects.toThrow("expected appliedIndex to return a log index or 0, got NaN");
  expect(() => new FsmParts([site.machine])).toThrow("cannot have a part with appliedIndex");
});

it("applies no entries while a query runs, for at most readTimeoutMs", async () => {
  await using trio = new Trio({ readTimeoutMs: 2_000 }, ["a"]);
  const node = await trio.start();
  const gate = Promise.withResolvers<void>();
  let queries = 0;
  const query = (wait: Promise<void>) => async () => {
    queries++;
    await wait;
    return [...trio.list("a")];
  };
  const reading = node.read(query(gate.promise));
  await trio.clock.until(() => queries === 1);
  const proposing = node.propose(bytes("x"));
  await trio.clock.advance(500);
  gate.resolve();
  expect(await trio.run(reading)).toEqual([]);
  await trio.run(proposing);

  const hanging = node.read(query(new Promise(() => {}))).catch((error: unknown) => error);
  await trio.clock.until(() => queries === 2);
  await trio.run(node.propose(bytes("y")));
  expect(await hanging).toMatchObject({
    code: "RAFT_TIMEOUT",
    message: expect.stringMatching(/within \d+ ms$/),
  });
});
