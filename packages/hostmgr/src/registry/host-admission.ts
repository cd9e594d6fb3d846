import type { Host, HostKind, HostSighting } from "./host.ts";
import { splitRecordLabels } from "./host-profile.ts";
import type { HostRecord } from "./host-record.ts";
import type { HostRegistry } from "./host-registry.ts";
import type { HostShare } from "./host-share.ts";
import type { MonitorClock } from "./monitor-clock.ts";

/** A host's claim to a place in a full registry. */
const Rank = {
  /** A function, a pod or imported history, which is never down. */
  transient: 0,
  /** A host that may become a machine. */
  candidate: 1,
  /** A host that can be down. Its owner never evicts it, because that would prevent its alert. */
  machine: 2,
  /** A host that is down, or a recorded machine that this broker has to watch. It may replace another broker's machine. */
  needed: 3,
} as const;
type Rank = (typeof Rank)[keyof typeof Rank];

/** A host that is no machine, and has been silent for this many milliseconds, gives way to any new host. */
const silentMs = 600_000;
/** A search that finds nothing to evict is repeated after this many milliseconds. */
const searchEveryMs = 10_000;
/** One eviction frees up to 1/64 of the registry, so that not every new host causes a search. */
const evictedParts = 64;
/** A refused host counts as unwatched for this many milliseconds, which is longer than common intervals. */
const unwatchedMs = 600_000;
const unwatchedMax = 10_000;

export interface HostAdmissionDeps {
  readonly clock: MonitorClock;
  readonly registry: HostRegistry;
  readonly share: Pick<HostShare, "isMine" | "owns">;
  /** Returns the number of other brokers that watch hosts. */
  readonly peers: () => number;
  readonly isRecorded: (key: string) => boolean;
  /** Removes a host that is known only from its reports, or the copy of one that another broker watches. */
  readonly evict: (key: string) => void;
}

/**
 * Decides which hosts have a place when the registry is full, and counts the machines that have none.
 *
 * Any broker may evaluate the alerts, so each must have room for the hosts of all. In a flood of new hosts, their records lag by minutes.
 * A broker therefore assumes that each peer has admitted as many unrecorded hosts as it has.
 */
export class HostAdmission {
  readonly #deps: HostAdmissionDeps;
  readonly #nextSearchMs = new Map<Rank, number>();
  /** The refused hosts, with the time of the last refusal, the oldest first. */
  readonly #unwatched = new Map<string, number>();
  /** The hosts that this member of a cluster has admitted, and of which it has not seen a record yet. */
  readonly #unrecorded = new Set<string>();

  constructor(deps: HostAdmissionDeps) {
    this.#deps = deps;
  }

  /** The number of hosts that could be down, but have recently found no place. It counts up to 10,000. */
  get unwatched(): number {
    const { clock, registry } = this.#deps;
    const oldestMs = clock.monotonicNow() - unwatchedMs;
    for (const [key, atMs] of this.#unwatched)
      if (atMs < oldestMs || registry.host(key) !== undefined) this.#unwatched.delete(key);
    return this.#unwatched.size;
  }

  /** Makes room for a new host that was sighted. @returns whether it has a place */
  admitSighted(key: string, { source, kind, agentVersion }: HostSighting): boolean {
    const rank = rankOf(kind, source === "file" || source === "api" || agentVersion !== undefined);
    // Only the sightings of reports are repeated, so no others can wait for the records.
    const peers = source === "report" && agentVersion === undefined ? this.#deps.peers() : 0;
    const isAdmitted = this.#admit(key, rank, peers);
    if (isAdmitted && peers > 0 && !this.#deps.isRecorded(key)) this.#unrecorded.add(key);
    return isAdmitted;
  }

  /** Makes room for a replicated host, if it is new. */
  admitRecorded({ key, labels, sources, state, agentVersion }: HostRecord): void {
    const { registry, share } = this.#deps;
    if (registry.room > 0 || registry.host(key) !== undefined) return;
    const isListed = sources.some(({ source }) => source === "file" || source === "api");
    const rank = rankOf(splitRecordLabels(labels).profile?.kind, isListed || agentVersion !== undefined);
    this.#admit(key, state === "down" || (rank === Rank.machine && share.owns(key)) ? Rank.needed : rank, 0);
  }

  /** Ends the wait for a host's record, because that has arrived or the host is no longer watched here. */
  settle(key: string): void {
    this.#unrecorded.delete(key);
  }

  #admit(key: string, rank: Rank, peers: number): boolean {
    const { clock, registry, evict } = this.#deps;
    const hasRoom = (): boolean => registry.room > peers * this.#unrecorded.size;
    if (hasRoom()) return true;
    const atMs = clock.monotonicNow();
    if (atMs >= (this.#nextSearchMs.get(rank) ?? atMs)) {
      const spare = this.#spare(rank);
      for (const host of spare) evict(host.key);
      if (spare.length === 0) this.#nextSearchMs.set(rank, atMs + searchEveryMs);
      if (hasRoom()) return true;
    }
    this.#unwatched.delete(key);
    if (rank !== Rank.transient && this.#unwatched.size < unwatchedMax) this.#unwatched.set(key, atMs);
    return false;
  }

  /**
   * Returns some of the hosts that give way to one of this rank: the lowest ranks, and the longest silences. This broker's own come first,
   * because their removal makes room on all brokers. O(hosts · log hosts).
   */
  #spare(rank: Rank): Host[] {
    const { clock, registry, share } = this.#deps;
    const beforeMs = clock.now() - silentMs;
    const count = Math.ceil(registry.size / evictedParts);
    // Only the owner hears of reports. Until the first one after a takeover, the silence counts from the takeover.
    const lastMs = ({ key, lastReportMs, sources }: Host): number =>
      share.isMine(key) ? (lastReportMs ?? sources.get("report")!.seenMs) : Number.MAX_SAFE_INTEGER;
    const byRank: [transient: Host[], candidates: Host[], machines: Host[]] = [[], [], []];
    for (const host of registry.hosts) {
      const own = rankOfKnown(host);
      const givesWay =
        own === Rank.machine
          ? rank === Rank.needed && host.state !== "down" && !share.isMine(host.key)
          : own < rank || lastMs(host) < beforeMs;
      if (givesWay) byRank[own].push(host);
    }
    return byRank
      .flatMap((hosts) => hosts.sort((a, b) => lastMs(a) - lastMs(b)).slice(0, count))
      .slice(0, count);
  }
}

function rankOf(kind: HostKind | undefined, isExpected: boolean): Exclude<Rank, typeof Rank.needed> {
  if (isExpected || kind === "machine") return Rank.machine;
  return kind === "history" || kind === "instance" ? Rank.transient : Rank.candidate;
}

function rankOfKnown({
  profile,
  sources,
  state,
  maintenance,
  agentVersion,
}: Host): ReturnType<typeof rankOf> {
  const isOnlyReported = sources.size === 1 && sources.has("report") && agentVersion === undefined;
  return rankOf(profile?.kind, !isOnlyReported || maintenance !== undefined || state === "down");
}
