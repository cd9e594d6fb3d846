import type { RaftNodeOptions } from "../node/options.ts";
import { type FaultKind, faultKinds } from "./fault.ts";
import type { SeededRandom } from "./seeded-random.ts";
import type { NetworkWeather } from "./sim-network.ts";

/** The random parameters of a run, so that runs also differ in their kinds of faults (swarm testing). */
export interface SimulationProfile {
  /** The numbers of initial voters and learners. The remaining nodes may join later. */
  readonly voters: number;
  readonly learners: number;
  readonly clients: number;
  /** Mean time between a client's operations. */
  readonly thinkMsMean: number;
  /** The fraction of operations that are queries. */
  readonly queryRate: number;
  /**
   * If set, state machines keep only this many sessions, and clients often open new ones, so that commands are repeated after an
   * eviction. A drawn profile does not set it.
   */
  readonly maxSessions?: number;
  /** If set, a state machine takes this long to restore a snapshot. A drawn profile does not set it. */
  readonly restoreMs?: number;
  /** Whether messages reach a node only at its address, which the sender has to know. */
  readonly addresses: boolean;
  /** Whether the state machines are kept on disk, and queries are asynchronous. */
  readonly onDisk: boolean;
  readonly weather: NetworkWeather;
  readonly diskLatencyMsMean: number;
  readonly options: Partial<RaftNodeOptions>;
  /** Mean time between faults of each kind. Omitted kinds do not occur. */
  readonly faultGapMsMean: Readonly<Partial<Record<FaultKind, number>>>;
}

/**
 * Creates a random profile. Each kind of fault is disabled in about half of the runs, so that faults occur alone and in all
 * combinations: some bugs appear only without other faults. Some runs have a few of all kinds, some focus on one: constant
 * changes of membership, very frequent snapshots, late messages.
 */
export function drawProfile(random: SeededRandom, nodes: number): SimulationProfile {
  const maybe = (rate: number): number => (random.chance(0.5) ? rate * random.next() ** 2 : 0);
  const weather: NetworkWeather = {
    lossRate: maybe(0.3),
    duplicateRate: maybe(0.1),
    delayMsMean: random.pick([0.5, 2, 10, 50]),
    tailRate: maybe(0.2),
    tailMsMax: random.pick([500, 2000, 10_000]),
    cutRate: maybe(0.5),
  };
  const clients = random.pick([1, 2, 3, 4, 6, 10, 20]);
  const thinkMsMean = random.pick([10, 50, 200, 800]);
  // Busy clients use up a run's steps in little virtual time, so faults are made more frequent to match.
  const pace = random.pick([0.3, 1, 1, 2]) / (1 + (10 * clients) / (thinkMsMean + 20));
  const faultGapMsMean: Partial<Record<FaultKind, number>> = {};
  // Separate streams keep draws from changing the other values of a seed.
  const features = random.stream("features");
  for (const kind of faultKinds) {
    const own = kind === "promote" || kind === "move" ? features : random;
    const gap = pace * 1000 * 20 ** own.next();
    if (own.chance(RATES[kind] ?? 0.5)) {
      faultGapMsMean[kind] = kind === "wipe" ? 4 * gap : gap;
    }
  }
  // Two scenarios need so many conditions that they would rarely arise by chance. In "churn", nodes constantly leave and
  // rejoin under a stable leader while their old messages are still in flight. In "short logs", entries are compacted as
  // soon as they are applied, while leaders change often.
  const scenario = random.pick(["none", "none", "none", "none", "none", "none", "churn", "short logs"]);
  if (scenario === "short logs") {
    faultGapMsMean.partition = random.between(1000, 4000);
  }
  const voters = Math.min(nodes, random.pick([1, 2, 3, 3, 3, 4, 5, 5, 7]));
  // Without pre-vote or the quorum check, removed servers disrupt the cluster forever, so one of the two is always on.
  const preVote = random.chance(0.85);
  const queues = random.stream("queues");
  // A member that has moved can contact only the members that it knows, so the membership must not change meanwhile.
  if (faultGapMsMean.move !== undefined) {
    for (const kind of ["change", "replace", "wipe"] as const) delete faultGapMsMean[kind];
  }
  const bySize = scenario !== "short logs" && features.chance(0.25);
  return {
    addresses: features.chance(0.5) || faultGapMsMean.move !== undefined,
    onDisk: features.chance(0.3),
    voters,
    learners: random.below(nodes - voters + 1),
    clients,
    thinkMsMean,
    queryRate: random.pick([0.1, 0.5, 0.8]),
    weather: scenario === "churn" ? { ...weather, tailRate: 0.3, tailMsMax: 10_000 } : weather,
    diskLatencyMsMean: random.pick([0.1, 1, 5, 20]),
    options: {
      tickMs: 100,
      heartbeatMs: 100,
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      preVote,
      checkQuorum: !preVote || random.chance(0.9),
      forwardProposals: random.chance(0.9),
      proposalTimeoutMs: 3000,
      readTimeoutMs: 2000,
      appendTimeoutMs: random.pick([3000, 10_000]),
      maxMessageBytes: random.pick([200, 1000, 1 << 20]),
      maxInflightMessages: random.pick([1, 2, 8, 256]),
      maxInflightBytes: random.pick([500, 8 << 20]),
      maxApplyBytes: random.pick([100, 1 << 20]),
      maxCachedBytes: random.pick([0, 500, 1 << 20]),
      maxUncommittedBytes: random.pick([2000, 1 << 20]),
      maxEntryBytes: 1000,
      maxPendingReads: random.pick([3, 1000]),
      maxPendingProposals: queues.pick([2, 1000]),
      maxPendingBytes: queues.pick([50, 1 << 20]),
      maxInboxMessages: queues.pick([10, 1000]),
      snapshotEveryEntries: scenario === "short logs" ? 1 : random.pick([0, 1, 3, 5, 20, 100]),
      trailingEntries: scenario === "short logs" ? 0 : random.pick([0, 1, 5, 50]),
      hashEveryEntries: random.pick([0, 7]),
      ...(bySize && { snapshotEveryEntries: undefined, snapshotMinEntries: features.pick([1, 5, 20]) }),
    },
    faultGapMsMean: scenario === "churn" ? { replace: random.between(1000, 3000) } : faultGapMsMean,
  };
}

/** The probability that a run includes a kind of fault, for kinds where it is not 0.5. */
const RATES: Readonly<Partial<Record<FaultKind, number>>> = { wipe: 0.15, replace: 0.2, move: 0.15 };

/** The election timeout of all runs, to measure recovery by. */
export const ELECTION_TIMEOUT_MS = 1000;
