import type { Host, HostKind, HostSighting } from "./host.ts";
import { splitRecordLabels } from "./host-profile.ts";
import type { HostRecord } from "./host-record.ts";
import type { HostRegistry } from "./host-registry.ts";
import type { MonitorClock } from "./monitor-clock.ts";

/** A host's claim to a place in a full registry. */
const Rank = {
  /** A function, a pod or imported history, which is never down. */
  transient: 0,
  /** A host that may become a machine. */
  candidate: 1,
  /** A host that can be down. It is never evicted, because that would end or prevent its alert. */
  machine: 2,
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
  /** Removes a host that is known only from its reports. */
  readonly evict: (key: string) => void;
}

/** Decides which hosts have a place when the registry is full, and counts the machines that have none. */
export class HostAdmission {
  readonly #deps: HostAdmissionDeps;
  readonly #nextSearchMs = new Map<Rank, number>();
  /** The refused hosts, with the time of the last refusal, the oldest first. */
  readonly #unwatched = new Map<string, number>();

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

  /** Makes room for a sighted host, if it is new. */
  admitSighted(key: string, { source, kind, agentVersion }: HostSighting): void {
    this.#admit(key, () => rankOf(kind, source === "file" || source === "api" || agentVersion !== undefined));
  }

  /** Makes room for a replicated host, if it is new. */
  admitRecorded({ key, labels, sources, agentVersion }: HostRecord): void {
    const isListed = sources.some(({ source }) => source === "file" || source === "api");
    this.#admit(key, () =>
      rankOf(splitRecordLabels(labels).profile?.kind, isListed || agentVersion !== undefined),
    );
  }

  #admit(key: string, rankOfHost: () => Rank): void {
    const { clock, registry, evict } = this.#deps;
    if (!registry.isFull || registry.host(key) !== undefined) return;
    const rank = rankOfHost();
    const atMs = clock.monotonicNow();
    if (atMs >= (this.#nextSearchMs.get(rank) ?? atMs))
      for (const spare of this.#spare(rank)) evict(spare.key);
    if (!registry.isFull) return;
    if (atMs >= (this.#nextSearchMs.get(rank) ?? atMs)) this.#nextSearchMs.set(rank, atMs + searchEveryMs);
    this.#unwatched.delete(key);
    if (rank !== Rank.transient && this.#unwatched.size < unwatchedMax) this.#unwatched.set(key, atMs);
  }

  /** Returns some of the hosts that give way to one of this rank: the lowest ranks, and the longest silences. O(hosts · log hosts). */
  #spare(rank: Rank): Host[] {
    const { clock, registry } = this.#deps;
    const beforeMs = clock.now() - silentMs;
    const count = Math.ceil(registry.size / evictedParts);
    const lastMs = ({ lastReportMs }: Host): number => lastReportMs ?? beforeMs;
    const byRank: [transient: Host[], candidates: Host[]] = [[], []];
    for (const host of registry.hosts) {
      const own = rankOfKnown(host);
      if (own !== Rank.machine && (own < rank || lastMs(host) < beforeMs)) byRank[own].push(host);
    }
    return byRank
      .flatMap((hosts) => hosts.sort((a, b) => lastMs(a) - lastMs(b)).slice(0, count))
      .slice(0, count);
  }
}

function rankOf(kind: HostKind | undefined, isExpected: boolean): Rank {
  if (isExpected || kind === "machine") return Rank.machine;
  return kind === "history" || kind === "instance" ? Rank.transient : Rank.candidate;
}

function rankOfKnown({ profile, sources, state, maintenance, agentVersion }: Host): Rank {
  const isOnlyReported = sources.size === 1 && sources.has("report") && agentVersion === undefined;
  return rankOf(profile?.kind, !isOnlyReported || maintenance !== undefined || state === "down");
}
