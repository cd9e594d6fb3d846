/** The simulation of the cluster has stores in memory. This test replicates between embedded stores whose series retire at once. */
import { join } from "node:path";
import { TokenBucket } from "@mon/base/internal";
import { steadyClock as clock } from "@mon/base/node";
import { LevelStore } from "@mon/level-store";
import {
  CatalogueServer,
  Coordinator,
  Copier,
  PartitionHandoff,
  ReplicaServer,
  RingView,
  UnionCatalogue,
  UnionReader,
} from "@mon/replication";
import {
  blockMs,
  fragmentFromSamples,
  type HostRuns,
  type HostSeries,
  type Matcher,
  MemoryStore,
  selectSamples,
  seriesKey,
} from "@mon/store";
import { expect, it, onTestFinished } from "vitest";
import { createRandom } from "../../../../tools/bench/random.ts";
import { collect } from "../../../../tools/harness/collect.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";

const isFull = process.env.MON_TEST === "full";
const ids = ["a", "b", "c"];
const hostIds = ["node-1", "node-2", "node-3", "node-4"];
const t0 = 1_700_000_000_000;
const steps = 24;
const stepMs = blockMs / 3;
const range = { startMs: t0, endMs: t0 + steps * stepMs };
const options = { retireStaleMs: 0, retireSilentMs: 0, retireSeriesMin: 1, unindexedShapesMax: 0 };
const stale = { value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } };
const selectors: Matcher[][] = [
  [],
  [{ label: "pod", type: "=~", value: "pod-1.*" }],
  [
    { label: "__name__", type: "=", value: "memory" },
    { label: "team", type: "!=", value: "red" },
  ],
];

async function startCluster(now: () => number) {
  const parameters = {
    vnodes: 20,
    hash: "crc32-fmix32",
    seed: 0,
    shardBucketMs: 24 * blockMs,
    replicationFactor: 2,
  };
  const ring = { epoch: 1, members: ids.map((id) => ({ id, weight: 1, zone: "" })), parameters };
  const book = new RingView({ members: new Map(), ring, change: undefined, past: [] });
  const directory = await TempDirectory.create();
  const members = new Map<string, { store: LevelStore; server: ReplicaServer }>();
  onTestFinished(async () => {
    for (const { store } of members.values()) await store.close();
    await directory[Symbol.asyncDispose]();
  });
  async function restart(id: string) {
    await members.get(id)?.store.close();
    const store = new LevelStore({ directory: join(directory.path, id), now, options });
    await store.open();
    const server = new ReplicaServer({ store, book, clock });
    server.serve();
    members.set(id, { store, server });
  }
  for (const id of ids) await restart(id);
  const state = { absentId: undefined as string | undefined };
  const memberOf = (id: string) => {
    if (id === state.absentId) throw new Error("it does not respond");
    return members.get(id)!;
  };
  const shared = { book, clock, peers: (id: string) => memberOf(id).server };
  function handOff(nodeId: string) {
    const copier = new Copier({
      ...shared,
      ...memberOf(nodeId),
      throttle: new TokenBucket(1e12, clock.now()),
    });
    const deps = {
      ...shared,
      ...memberOf(nodeId),
      nodeId,
      copier,
      clusterTimeMs: now,
      propose: async () => {},
    };
    return new PartitionHandoff(deps, { graceMs: 0 }).sweep();
  }
  return {
    state,
    members,
    restart,
    handOff,
    coordinator: new Coordinator(
      { ...shared, clusterTimeMs: now, isLive: (id) => id !== state.absentId },
      { gatherMs: 0 },
    ),
    catalogue: new UnionCatalogue({ book, clock, peers: (id) => new CatalogueServer(memberOf(id)) }),
    reader: new UnionReader(shared),
  };
}

/** Each step starts a pod and ends one, and sometimes an old pod resumes. */
function scrape(hostId: string, step: number, random: () => number) {
  const pods = new Set([step, step + 1, step + 2, Math.floor(random() * (step + 3))]);
  const samples = [...pods].flatMap((pod) => {
    const labels = {
      instance: `${hostId}:10250`,
      pod: `pod-${pod}`,
      ...(pod % 3 > 0 && { team: pod % 2 ? "red" : "blue" }),
    };
    const isMarked = pod === step && pod % 2 === 0;
    return ["cpu", "memory"].map((name) => ({ name, labels, ...(isMarked ? stale : { value: step + pod }) }));
  });
  return fragmentFromSamples(hostId, t0 + step * stepMs, samples);
}

async function listed(hosts: AsyncIterable<HostSeries>) {
  return (await collect(hosts))
    .flatMap(({ hostId, series }) => series.map((one) => hostId + seriesKey(one)))
    .sort();
}

async function samplesOf(hosts: AsyncIterable<HostRuns>) {
  const lines: string[] = [];
  for await (const { hostId, runs } of hosts)
    for (const run of runs) lines.push(`${hostId}${seriesKey(run.series)} ${run.timestampsMs} ${run.values}`);
  return lines.sort();
}

const seeds = [1, 2, 3, 4, 5, 6];

it.runIf(isFull).each(seeds)(
  "R23: a cluster has its retired series through failures and handoffs (seed %i)",
  async (seed) => {
    const random = createRandom(seed);
    const anyId = () => ids[Math.floor(random() * ids.length)]!;
    let nowMs = t0;
    const { state, members, restart, handOff, coordinator, catalogue, reader } = await startCluster(
      () => nowMs,
    );
    const model = new MemoryStore();
    await model.open();
    const complain = (reasons: readonly string[]) => expect(reasons).toEqual([]);
    let handedOff = 0;
    for (let step = 0; step < steps; step++) {
      nowMs = t0 + step * stepMs + 1_000;
      state.absentId = random() < 0.4 ? anyId() : undefined;
      const fragments = hostIds.map((hostId) => scrape(hostId, step, random));
      await model.write(fragments);
      for (const fate of await coordinator.write(fragments)) expect(fate).toMatchObject({ status: "stored" });
      state.absentId = undefined;
      if (random() < 0.6) await members.get(anyId())!.store.pack(nowMs + blockMs);
      if (random() < 0.5) handedOff += (await handOff(anyId())).pieces;
      if (random() < 0.2) await restart(anyId());

      state.absentId = random() < 0.5 ? anyId() : undefined;
      expect(await catalogue.latest(hostIds, complain)).toEqual(await model.latest(hostIds));
      for (const matchers of selectors) {
        const series = await collect(model.series({ matchers }));
        const pods = new Set(series.flatMap((host) => host.series.map(({ labels }) => labels[1]!.value)));
        expect(await listed(catalogue.series({ matchers }, complain))).toEqual(
          await listed(model.series({ matchers })),
        );
        for (const selector of [{ matchers }, { matchers, range }])
          expect(new Set(await catalogue.labelValues("pod", selector, complain))).toEqual(pods);
        expect(await samplesOf(reader.scan({ matchers, range }, complain, async () => {}))).toEqual(
          await samplesOf(selectSamples(model, { matchers, range })),
        );
      }
    }
    expect(handedOff).toBeGreaterThan(0);
  },
);
