import { setTimeout as delay } from "node:timers/promises";
import { create, toBinary } from "@bufbuild/protobuf";
import { systemClock } from "@mon/base/node";
import { ByteBudget, defaultBatcherOptions, Intake } from "@mon/intake";
import { ReportSchema } from "@mon/proto";
import { WatchHub } from "@mon/rpc";
import type { Fragment } from "@mon/store";
import { expect, it, onTestFinished, vi } from "vitest";
import { type Flooded, flood } from "../../../../tools/harness/flood.ts";
import { MemoryReplicaStore } from "../../../../tools/harness/memory-replica-store.ts";
import { TestCluster } from "../../../../tools/harness/test-cluster.ts";
import type { ClusterMember } from "../src/cluster-member.ts";
import { Replication } from "../src/copies/replication.ts";
import { healthyBroker } from "./support/replication-deps.ts";

const waiting = { timeout: 60_000, interval: 25 };
/** Maximum reports that a broker writes at once. Reports that were in flight during a deadlock would be counted too. */
const underWayMax = defaultBatcherOptions.flushesInFlightMax * defaultBatcherOptions.batchReportsMax;
const startMs = Date.now() - 60_000;
const hosts = Array.from({ length: 60 }, (_, i) => `web-${i}`);

/** A slow store, so that flushes overlap. */
class SlowStore extends MemoryReplicaStore {
  override async write(fragments: readonly Fragment[]) {
    await delay(2);
    return await super.write(fragments);
  }
}

/** A broker with a store of its own, without its ports for agents, and without room for two flushes of others at once. */
class CrowdedBroker {
  readonly store = new SlowStore();
  readonly replication: Replication;
  readonly flooded: Flooded = { stored: 0, refused: 0 };
  readonly #intake: Intake;

  constructor(cluster: ClusterMember) {
    this.replication = new Replication({
      cluster,
      store: this.store,
      ...healthyBroker(cluster.nodeId),
      watchHub: new WatchHub(),
      stored: () => {},
      budget: new ByteBudget(1),
      retentionMs: () => 86_400_000,
      knownNow: Date.now,
      copyBytesPerSecondMax: 1_000_000,
      epochChanged: () => this.#intake.forgetRepeats(),
      draining: new AbortController().signal,
      logger: { debug() {}, info() {}, warn() {}, error() {}, fatal() {} },
    });
    this.#intake = new Intake({ store: this.store, clock: systemClock, routes: this.replication });
  }

  async flood(signal: AbortSignal): Promise<void> {
    const timestampMs = BigInt(startMs);
    const report = (value: number) =>
      this.#intake.native.submit(
        hosts.map((hostId) =>
          toBinary(
            ReportSchema,
            create(ReportSchema, { hostId, timestampMs, samples: [{ name: "up", value }] }),
          ),
        ),
      );
    await flood(report, this.flooded, signal);
  }
}

it("brokers that flood each other with copies beyond all room keep moving (P6)", {
  timeout: 120_000,
}, async () => {
  await using cluster = await TestCluster.create("local");
  const brokers: CrowdedBroker[] = [];
  for (const nodeId of ["a", "b", "c"])
    await cluster.start(nodeId, {
      replicas: (node) => {
        const broker = new CrowdedBroker(node);
        brokers.push(broker);
        return broker.replication;
      },
    });
  onTestFinished(async () => {
    for (const { replication } of brokers) await replication.stop();
  });
  for (const { store, replication } of brokers) {
    await store.open();
    replication.start();
  }
  await vi.waitFor(() => {
    for (const { state } of cluster.nodes.values())
      expect([state.ring.members.length, state.ring.parameters.replicationFactor, state.change]).toEqual([
        ...[3, 2],
        undefined,
      ]);
  }, waiting);
  const enough = new AbortController();
  const floods = Promise.all(brokers.map((broker) => broker.flood(enough.signal)));
  await vi.waitFor(() => {
    for (const { flooded } of brokers) expect(flooded.refused).toBeGreaterThan(0);
  }, waiting);
  const jammed = brokers.map(({ flooded }) => flooded.stored);
  await vi.waitFor(() => {
    for (const [i, { flooded }] of brokers.entries())
      expect(flooded.stored - jammed[i]!).toBeGreaterThan(underWayMax);
  }, waiting);
  enough.abort();
  await floods;
});
