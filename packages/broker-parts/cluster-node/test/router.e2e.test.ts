import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { create, toBinary } from "@bufbuild/protobuf";
import { systemClock } from "@mon/base/node";
import { emptyClusterState, type RingState, ringOf } from "@mon/cluster";
import { ByteBudget, Intake, type Outcome } from "@mon/intake";
import { Kind, ReportSchema } from "@mon/proto";
import { type Fragment, fragmentFromSamples, MemoryStore, type WriteFate } from "@mon/store";
import { expect, it, vi } from "vitest";
import { flood } from "../../../../tools/harness/flood.ts";
import { TestCluster } from "../../../../tools/harness/test-cluster.ts";
import type { ClusterMember } from "../src/cluster-member.ts";
import { PeerClients } from "../src/peers/peer-clients.ts";
import { type RoutedCluster, Router } from "../src/shared-store/router.ts";

const timeout = 300_000;
const waiting = { timeout: 60_000, interval: 25 };
const startMs = Date.now() - 60_000;

/** A store that brokers share, which records which broker wrote what. */
class SharedStore implements AsyncDisposable {
  readonly memory = new MemoryStore();
  readonly writers = new Map<string, string[]>();
  /** Brokers whose writes block until they are released. */
  readonly held = new Map<string, Promise<void>>();

  async write(nodeId: string, fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    await this.held.get(nodeId);
    for (const { hostId } of fragments)
      this.writers.set(hostId, [...(this.writers.get(hostId) ?? []), nodeId]);
    return await this.memory.write(fragments);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.memory.close();
  }
}

/** Brokers of a cluster, without their ports for agents. */
class Brokers implements AsyncDisposable {
  readonly store = new SharedStore();
  readonly intakes = new Map<string, Intake>();
  readonly routers = new Map<string, Router>();
  /** Brokers that say that they cannot write to the store. */
  readonly refusing = new Set<string>();
  /** Old rings that brokers still believe in. */
  readonly staleRings = new Map<string, RingState>();
  readonly cluster: TestCluster;
  readonly #stopped = new Set<string>();
  readonly #peerBytesMax: number;

  private constructor(cluster: TestCluster, peerBytesMax: number) {
    this.cluster = cluster;
    this.#peerBytesMax = peerBytesMax;
  }

  static async start(nodeIds: readonly string[], peerBytesMax = 2 ** 20): Promise<Brokers> {
    const brokers = new Brokers(await TestCluster.create("shared"), peerBytesMax);
    await brokers.store.memory.open();
    await brokers.add(...nodeIds);
    return brokers;
  }

  /** Starts brokers; resolves when all have a share, and each hears of every other. */
  async add(...nodeIds: readonly string[]): Promise<void> {
    const { nodes } = this.cluster;
    for (const nodeId of nodeIds) await this.cluster.start(nodeId, { take: (node) => this.#wire(node) });
    await vi.waitFor(() => {
      for (const node of nodes.values()) {
        expect(node.state.ring.members).toHaveLength(nodes.size);
        for (const other of nodes.keys())
          if (other !== node.nodeId) expect(node.peers.healthOf(other)).toBe("alive");
      }
    }, waiting);
  }

  async stop(nodeId: string): Promise<void> {
    this.#stopped.add(nodeId);
    await this.cluster.nodes.get(nodeId)!.stop();
  }

  /** Has a broker take a report of each host in. */
  async report(nodeId: string, hosts: readonly string[], value = 1): Promise<Outcome> {
    const reports = hosts.map((hostId) =>
      toBinary(
        ReportSchema,
        create(ReportSchema, { hostId, timestampMs: BigInt(startMs), samples: [{ name: "up", value }] }),
      ),
    );
    return await this.intakes.get(nodeId)!.native.submit(reports);
  }

  /** Who owns each host's report. */
  owners(hosts: readonly string[]): string[] {
    const ring = ringOf(this.cluster.nodes.get("a")!.state.ring);
    return hosts.map((hostId) => ring.ownerOf(hostId, startMs)!);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
    await this.store[Symbol.asyncDispose]();
  }

  #wire(node: ClusterMember) {
    const { nodeId } = node;
    const { staleRings } = this;
    // A busy machine delays any heartbeat, so the failure detector's verdict counts only for brokers that a test has stopped.
    const isRunning = (other: string): boolean => !this.#stopped.has(other);
    const cluster: RoutedCluster = {
      nodeId,
      get state() {
        return { ...node.state, ring: staleRings.get(nodeId) ?? node.state.ring };
      },
      takesReports: (other) =>
        !this.refusing.has(other) && (isRunning(other) || node.peers.takesReports(other)),
      impairmentOf: () => undefined,
      isExcused: () => false,
      silentMsOf: (other) => (isRunning(other) ? 0 : node.peers.silentMsOf(other)),
      forward: (other, fragments) => node.peers.forward(other, fragments),
    };
    const store = {
      writesColumns: false,
      write: (fragments: readonly Fragment[]) => this.store.write(nodeId, fragments),
    };
    const router = new Router({
      cluster,
      store,
      ringChanged: () => this.intakes.get(nodeId)?.forgetRepeats(),
    });
    const intake = new Intake({ store, clock: systemClock, routes: router });
    this.routers.set(nodeId, router);
    this.intakes.set(nodeId, intake);
    const budget = new ByteBudget(this.#peerBytesMax);
    return (fragments: readonly Fragment[], bytes: number) =>
      budget.tryAcquire(bytes) ? intake.take(fragments).finally(() => budget.release(bytes)) : undefined;
  }
}

const hosts = Array.from({ length: 60 }, (_, i) => `web-${i}`);

it.concurrent("every report is stored once, by its owner, whichever broker takes it in (P2)", {
  timeout,
}, async ({ expect }) => {
  await using brokers = await Brokers.start(["a", "b", "c"]);
  for (const [i, nodeId] of ["a", "b", "c"].entries()) {
    const outcome = await brokers.report(nodeId, hosts.slice(i * 20, i * 20 + 20));
    expect(outcome).toMatchObject({ reportsStored: 20, durability: "memory", copies: 1, refusals: [] });
  }
  expect(hosts.map((host) => brokers.store.writers.get(host))).toEqual(
    brokers.owners(hosts).map((id) => [id]),
  );
  expect(new Set(brokers.owners(hosts)).size).toBe(3);
  expect([...brokers.routers.values()].filter((router) => router.isCaretaker)).toHaveLength(1);
  const stats = await brokers.store.memory.stats();
  expect(stats.hosts).toBe(60);
});

it.concurrent("what one broker sends another is never sent on, whatever ring the sender goes by", {
  timeout,
}, async ({ expect }) => {
  await using brokers = await Brokers.start(["a", "b", "c"]);
  const host = hosts.find((_, i) => brokers.owners(hosts)[i] === "c")!;
  const fragment = fragmentFromSamples(host, startMs, [
    { name: "up", labels: [], value: 1, kind: Kind.GAUGE, flags: 0 },
  ]);
  const fates = await brokers.cluster.nodes.get("a")!.peers.forward("b", [fragment]);
  expect([fates, brokers.store.writers.get(host)]).toEqual([
    [{ status: "stored", durability: "memory", copies: 1 }],
    ["b"],
  ]);
  const { peerAddress } = brokers.cluster.nodes.get("b")!.state.members.get("b")!;
  const clients = new PeerClients(undefined);
  const sentOn = { case: "forward", value: { nodeId: "a", hops: 2 } } as const;
  expect(await clients.of("b", peerAddress).flushes.send(sentOn, 0, 5_000)).toEqual({
    case: "failed",
    value: "expected one hop, got 2",
  });
  clients.retain(new Set());
});

it.concurrent("what a broker on an old ring sends to former owners is stored once, and nothing of it is lost (P3)", {
  timeout,
}, async ({ expect }) => {
  await using brokers = await Brokers.start(["a", "b", "c"]);
  // Owners change with the hour. Among so many hosts, each broker loses some to the new one at any hour.
  const hosts = Array.from({ length: 300 }, (_, i) => `web-${i}`);
  const former = brokers.owners(hosts);
  brokers.staleRings.set("a", brokers.cluster.nodes.get("a")!.state.ring);
  await brokers.add("d");
  const owners = brokers.owners(hosts);
  const moved = hosts.filter((_, i) => former[i] !== owners[i]);
  expect(new Set(moved.map((host) => former[hosts.indexOf(host)]))).toEqual(new Set(["a", "b", "c"]));
  expect(await brokers.report("a", hosts)).toMatchObject({ reportsStored: 300, refusals: [] });
  expect(hosts.map((host) => brokers.store.writers.get(host))).toEqual(former.map((id) => [id]));
  // An agent that got no acknowledgement resends everything to a broker with the new ring, and the first broker finally learns of
  // it.
  expect(await brokers.report("d", hosts)).toMatchObject({ reportsStored: 300, refusals: [] });
  brokers.staleRings.clear();
  expect(await brokers.report("a", hosts)).toMatchObject({ reportsStored: 300, refusals: [] });
  for (const host of moved) {
    const i = hosts.indexOf(host);
    expect(brokers.store.writers.get(host)).toEqual([former[i], owners[i]]);
  }
  const stored: string[] = [];
  for await (const partition of brokers.store.memory.partitions())
    for await (const { hostId } of brokers.store.memory.exportPartition(partition)) stored.push(hostId);
  expect(stored.sort()).toEqual([...hosts].sort());
});

it.concurrent("while an owner is gone its reports are stored by others, from the first on", {
  timeout,
}, async ({ expect }) => {
  await using brokers = await Brokers.start(["a", "b", "c"]);
  const lost = hosts.filter((_, i) => brokers.owners(hosts)[i] === "b");
  await brokers.stop("b");
  // The failure is not detected yet: a stores it instead.
  expect(await brokers.report("a", lost)).toMatchObject({ reportsStored: lost.length, refusals: [] });
  expect(new Set(lost.flatMap((host) => brokers.store.writers.get(host)))).toEqual(new Set(["a"]));
  await vi.waitFor(
    () => expect(brokers.cluster.nodes.get("a")!.peers.healthOf("b")).not.toBe("alive"),
    waiting,
  );
  brokers.store.writers.clear();
  const { stoodIn } = brokers.routers.get("a")!.counters;
  expect(await brokers.report("a", lost, 2)).toMatchObject({ reportsStored: lost.length });
  // The next of each report's list stores it now.
  const ring = ringOf(brokers.cluster.nodes.get("a")!.state.ring);
  expect(lost.map((host) => brokers.store.writers.get(host))).toEqual(
    lost.map((host) => [ring.ownersOf(host, startMs, 3)[1]]),
  );
  expect(brokers.routers.get("a")!.counters.stoodIn).toBe(stoodIn);
});

it.concurrent("while an owner cannot write to the store the next of the list does, for its own reports too", {
  timeout,
}, async ({ expect }) => {
  await using brokers = await Brokers.start(["a", "b", "c"]);
  const theirs = hosts.filter((_, i) => brokers.owners(hosts)[i] === "b");
  brokers.refusing.add("b");
  const ring = ringOf(brokers.cluster.nodes.get("a")!.state.ring);
  const nexts = theirs.map((host) => ring.ownersOf(host, startMs, 3)[1]);
  for (const [i, nodeId] of ["a", "b"].entries()) {
    brokers.store.writers.clear();
    expect(await brokers.report(nodeId, theirs, i)).toMatchObject({ reportsStored: theirs.length });
    expect(theirs.map((host) => brokers.store.writers.get(host))).toEqual(nexts.map((id) => [id]));
  }
  // The same applies to store-wide upkeep.
  const caretakers = () => [...brokers.routers].flatMap(([id, { isCaretaker }]) => (isCaretaker ? [id] : []));
  brokers.refusing.clear();
  const [caretaker, ...others] = caretakers();
  brokers.refusing.add(caretaker!);
  expect([others, caretakers()]).toEqual([[], [expect.not.stringMatching(caretaker!)]]);
  // When no broker can, each gives its reason for its own reports.
  for (const nodeId of ["a", "b", "c"]) brokers.refusing.add(nodeId);
  const lanes = theirs.map((hostId) => brokers.routers.get("a")!.laneOf({ hostId, timestampMs: startMs }));
  expect(new Set(lanes)).toEqual(new Set(["b"]));
});

it("another broker replaces an owner that stalls, before the forwarding times out", async () => {
  await using store = new SharedStore();
  await store.memory.open();
  const cluster: RoutedCluster = {
    nodeId: "a",
    state: emptyClusterState,
    takesReports: () => true,
    impairmentOf: () => undefined,
    isExcused: () => false,
    silentMsOf: () => 1_200,
    forward: () => new Promise(() => {}),
  };
  const write = (fragments: readonly Fragment[]) => store.write("a", fragments);
  const router = new Router({ cluster, store: { write }, ringChanged: () => {} });
  const sample = { name: "up", labels: [], value: 1, kind: Kind.GAUGE, flags: 0 };
  const fates = await router.write("b", [fragmentFromSamples("web-1", startMs, [sample])]);
  expect(fates).toMatchObject([{ status: "stored" }]);
  expect(router.counters).toEqual({ forwarded: 0, stoodIn: 1 });
});

it.concurrent("a broker without room for another's reports refuses them, and the agent may send again (P6)", {
  timeout,
}, async ({ expect }) => {
  await using brokers = await Brokers.start(["a", "b"], 1);
  const theirs = hosts.filter((_, i) => brokers.owners(hosts)[i] === "b");
  const gate = Promise.withResolvers<void>();
  brokers.store.held.set("b", gate.promise);
  // A flush larger than the whole budget is sent when nothing else is in flight.
  const first = brokers.report("a", theirs.slice(0, 1));
  // Reports of one turn would share a message.
  await nextTurn();
  const second = await brokers.report("a", theirs.slice(1, 2));
  expect(second).toMatchObject({
    reportsStored: 0,
    retryDelayMs: 1_000,
    refusals: [{ message: expect.stringContaining("no room") }],
  });
  gate.resolve();
  expect(await first).toMatchObject({ reportsStored: 1 });
  expect(await brokers.report("a", theirs.slice(1, 2))).toMatchObject({ reportsStored: 1 });
});

it.concurrent("an owner that is slow holds up its own reports only, and is stood in for", {
  timeout,
}, async ({ expect }) => {
  await using brokers = await Brokers.start(["a", "b", "c"]);
  const owned = (owner: string): string[] => hosts.filter((_, i) => brokers.owners(hosts)[i] === owner);
  const gate = Promise.withResolvers<void>();
  brokers.store.held.set("b", gate.promise);
  const slow = brokers.report("a", owned("b"));
  for (let value = 2; value < 12; value++) {
    const outcome = await brokers.report("a", [...owned("a"), ...owned("c")], value);
    expect(outcome.refusals).toEqual([]);
  }
  expect(brokers.intakes.get("a")!.queued).toBe(0);
  // The forwarding gives up before the flush does.
  expect(await slow).toMatchObject({ reportsStored: owned("b").length });
  gate.resolve();
});

it.concurrent("brokers that flood each other beyond all room keep moving (P6)", { timeout }, async ({
  expect,
}) => {
  await using brokers = await Brokers.start(["a", "b"], 1);
  // A slow store, so that flushes overlap.
  const write = brokers.store.write.bind(brokers.store);
  brokers.store.write = async (...flush) => {
    await delay(2);
    return await write(...flush);
  };
  const enough = new AbortController();
  /** Each broker sends as much as it can, all of it owned by the other. */
  const totals = [
    ["a", "b"],
    ["b", "a"],
  ].map(([from, to]) => {
    const theirs = hosts.filter((_, i) => brokers.owners(hosts)[i] === to);
    const flooded = { stored: 0, refused: 0 };
    const report = (value: number) => brokers.report(from!, theirs, value);
    return { flooded, done: flood(report, flooded, enough.signal) };
  });
  await vi.waitFor(async () => {
    expect((await brokers.store.memory.stats()).bytes).toBeGreaterThan(200_000);
  }, waiting);
  enough.abort();
  for (const { flooded, done } of totals) {
    await done;
    const { stored, refused } = flooded;
    expect(stored).toBeGreaterThan(0);
    expect(refused).toBeGreaterThan(0);
  }
});
