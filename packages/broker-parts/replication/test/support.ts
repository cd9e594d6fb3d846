import { TokenBucket } from "@mon/base/internal";
import type { ClusterCommand, ClusterState } from "@mon/cluster";
import { SimProcess, VirtualLoop } from "@mon/raft/internal";
import { blockMs, type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { Coordinator, type CoordinatorOptions } from "../src/coordinator.ts";
import { Copier } from "../src/copier.ts";
import type { Peer, ReadPeer } from "../src/peer.ts";
import { UnionReader } from "../src/read/union-reader.ts";
import { ReplicaServer } from "../src/replica-server.ts";
import { RingView } from "../src/ring-view.ts";
import type { Rings } from "../src/rings.ts";
import { SimStore } from "./sim/sim-store.ts";

/** An arbitrary timestamp. */
export const atMs = 1_767_225_600_000;

/** A report of one sample. */
export function report(hostId: string, timestampMs: number, value = 1): Fragment {
  const sample = { name: "v", labels: [], kind: Kind.gauge, value, flags: 0 };
  return fragmentFromSamples(hostId, timestampMs, [sample]);
}

const facts = {
  incarnation: "1",
  agentAddress: "",
  peerAddress: "",
  version: "0.1.0",
  state: "active" as const,
  sinceMs: 0,
};

/** A ring of these members, under an epoch. */
export function ringsOf(ids: string, epoch = 1, replicationFactor = 2): Rings {
  const members = [...ids].map((id) => ({ id, weight: 1, zone: "" }));
  const parameters = {
    vnodes: 20,
    hash: "crc32-fmix32",
    seed: 0,
    shardBucketMs: blockMs,
    replicationFactor,
  };
  const known = new Map(members.map((member) => [member.id, { ...facts, ...member, nodeId: member.id }]));
  return { members: known, ring: { epoch, members, parameters }, change: undefined, past: [] };
}

/** Returns the rings with a zone quorum. @param zones - one letter for each member */
export function inZones(
  rings: Rings,
  zones: string,
  coveredZones: readonly string[] = [...new Set(zones)],
): Rings {
  const members = rings.ring.members.map((member, i) => ({ ...member, zone: zones[i]! }));
  return { ...rings, ring: { ...rings.ring, members, zoneQuorum: true, coveredZones } };
}

/** A change from one ring to another, of which nothing is done yet. */
export function changing(from: Rings, to: string, wanted: Partial<ClusterState["change"]> = {}): Rings {
  const ring = ringsOf(to, from.ring.epoch + 1, from.ring.parameters.replicationFactor).ring;
  const change = {
    ring,
    wish: { kind: "add" as const, nodeId: [...to].at(-1)! },
    sinceMs: 0,
    undrained: from.ring.members.map(({ id }) => id),
    uncopied: ring.members.map(({ id }) => id),
    copied: new Map(),
    ...wanted,
  };
  return { ...from, change };
}

/** One broker of a {@link Bench}. */
export interface BenchBroker {
  readonly clock: SimProcess;
  readonly store: SimStore;
  readonly book: RingView;
  readonly server: ReplicaServer;
  readonly coordinator: Coordinator;
  readonly reader: UnionReader;
  readonly copier: Copier;
  readonly proposed: ClusterCommand[];
}

/** Brokers that reach each other at once, in virtual time. */
export class Bench {
  readonly loop: VirtualLoop = new VirtualLoop();
  readonly brokers: Map<string, BenchBroker> = new Map();
  /** Members that the others consider down. */
  readonly suspects: Set<string> = new Set();
  /** Members whose heartbeats are overdue. */
  readonly overdue: Set<string> = new Set();
  /** Stubs that replace a member's replies. */
  readonly instead: Map<string, Partial<Peer & ReadPeer>> = new Map();
  /** Calls as "from>to name". */
  readonly calls: string[] = [];

  constructor(
    ids: string,
    rings: Rings,
    options: CoordinatorOptions & {
      syncMs?: () => number;
      bytesPerSecond?: number;
      standInsMax?: number;
    } = {},
  ) {
    for (const nodeId of ids) {
      const clock = new SimProcess(nodeId, 1, this.loop);
      const store = new SimStore(options.syncMs ?? (() => 1));
      store.process = clock;
      const book = new RingView(rings, options.standInsMax);
      const server = new ReplicaServer({ store, book, clock });
      server.serve();
      const peers = (to: string): Peer & ReadPeer => this.#peer(nodeId, to);
      const isLive = (to: string): boolean => !this.suspects.has(to);
      const isOverdue = (to: string): boolean => this.overdue.has(to);
      const clusterTimeMs = (): number => atMs + this.loop.now;
      const throttle = new TokenBucket(options.bytesPerSecond ?? 1e9, clock.now());
      this.brokers.set(nodeId, {
        clock,
        store,
        book,
        server,
        coordinator: new Coordinator({ book, peers, isLive, isOverdue, clock, clusterTimeMs }, options),
        reader: new UnionReader({ book, peers, clock }),
        copier: new Copier({ store, book, peers, clock, throttle }, { batchBytesMax: 100 }),
        proposed: [],
      });
    }
  }

  broker(nodeId: string): BenchBroker {
    return this.brokers.get(nodeId)!;
  }

  /** Lets time pass until a promise has settled. @throws when it has not by then */
  async settle<Value>(promise: Promise<Value>, withinMs = 60_000): Promise<Value> {
    let isSettled = false;
    const end = (): void => {
      isSettled = true;
    };
    promise.then(end, end);
    await turn();
    if (!isSettled) await this.loop.run(this.loop.now + withinMs, () => !isSettled);
    if (!isSettled) throw new Error(`expected it to settle in ${withinMs} ms`);
    return promise;
  }

  /** Lets time pass. */
  async advance(byMs: number): Promise<void> {
    await turn();
    await this.loop.run(this.loop.now + byMs, () => true);
  }

  #peer(from: string, to: string): Peer & ReadPeer {
    const own = this.broker(to).server;
    const instead = this.instead.get(to) ?? {};
    const names = [
      "write",
      "scan",
      "partitions",
      "hourChecksums",
      "checksums",
      "pull",
      "receipts",
      "give",
      "losses",
    ] as const;
    const entries = names.map((name) => [
      name,
      (request: never) => {
        this.calls.push(`${from}>${to} ${name}`);
        return (instead[name] ?? own[name].bind(own))(request);
      },
    ]);
    // Each entry has the name and the shape of the method that it stands for.
    return Object.fromEntries(entries) as Peer & ReadPeer;
  }
}

/** Reads all samples of a host as "offset=value" strings, and the reasons for missing data. */
export async function readAll(
  reader: UnionReader,
  hostId: string,
  startMs: number,
  endMs: number,
): Promise<{ values: Record<number, number>; missing: string[] }> {
  const values: Record<number, number> = {};
  const missing: string[] = [];
  const complain = (reasons: readonly string[]): void => void missing.push(...reasons);
  const selector = { hostIds: [hostId], range: { startMs, endMs } };
  for await (const { runs } of reader.scan(selector, complain, async () => {})) {
    for (const { timestampsMs, values: column } of runs) {
      for (const [i, timestampMs] of timestampsMs.entries()) values[timestampMs - startMs] = column[i]!;
    }
  }
  return { values, missing };
}

/** Lets pending promises settle without advancing the clock. */
function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Never answers. */
export function silence(): Promise<never> {
  return new Promise(() => {});
}

/** A scan that never answers. */
export const silentScan: ReadPeer["scan"] = () => ({ [Symbol.asyncIterator]: () => ({ next: silence }) });

/** Returns the first reply to a scan of all hosts. */
export async function firstReply(server: ReadPeer, epoch: number): Promise<unknown> {
  for await (const reply of server.scan({ epoch, selector: { range: { startMs: 0, endMs: 1 } } }))
    return reply;
  return undefined;
}
