import type { Clock } from "@mon/base";
import type { ClusterCommand, RingChange } from "@mon/cluster";
import { bucketStart, movementAt, plan } from "@mon/hashring";
import type { Partition } from "@mon/store";
import { atOnce } from "./at-once.ts";
import type { Copier } from "./copier.ts";
import { ReplicationError } from "./errors.ts";
import { groupPartitions, inCopyOrder } from "./partition-groups.ts";
import type { ReplicaServer } from "./replica-server.ts";
import { retentionOf } from "./retention.ts";
import type { RingView } from "./ring-view.ts";
import type { Rings } from "./rings.ts";
import { Placement } from "./topology.ts";

/** Has the cluster agree on a step; rejects when it did not, or when that is not known. */
export type Propose = (command: ClusterCommand) => Promise<void>;

export interface HandOverDeps {
  readonly nodeId: string;
  readonly book: RingView;
  readonly server: ReplicaServer;
  readonly copier: Copier;
  readonly propose: Propose;
  readonly clock: Clock;
  /** The cluster's time, in milliseconds since the Unix epoch. */
  readonly clusterTimeMs: () => number;
}

export interface HandOverOptions {
  /** What is older than this is not copied, in milliseconds. Default: everything is. */
  readonly retentionMs?: number | (() => number);
  /** Partitions listed in one message. Default 1,000. */
  readonly pageSize?: number;
  /** Partitions that are asked for together. Default 64. */
  readonly groupMax?: number;
  /** Groups of them that are copied at once, so that disks and peers need not wait for each other. Default 4. */
  readonly groupsAtOnce?: number;
}

interface HeldByOthers extends Partition {
  readonly holders: string[];
}

/** What the attempts under one epoch have done. Listing and reading gigabytes again at each attempt would never end. */
interface EpochWork {
  readonly epoch: number;
  readonly beganMs: number;
  /** By source: the partitions that move here. Sources have drained, so what comes later is written here, too. */
  readonly listed: Map<string, Partition[]>;
  /** What is complete, by source and partition. */
  readonly copied: Set<string>;
  bytes: number;
}

/** Where a hand-over is, as seen from one broker. */
export type HandOverStep =
  /** None is pending. */
  | "none"
  /** This broker has done its part, or has to wait for others. */
  | "waiting"
  /** This broker has reported that nothing written under the old ring is under way. */
  | "drained"
  /** This broker has reported that it has all that becomes its own. */
  | "copied";

/** How far the copying of one broker is. */
export interface HandOverProgress {
  readonly epoch: number;
  readonly partitions: number;
  /** Partitions to be copied, counted once for each holder. */
  readonly partitionsTotal: number;
  readonly bytes: number;
  readonly bytesPerSecond: number;
  /** By the rate so far; undefined before there is one. */
  readonly leftMs: number | undefined;
  /** Sources that do not answer. Copying does without a minority, and waits for more. */
  readonly absent: readonly string[];
}

/**
 * A broker's part in a hand-over, which is a change of the ring (R24). The steps are agreed on by Raft (`RingChange`); this does them.
 *
 *     pending epoch → each source: refuse older epochs, drain, `drained`
 *                   → each target: for all old holders: manifest, fetch what is lacking, receipts; `copied`
 *                   → in force → each old holder: see PartitionHandoff
 *
 * All that has to be remembered is in Raft and in stores: after any crash {@link step} continues from there. An abort ends it: the old ring
 * gets a new epoch, and what was written under the pending one goes to its owners by partition handoff.
 */
export class HandOver {
  readonly #deps: HandOverDeps;
  readonly #retentionMs: () => number;
  readonly #pageSize: number;
  readonly #groupMax: number;
  readonly #groupsAtOnce: number;
  #running: Promise<HandOverStep> | undefined;
  #progress: HandOverProgress | undefined;
  #work: EpochWork | undefined;

  constructor(deps: HandOverDeps, options: HandOverOptions = {}) {
    this.#deps = deps;
    this.#retentionMs = retentionOf(options);
    this.#pageSize = options.pageSize ?? 1_000;
    this.#groupMax = options.groupMax ?? 64;
    this.#groupsAtOnce = options.groupsAtOnce ?? 4;
  }

  /** Of the hand-over that this broker copies for, or copied for last. */
  get progress(): HandOverProgress | undefined {
    return this.#progress;
  }

  /**
   * Does what this broker can do now. To be called when the state changes, and every second or so, also after a failure. A call
   * while another is under way shares it.
   *
   * @throws {ReplicationError} when a step failed; what was copied stays
   */
  step(signal?: AbortSignal): Promise<HandOverStep> {
    this.#running ??= this.#step(signal).finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #step(signal: AbortSignal | undefined): Promise<HandOverStep> {
    const { book, nodeId, server, propose } = this.#deps;
    const { rings } = book;
    const { change } = rings;
    if (change === undefined) return "none";
    const { epoch } = change.ring;
    if (change.undrained.includes(nodeId)) {
      await server.drained(epoch);
      await propose({ kind: "drained", epoch, nodeId, atMs: this.#deps.clusterTimeMs() });
      return "drained";
    }
    if (change.undrained.length > 0 || !change.uncopied.includes(nodeId)) return "waiting";
    const { partitions, bytes } = await this.#copy(rings, change, signal);
    await propose({ kind: "copied", epoch, nodeId, partitions, bytes, atMs: this.#deps.clusterTimeMs() });
    this.#work = undefined;
    return "copied";
  }

  /** Copies what becomes this broker's from all members that may have it. */
  async #copy(rings: Rings, change: RingChange, signal: AbortSignal | undefined): Promise<HandOverProgress> {
    const { copier, clock } = this.#deps;
    const { epoch } = change.ring;
    const absent = new Set<string>();
    if (this.#work?.epoch !== epoch)
      this.#work = { epoch, beganMs: clock.now(), listed: new Map(), copied: new Set(), bytes: 0 };
    const work = this.#work;
    const found = await this.#find(rings, change, absent, work);
    let partitions = work.copied.size;
    const partitionsTotal = found.reduce((sum, { holders }) => sum + holders.length, partitions);
    const note = (): HandOverProgress => {
      const { beganMs, bytes } = work;
      const elapsedMs = clock.now() - beganMs;
      const leftMs = partitions === 0 ? undefined : (elapsedMs / partitions) * (partitionsTotal - partitions);
      const bytesPerSecond = elapsedMs === 0 ? 0 : (bytes / elapsedMs) * 1_000;
      const counts = { partitions, partitionsTotal, bytes, bytesPerSecond };
      this.#progress = { epoch, ...counts, leftMs, absent: [...absent] };
      return this.#progress;
    };
    note();
    const groups = groupPartitions(found, ({ holders }) => holders, this.#groupMax);
    await atOnce(this.#groupsAtOnce, groups, async ({ nodeIds: holders, partitions: group }) => {
      if (holders.every((holder) => absent.has(holder))) return;
      const parts = await copier.own(group);
      // One after another, so that nothing comes twice.
      for (const holder of holders) {
        if (absent.has(holder)) continue;
        try {
          for await (const copied of copier.pull(holder, parts, { epoch, signal })) {
            partitions += copied.partitions;
            work.bytes += copied.bytes;
            note();
          }
          for (const partition of group) work.copied.add(nameOf(holder, partition));
        } catch (error) {
          if (isOver(error)) throw error;
          absent.add(holder);
        }
      }
    });
    const awaited = [...absent].filter((holder) => !isGone(rings, change, holder));
    if (awaited.length === 0) return note();
    // With fewer missing than it takes to acknowledge a write, each acknowledged fragment was on one that was not (R23). Those that are
    // gone are missing, too: what they had may be nowhere but on one that does not answer now.
    const gone = [...oldHolders(rings)].filter((holder) => isGone(rings, change, holder)).length;
    const quorum = Math.min(...[rings, ...rings.past].map(({ ring }) => new Placement(ring).quorumMin));
    if (awaited.length + gone < quorum) return note();
    throw new ReplicationError(
      "REPLICATION_PEER_SILENT",
      `too many of the members that hold the data do not answer: ${awaited.join(", ")}`,
    );
  }

  /** What becomes this broker's and is not copied yet, and which members have it. Adds those that do not answer to `absent`. */
  async #find(
    rings: Rings,
    change: RingChange,
    absent: Set<string>,
    { listed, copied }: EpochWork,
  ): Promise<HeldByOthers[]> {
    const found = new Map<string, HeldByOthers>();
    for (const holder of oldHolders(rings)) {
      if (holder === this.#deps.nodeId) continue;
      // An abort makes a member `joining` whether it was dead or leaving, so only asking it tells.
      if (isGone(rings, change, holder) && rings.members.get(holder)?.state !== "joining") continue;
      try {
        if (!listed.has(holder)) listed.set(holder, await this.#moving(holder, rings, change));
        for (const { hostId, blockStartMs } of listed.get(holder)!) {
          if (copied.has(nameOf(holder, { hostId, blockStartMs }))) continue;
          const name = `${hostId}/${blockStartMs}`;
          const known = found.get(name);
          if (known === undefined) found.set(name, { hostId, blockStartMs, holders: [holder] });
          else known.holders.push(holder);
        }
      } catch (error) {
        if (isOver(error)) throw error;
        absent.add(holder);
      }
    }
    return inCopyOrder([...found.values()]);
  }

  /** The partitions of a source whose owners change, and that become this broker's. */
  async #moving(source: string, rings: Rings, change: RingChange): Promise<Partition[]> {
    const before = new Placement(rings.ring).ring;
    const moves = plan(before, new Placement(change.ring).ring);
    const moving: Partition[] = [];
    for await (const partition of this.#list(source, change.ring.epoch)) {
      const { hostId, blockStartMs } = partition;
      const bucketMs = bucketStart(hostId, blockStartMs, before.parameters.shardBucketMs);
      if (movementAt(moves, before.positionOfBucket(hostId, bucketMs)) !== undefined) moving.push(partition);
    }
    return moving;
  }

  async *#list(source: string, epoch: number): AsyncGenerator<Partition> {
    const { copier, nodeId, clusterTimeMs } = this.#deps;
    const request = {
      epoch,
      owner: nodeId,
      keptFromMs: clusterTimeMs() - this.#retentionMs(),
      limit: this.#pageSize,
    };
    let after: Partition | undefined;
    for (;;) {
      const from = after === undefined ? {} : { after };
      const page = await copier.ask(source, (peer) => peer.partitions({ ...request, ...from }));
      yield* page;
      after = page.at(-1);
      if (after === undefined || page.length < this.#pageSize) return;
    }
  }
}

function nameOf(holder: string, { hostId, blockStartMs }: Partition): string {
  return `${holder}/${hostId}/${blockStartMs}`;
}

/** Members that may hold older data: those of the ring in force, and of past ones until they are cleared. */
function oldHolders({ ring, past }: Rings): Set<string> {
  return new Set([...ring.members.map(({ id }) => id), ...past.flatMap(({ uncleared }) => uncleared)]);
}

/** Whether a member is removed because it is dead: what only it had is lost, and copying does not wait for it. */
function isGone({ members, wishes = [] }: Rings, { wish }: RingChange, nodeId: string): boolean {
  const state = members.get(nodeId)?.state;
  if (state === undefined) return true;
  const isRemoved = [wish, ...wishes].some((each) => each.kind === "remove" && each.nodeId === nodeId);
  // A dead member is joining again after the change that added it was aborted.
  return isRemoved && (state === "down" || state === "joining");
}

/** Whether a failure means that the hand-over has changed, or was aborted. */
function isOver(error: unknown): boolean {
  return !(error instanceof ReplicationError) || error.code === "REPLICATION_WRONG_EPOCH";
}
