import type { SeriesSamples, SeriesSource } from "@mon/promql";
import { ClusterEventKind as Kind } from "@mon/proto";

/** A change of the cluster, with the fields of `mon.v1.ClusterEvent`. */
export interface ClusterEvent {
  readonly kind: Kind;
  readonly atMs: number;
  readonly subject: string;
  readonly previous?: string;
  readonly isApproximate?: boolean;
}

interface Range {
  readonly startMs: number;
  readonly endMs: number;
}

/** The state before a range is read from this time before it. Brokers store their metrics at least once a minute. */
const marginMs = 3_600_000;
/** How long brokers may disagree about the primary of a shard. */
const failoverMsMax = 180_000;
/** A longer range is cut to this length, from its end. */
const rangeMsMax = 31 * 86_400_000;

/**
 * Derives the changes of members, leaders and Redis primaries from the metrics that the brokers have stored. All brokers store them with
 * the same timestamps, so their views can be combined.
 */
export async function readClusterEvents(
  source: Pick<SeriesSource, "select">,
  range: Range,
  signal: AbortSignal,
): Promise<ClusterEvent[]> {
  const startMs = Math.max(range.startMs, range.endMs - rangeMsMax);
  async function* read(name: string, untilMs = range.endMs): AsyncGenerator<SeriesSamples> {
    const matchers = [{ label: "__name__", type: "=", value: name }] as const;
    const afterMs = Math.max(0, startMs - marginMs);
    for await (const batch of source.select({ matchers, afterMs, untilMs, lastOnly: false, signal }))
      yield* batch;
  }
  const events = [
    // A broker stores the time of its start only when it begins to evaluate rules.
    ...(await starts(read("mon_start_time_seconds", range.endMs + marginMs))),
    ...memberChanges(await votes(read("mon_cluster_member_up"), "broker", (up) => (up === 1 ? 1 : -1))),
    ...(await leaderChanges(read("mon_raft_leader"), read("mon_raft_term"))),
    ...failovers(await votes(read("mon_redis_up"), "server", (up) => up)),
  ];
  return events.filter(({ atMs }) => atMs >= startMs && atMs <= range.endMs);
}

/** For each timestamp in ascending order, the sum of all brokers' votes on each subject. */
type Votes = readonly (readonly [atMs: number, ReadonlyMap<string, number>])[];

async function votes(
  all: AsyncIterable<SeriesSamples>,
  label: string,
  voteOf: (value: number) => number,
): Promise<Votes> {
  const byTime = new Map<number, Map<string, number>>();
  for await (const { labels, timestampsMs, values } of all) {
    const subject = labels.get(label);
    for (const [i, atMs] of timestampsMs.entries()) {
      if (Number.isNaN(values[i])) continue;
      const sums = byTime.get(atMs) ?? new Map<string, number>();
      byTime.set(atMs, sums.set(subject, (sums.get(subject) ?? 0) + voteOf(values[i]!)));
    }
  }
  return [...byTime].sort(([a], [b]) => a - b);
}

async function starts(all: AsyncIterable<SeriesSamples>): Promise<ClusterEvent[]> {
  const events: ClusterEvent[] = [];
  for await (const { labels, values } of all)
    for (const seconds of new Set(values))
      events.push({
        kind: Kind.BROKER_STARTED,
        atMs: Math.round(seconds * 1_000),
        subject: labels.get("instance"),
      });
  return events;
}

function memberChanges(all: Votes): ClusterEvent[] {
  return all.slice(1).flatMap(([atMs, now], i) => {
    const before = all[i]![1];
    return [...new Set([...before.keys(), ...now.keys()])].flatMap((subject) => {
      const kind = memberChange(before.get(subject), now.get(subject));
      return kind === undefined ? [] : [{ kind, atMs, subject, isApproximate: true }];
    });
  });
}

function memberChange(before: number | undefined, now: number | undefined): Kind | undefined {
  if (before === undefined) return Kind.MEMBER_JOINED;
  if (now === undefined) return Kind.MEMBER_LEFT;
  if (before > 0 === now > 0) return undefined;
  return now > 0 ? Kind.MEMBER_RETURNED : Kind.MEMBER_UNREACHABLE;
}

/** A leader that was cut off may still claim an old term, so only a higher term counts. */
async function leaderChanges(
  leading: AsyncIterable<SeriesSamples>,
  terms: AsyncIterable<SeriesSamples>,
): Promise<ClusterEvent[]> {
  const leadingAt = new Map<string, Set<number>>();
  for await (const { labels, timestampsMs, values } of leading)
    leadingAt.set(labels.get("instance"), new Set(timestampsMs.filter((_, i) => values[i] === 1)));
  const elections: { atMs: number; term: number; subject: string }[] = [];
  for await (const { labels, timestampsMs, values } of terms) {
    const subject = labels.get("instance");
    let term: number | undefined;
    for (const [i, atMs] of timestampsMs.entries()) {
      if (values[i] === term || !leadingAt.get(subject)?.has(atMs)) continue;
      term = values[i]!;
      elections.push({ atMs, term, subject });
    }
  }
  const events: ClusterEvent[] = [];
  let last: (typeof elections)[number] | undefined;
  for (const election of elections.sort((a, b) => a.atMs - b.atMs || a.term - b.term)) {
    if (last !== undefined && election.term <= last.term) continue;
    const { atMs, subject } = election;
    if (last !== undefined)
      events.push({ kind: Kind.LEADER_ELECTED, atMs, subject, previous: last.subject, isApproximate: true });
    last = election;
  }
  return events;
}

/** A failover is a new primary that accepts writes in place of one that no broker lists any more. */
function failovers(all: Votes): ClusterEvent[] {
  const events: ClusterEvent[] = [];
  const known = new Set(all[0]?.[1].keys());
  /** Since when each new primary accepts writes. Some brokers may still list the one that it replaces. */
  const added = new Map<string, number>();
  for (const [atMs, now] of all) {
    for (const [server, sum] of now)
      if (sum > 0 && !known.has(server) && !added.has(server)) added.set(server, atMs);
    const gone = [...known].filter((server) => !now.has(server)).sort();
    if (gone.length > 0 && added.size > 0) {
      const [subject, previous] = [[...added.keys()].sort().join(", "), gone.join(", ")];
      events.push({
        kind: Kind.REDIS_FAILOVER,
        atMs: Math.min(...added.values()),
        subject,
        previous,
        isApproximate: true,
      });
      for (const server of gone) known.delete(server);
    }
    for (const [server, sinceMs] of added) {
      // A primary that has replaced none is a new shard.
      if (gone.length === 0 && atMs - sinceMs < failoverMsMax) continue;
      known.add(server);
      added.delete(server);
    }
  }
  return events;
}

/** Returns the decisions that changed the desired number of brokers. */
export function scalingEvents({
  decisions,
}: {
  readonly decisions: readonly {
    readonly atMs: number;
    readonly current: number;
    readonly desired: number;
  }[];
}): ClusterEvent[] {
  return decisions.flatMap(({ atMs, current, desired }, i) => {
    const previous = decisions[i - 1]?.desired ?? current;
    return desired === previous
      ? []
      : [{ kind: Kind.SCALED, atMs, subject: `${desired}`, previous: `${previous}` }];
  });
}
