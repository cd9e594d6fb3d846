import { type Client, createClient, createRouterTransport, type Interceptor } from "@connectrpc/connect";
import { type ClusterState, emptyClusterState } from "@mon/cluster";
import { ByteBudget } from "@mon/intake";
import { ReplicaService } from "@mon/proto/internal";
import { queryLatest, queryRange } from "@mon/query";
import { WatchHub } from "@mon/rpc";
import { fragmentFromSamples, type HostRuns, Kind, MemoryStore } from "@mon/store";
import { expect, it, vi } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { MemoryReplicaStore } from "../../../../tools/harness/memory-replica-store.ts";
import { Replication } from "../src/copies/replication.ts";
import { PeerGate } from "../src/peers/peer-gate.ts";
import { healthyBroker } from "./support/replication-deps.ts";

const startMs = Date.now() - 3_600_000;
const hosts = 1_000;

const state: ClusterState = {
  ...emptyClusterState,
  clusterId: "test",
  scope: "local",
  members: new Map(["a", "b"].map((nodeId) => [nodeId, { nodeId, state: "active" } as never])),
  ring: {
    epoch: 1,
    members: ["a", "b"].map((id) => ({ id, weight: 1, zone: "" })),
    parameters: { ...emptyClusterState.ring.parameters, replicationFactor: 2 },
  },
};
const gate = new PeerGate({ state: () => state, isSecure: false, audit: { refused: () => {} } });

/** Two brokers, each with a store of its own; calls are noted by name. */
class Pair implements AsyncDisposable {
  readonly calls: string[] = [];
  readonly stores = { a: new MemoryReplicaStore(), b: new MemoryReplicaStore() };
  readonly brokers = { a: this.#broker("a", "b"), b: this.#broker("b", "a") };

  async start(): Promise<void> {
    for (const store of Object.values(this.stores)) await store.open();
    for (const broker of Object.values(this.brokers)) broker.start();
    await expect
      .poll(() => Object.values(this.brokers).map(({ problem }) => problem))
      .toEqual([undefined, undefined]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(Object.values(this.brokers).map((broker) => broker.stop()));
  }

  #broker(nodeId: "a" | "b", other: "a" | "b"): Replication {
    const note: Interceptor = (next) => (request) => {
      this.calls.push(request.method.name);
      return next(request);
    };
    const connect = (): Client<typeof ReplicaService> =>
      createClient(
        ReplicaService,
        createRouterTransport((router) => this.brokers[other].routes(router, gate), {
          transport: { interceptors: [note] },
        }),
      );
    let client: ReturnType<typeof connect> | undefined;
    return new Replication({
      ...healthyBroker(nodeId),
      cluster: {
        nodeId,
        clusterId: "test",
        peers: {
          nodeId,
          isHeard: () => true,
          isExcused: () => false,
          impairmentOf: () => undefined,
          noteTimeout() {},
          takesReports: () => true,
          silentMsOf: () => undefined,
          peer: () => {
            client ??= connect();
            // Nothing is written, and no other service is called.
            return { client: () => client } as never;
          },
        },
        consensus: { propose: async () => state, read: async () => state },
      },
      store: this.stores[nodeId],
      watchHub: new WatchHub(),
      stored: () => {},
      budget: new ByteBudget(1_000_000),
      retentionMs: () => 86_400_000,
      knownNow: Date.now,
      copyBytesPerSecondMax: 1_000_000,
      epochChanged: () => {},
      draining: new AbortController().signal,
      logger: { debug() {}, info() {}, warn() {}, error() {}, fatal() {} },
    });
  }
}

it("a query over a thousand hosts costs one call to each other broker", async () => {
  await using pair = new Pair();
  await pair.start();
  const sample = { name: "up", labels: [], kind: Kind.gauge, value: 1, flags: 0 };
  for (let host = 0; host < hosts; host++) {
    const store = pair.stores[host % 2 === 0 ? "a" : "b"];
    await store.write([fragmentFromSamples(`web-${host}`, startMs + host, [sample])]);
  }
  const view = pair.brokers.a.view();
  const slices = queryRange(view, { name: "up", startMs, endMs: startMs + hosts, stepMs: 0 });
  const found = new Set<string>();
  for (let next = await slices.next(); ; next = await slices.next()) {
    if (next.done === true) {
      expect(next.value).toMatchObject({ series: hosts, missing: [] });
      break;
    }
    for (const { hostId } of next.value) found.add(hostId);
  }
  expect([found.size, view.missing.size]).toEqual([hosts, 0]);
  expect(pair.calls.filter((name) => /^(Scan|Read)Replicas$/.test(name))).toEqual(["ScanReplicas"]);
});

it("a selection of many hosts whose copies differ is two requests to each other broker, and gives what one store with all reports does", async () => {
  await using pair = new Pair();
  await pair.start();
  const stale = { value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } };
  for (let host = 0; host < 300; host++) {
    for (let i = 0; i < 3; i++) {
      const samples = ["up", "down", "other"].map((name, n) => ({
        name,
        labels: [{ name: "x".repeat(1_000), value: "y" }],
        kind: Kind.gauge,
        flags: 0,
        ...(n === i ? stale : { value: host + i + n }),
      }));
      const store = pair.stores[(host + i) % 3 === 0 ? "a" : "b"];
      await store.write([fragmentFromSamples(`web-${host}`, startMs + (host >> 2) + i, samples)]);
    }
  }
  const bitsOf = async (selected: AsyncIterable<HostRuns>): Promise<string[]> => {
    const all: string[] = [];
    for await (const { hostId, runs, missing } of selected) {
      for (const { series, timestampsMs, values } of runs)
        all.push(
          `${hostId} ${series.name} ${timestampsMs} ${new BigUint64Array(values.slice().buffer)} ${missing}`,
        );
    }
    return all.sort();
  };
  const matchers = [{ label: "__name__", type: "!=", value: "other" } as const];
  const selector = { matchers, range: { startMs, endMs: startMs + 1_000 } };
  const selects = vi.spyOn(pair.stores.b, "select");
  const view = pair.brokers.a.view();
  const selected = await bitsOf(view.select!(selector));
  // The first request gets digests, which do not match.
  expect([selected.length, view.missing.size, selects.mock.calls.length]).toEqual([600, 0, 2]);
  expect(pair.calls.filter((name) => /^(Scan|Read)Replicas$/.test(name))).toEqual([
    "ScanReplicas",
    "ScanReplicas",
  ]);
  const all = new MemoryStore();
  await all.open();
  for (const store of Object.values(pair.stores))
    for await (const partition of store.partitions())
      await all.write(await collect(store.exportPartition(partition)));
  expect(selected).toEqual(await bitsOf(all.select(selector)));

  const latest = vi.spyOn(pair.stores.b, "latest");
  await queryLatest(view, { hostIds: ["web-1"], matchers, valuesSinceMs: startMs });
  expect(latest).toHaveBeenCalledWith(
    ["web-1"],
    expect.objectContaining({ source: matchers }),
    startMs,
    expect.objectContaining({ hold: expect.any(Function) }),
  );
});
