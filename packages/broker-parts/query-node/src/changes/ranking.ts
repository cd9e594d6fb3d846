import type { Labels } from "@mon/promql";
import type { Chart } from "./chart.ts";
import type { Change } from "./detector.ts";

/** A series that changed. */
export interface ChangedSeries extends Change {
  readonly labels: Labels;
  readonly isRate: boolean;
  readonly chart: Chart;
}

/** The changes of one host or one metric. */
export interface RankedGroup {
  readonly name: string;
  readonly score: number;
  readonly changed: number;
  readonly examined: number;
  /** Sorted by score, descending. */
  readonly series: readonly ChangedSeries[];
}

/** How a {@link Ranking} groups and weighs. */
export interface RankingOptions {
  /** The maximum number of series that a group lists. */
  readonly seriesMax: number;
  /** Returns the evidence key of a series, such as its metric name. Series with the same key count once, with their highest score. */
  readonly evidenceOf: (change: Change, labels: Labels) => string;
  /** Evidence that n groups share is weighted by n ** -rarityExponent. */
  readonly rarityExponent: number;
}

/** The highest score of the series that have the same evidence key, and their number. */
interface Evidence {
  readonly score: number;
  readonly count: number;
}

interface Group {
  readonly name: string;
  examined: number;
  changed: number;
  /** The evidence with the highest scores, by key. It is undefined until a series of the group has changed. */
  evidence: Map<string, Evidence> | undefined;
  listed: { readonly evidence: string; readonly series: ChangedSeries }[];
}

/** The maximum number of evidence keys that contribute to the score of a group. */
const evidenceMax = 6;
/** The share of a group's score that depends on evidence other than the strongest. */
const supportShare = 0.3;
/** When a group's list is full, series beyond this number for one evidence key are dropped first. */
const listedPerEvidence = 2;
/** The maximum number of groups that keep listed series. Above it, the lower-ranked half keep only their counts and scores. */
const holdersMax = 1_000;

/**
 * Ranks hosts or metrics by the changes of their series.
 *
 * The score of a group is that of its strongest evidence, raised by further evidence. For a host, each metric is one piece of
 * evidence, so thousands of series of one metric do not raise its score. Memory is O(groups), plus the series of a bounded number
 * of groups.
 */
export class Ranking {
  readonly #options: RankingOptions;
  readonly #groups = new Map<string, Group>();
  readonly #changed: Group[] = [];
  readonly #holders = new Set<Group>();

  constructor(options: RankingOptions) {
    this.#options = options;
  }

  /** The number of groups in which a series changed. */
  get changedCount(): number {
    return this.#changed.length;
  }

  /** Counts a series as examined, whether it changed or not. */
  count(name: string): void {
    const group = this.#groups.get(name);
    if (group !== undefined) group.examined++;
    else this.#groups.set(name, { name, examined: 1, changed: 0, evidence: undefined, listed: [] });
  }

  /** Adds the change of a series that was counted. @param describe - is called only if the series may be listed */
  add(name: string, change: Change, labels: Labels, describe: () => ChangedSeries): void {
    const group = this.#groups.get(name)!;
    if (group.changed++ === 0) this.#changed.push(group);
    const evidence = this.#options.evidenceOf(change, labels);
    group.evidence ??= new Map();
    keepStrongest(group.evidence, evidence, change.score);

    const { listed } = group;
    const lower = listed.findIndex(({ series }) => series.score < change.score);
    const place = lower < 0 ? listed.length : lower;
    const isFull = listed.length === this.#options.seriesMax;
    const dropped = isFull
      ? leastUseful(listed.map((one) => one.evidence).toSpliced(place, 0, evidence))
      : -1;
    if (dropped === place) return;
    listed.splice(place, 0, { evidence, series: describe() });
    if (isFull) listed.splice(dropped, 1);
    if (this.#holders.add(group).size > holdersMax) this.#release();
  }

  /** Returns the groups with the highest scores, the highest first. */
  top(limit: number): RankedGroup[] {
    return this.#ranked([...this.#holders], this.#changed)
      .slice(0, limit)
      .map(({ group: { name, changed, examined, listed }, score }) => {
        return { name, score, changed, examined, series: listed.map(({ series }) => series) };
      });
  }

  #release(): void {
    const holders = [...this.#holders];
    for (const { group } of this.#ranked(holders, holders).slice(holdersMax / 2)) {
      group.listed = [];
      this.#holders.delete(group);
    }
  }

  /** @param all - the groups among which the rarity of evidence is judged */
  #ranked(groups: readonly Group[], all: readonly Group[]): { group: Group; score: number }[] {
    const totals = new Map<string, number>();
    for (const group of all)
      for (const [key, score] of evidenceScores(group)) totals.set(key, (totals.get(key) ?? 0) + score);
    const scoreOf = (group: Group): number => {
      // Groups that share the evidence count by their scores, so that many faint changes do not devalue a strong one.
      const [best = 0, ...others] = evidenceScores(group)
        .map(([key, score]) => score * (totals.get(key)! / score) ** -this.#options.rarityExponent)
        .sort((a, b) => b - a);
      const support = 1 - others.reduce((product, score) => product * (1 - score), 1);
      return best * (1 - supportShare + supportShare * support);
    };
    return groups
      .map((group) => ({ group, score: scoreOf(group) }))
      .sort((a, b) => b.score - a.score || (a.group.name < b.group.name ? -1 : 1));
  }
}

/** Evidence from most of a group's series has its own key, so that a host that stops is rare even where containers stop all the time. */
function evidenceScores({ evidence, examined }: Group): [key: string, score: number][] {
  return Array.from(evidence!, ([key, { score, count }]) => [
    `${2 * count > examined ? "most" : "some"} ${key}`,
    score,
  ]);
}

function keepStrongest(evidence: Map<string, Evidence>, key: string, score: number): void {
  const known = evidence.get(key) ?? { score, count: 0 };
  evidence.set(key, { score: Math.max(score, known.score), count: known.count + 1 });
  if (evidence.size <= evidenceMax) return;
  const [weakest] = [...evidence].reduce((least, entry) =>
    entry[1].score <= least[1].score ? entry : least,
  );
  evidence.delete(weakest);
}

/** Returns the index of the series to drop: the last one whose evidence key is listed too often, or else the last one. */
function leastUseful(evidence: readonly string[]): number {
  const repeated = evidence.findLastIndex(
    (key) => evidence.filter((other) => other === key).length > listedPerEvidence,
  );
  return repeated < 0 ? evidence.length - 1 : repeated;
}
