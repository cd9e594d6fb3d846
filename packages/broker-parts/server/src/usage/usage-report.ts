import type { MessageInitShape } from "@bufbuild/protobuf";
import { type GetUsageResponseSchema, UsageOrder } from "@mon/proto";
import { seriesKey } from "@mon/store";
import {
  checksumPart,
  type HostUsage,
  isHistogramPart,
  isKeyBefore,
  isListed,
  isSameSeries,
  isUnlistedHost,
  noInstance,
  partNameOf,
  type SeriesUsage,
  wholeSeriesKey,
  withoutPartLabel,
} from "@mon/store/internal";
import { largestOf } from "./largest.ts";
import type { RetentionForecast, SeriesGrowth } from "./retention-forecast.ts";

/** The usage of a series, with its copies counted once. */
interface Figures extends SeriesGrowth {
  firstMs: number;
  lastMs: number;
  hasToday: boolean;
  hasYesterday: boolean;
}

interface Count {
  stored: number;
  today: number;
  yesterday: number;
}

interface Row {
  readonly name: string;
  readonly series: Count;
  readonly values?: Count;
  samplesPerSecond: number;
  bytes: number;
}

interface LabelUsage {
  readonly row: Required<Row>;
  /** When each value was seen, as flags. */
  readonly values: Map<string, number>;
  /** Those of the last series. The next one mostly has the same. */
  lastValue: string;
  lastFlags: number;
}

/** All rule series are grouped under this name, because rules move to new ids every hour. */
const rulesHost = "(rules)";

/** Bit flags for when a label value was seen. */
const seen = { stored: 1, today: 2, yesterday: 4 } as const;

/** Adds up the usage of series by metric, label, host and job. It holds one entry for each distinct label value. */
export class UsageReport {
  readonly #total = emptyRow("");
  readonly #metrics = new Map<string, Row>();
  readonly #hosts = new Map<string, Row>();
  readonly #jobs = new Map<string, Row>();
  readonly #labels = new Map<string, LabelUsage>();
  readonly #ofRules = new Map<string, Figures>();
  readonly #forecast: RetentionForecast | undefined;

  constructor(forecast: RetentionForecast | undefined) {
    this.#forecast = forecast;
  }

  /**
   * Adds the usage of one host, as reported by each store that has it.
   *
   * @param copiesMax - how many stores have each sample
   */
  addHost(copies: readonly HostUsage[], copiesMax: number): void {
    const { hostId } = copies[0]!;
    const all = joined(copies, Math.min(copiesMax, copies.length));
    if (isUnlistedHost(hostId)) for (const figures of all) merge(this.#ofRules, figures);
    else for (const figures of withoutSharedFloats(all)) this.#add(hostId, figures);
  }

  /** Returns the rankings. Call it once, after all hosts are added. @param compared - its growth replaces this one's */
  finish(
    order: UsageOrder,
    limit: number,
    compared?: UsageReport,
  ): MessageInitShape<typeof GetUsageResponseSchema> {
    for (const report of compared === undefined ? [this] : [this, compared])
      for (const figures of withoutSharedFloats([...report.#ofRules.values()]))
        report.#add(rulesHost, figures);
    const sizeOf = (row: Row): number =>
      order === UsageOrder.BYTES
        ? row.bytes
        : order === UsageOrder.RATE
          ? row.samplesPerSecond
          : (row.values ?? row.series).stored;
    const rankingOf = (rowsOf: (report: UsageReport) => Iterable<Row>) => {
      const rows = [...rowsOf(this)];
      return {
        largest: largestOf(rows, limit, sizeOf),
        grown: largestOf(rowsOf(compared ?? this), limit, growthOf).filter((row) => growthOf(row) > 0),
        count: rows.length,
      };
    };
    return {
      total: this.#total,
      retention: this.#forecast?.rows ?? [],
      metrics: rankingOf((report) => report.#metrics.values()),
      labels: rankingOf((report) => Array.from(report.#labels.values(), ({ row }) => row)),
      hosts: rankingOf((report) => report.#hosts.values()),
      jobs: rankingOf((report) => report.#jobs.values()),
      ...(compared && { compared: compared.#total.series }),
    };
  }

  #add(hostId: string, figures: Figures): void {
    const { name, labels } = withoutPartLabel(figures.series);
    // A recording rule may run less often than rates are measured.
    this.#forecast?.add(
      hostId,
      figures,
      hostId === rulesHost ? figures.hasToday : figures.samplesPerSecond > 0,
    );
    // A native histogram counts as one series, which has the bytes of all its parts.
    const isCounted = isListed(figures.series);
    addTo(this.#total, figures, isCounted);
    addTo(rowIn(this.#metrics, name), figures, isCounted);
    addTo(rowIn(this.#hosts, hostId), figures, isCounted);
    addTo(rowIn(this.#jobs, labels.find((label) => label.name === "job")?.value ?? ""), figures, isCounted);
    for (const label of labels)
      if (label.name !== "instance" || label.value !== noInstance)
        this.#addLabel(label.name, label.value, figures, isCounted);
    if (labels.every((label) => label.name !== "instance"))
      this.#addLabel("instance", hostId, figures, isCounted);
  }

  #addLabel(name: string, value: string, figures: Figures, isCounted: boolean): void {
    let label = this.#labels.get(name);
    if (label === undefined) {
      label = {
        row: { ...emptyRow(name), values: { stored: 0, today: 0, yesterday: 0 } },
        values: new Map(),
        lastValue: "",
        lastFlags: 0,
      };
      this.#labels.set(name, label);
    }
    addTo(label.row, figures, isCounted);
    const flags =
      seen.stored | (figures.hasToday ? seen.today : 0) | (figures.hasYesterday ? seen.yesterday : 0);
    if (value === label.lastValue && flags === label.lastFlags) return;
    label.lastValue = value;
    label.lastFlags = flags;
    const before = label.values.get(value) ?? 0;
    const added = flags & ~before;
    if (added === 0) return;
    label.values.set(value, before | added);
    const { values } = label.row;
    if (added & seen.stored) values.stored++;
    if (added & seen.today) values.today++;
    if (added & seen.yesterday) values.yesterday++;
  }
}

/**
 * Combines the stores' figures for each series of a host. Different brokers own a host's different hours, so the rate is taken
 * from the broker that holds most of the recent samples. `recentMs` cannot decide this, because a single report counts as the
 * whole period.
 */
function joined(copies: readonly HostUsage[], divisor: number): Figures[] {
  const listOf = ({ series, recentMs }: HostUsage): Figures[] =>
    series.map((usage) => figuresOf(usage, recentMs, divisor));
  if (copies.length === 1) return listOf(copies[0]!);
  const lists = copies.toSorted((a, b) => recentSamplesOf(b) - recentSamplesOf(a)).map(listOf);
  const all = joinedInOrder(lists) ?? joinedByKey(lists);
  // A store's time ranges include the hours between its partitions, which other brokers own.
  for (const one of all)
    if (one.lastMs > one.firstMs) one.packedMs = Math.min(one.packedMs, one.lastMs - one.firstMs);
  return all;
}

/** Joins lists that have the same series in the same order, as copies mostly do. */
function joinedInOrder([first, ...others]: readonly Figures[][]): Figures[] | undefined {
  const isAligned = (list: readonly Figures[]): boolean =>
    list.length === first!.length && list.every(({ series }, i) => isSameSeries(series, first![i]!.series));
  if (!others.every(isAligned)) return undefined;
  for (const list of others) for (let i = 0; i < list.length; i++) addFigures(first![i]!, list[i]!);
  return first;
}

function joinedByKey(lists: readonly Figures[][]): Figures[] {
  // The sort is stable, and needs no keys, which would take more time than all the rest.
  const sorted = lists
    .flat()
    .sort((a, b) => (isSameSeries(a.series, b.series) ? 0 : isKeyBefore(a.series, b.series) ? -1 : 1));
  const all: Figures[] = [];
  for (const figures of sorted) {
    const last = all.at(-1);
    if (last !== undefined && isSameSeries(last.series, figures.series)) addFigures(last, figures);
    else all.push(figures);
  }
  return all;
}

function figuresOf(usage: SeriesUsage, recentMs: number, divisor: number): Figures {
  const { series, bytes, recentSamples, hasToday, hasYesterday, packedBytes = 0, packedMs = 0 } = usage;
  return {
    series,
    bytes: bytes / divisor,
    packedBytes: packedBytes / divisor,
    packedMs: packedMs / divisor,
    firstMs: usage.firstMs ?? Number.POSITIVE_INFINITY,
    lastMs: usage.lastMs ?? Number.NEGATIVE_INFINITY,
    samplesPerSecond: recentSamples === 0 ? 0 : (1_000 * recentSamples) / recentMs,
    hasToday,
    hasYesterday,
  };
}

function recentSamplesOf({ series }: HostUsage): number {
  return series.reduce((sum, { recentSamples }) => sum + recentSamples, 0);
}

/** Adds the floats of a series that also has histograms, such as its stale markers, to the part that stands for that series. */
function withoutSharedFloats(all: readonly Figures[]): readonly Figures[] {
  if (!all.some(({ series }) => isHistogramPart(series))) return all;
  const histograms = new Map<string, Figures>();
  for (const one of all)
    if (partNameOf(one.series) === checksumPart) histograms.set(wholeSeriesKey(one.series), one);
  const rest: Figures[] = [];
  for (const one of all) {
    const histogram = isHistogramPart(one.series) ? undefined : histograms.get(wholeSeriesKey(one.series));
    if (histogram === undefined) rest.push(one);
    else addFigures(histogram, one);
  }
  return rest;
}

function merge(byKey: Map<string, Figures>, figures: Figures): void {
  const key = seriesKey(figures.series);
  const known = byKey.get(key);
  if (known === undefined) byKey.set(key, figures);
  else addFigures(known, figures);
}

function addFigures(known: Figures, figures: Figures): void {
  known.bytes += figures.bytes;
  known.packedBytes += figures.packedBytes;
  known.packedMs += figures.packedMs;
  known.firstMs = Math.min(known.firstMs, figures.firstMs);
  known.lastMs = Math.max(known.lastMs, figures.lastMs);
  known.samplesPerSecond ||= figures.samplesPerSecond;
  known.hasToday ||= figures.hasToday;
  known.hasYesterday ||= figures.hasYesterday;
}

function emptyRow(name: string): Row {
  return { name, series: { stored: 0, today: 0, yesterday: 0 }, samplesPerSecond: 0, bytes: 0 };
}

function rowIn(rows: Map<string, Row>, name: string): Row {
  let row = rows.get(name);
  if (row === undefined) {
    row = emptyRow(name);
    rows.set(name, row);
  }
  return row;
}

function addTo(
  row: Row,
  { bytes, samplesPerSecond, hasToday, hasYesterday }: Figures,
  isCounted: boolean,
): void {
  row.bytes += bytes;
  if (!isCounted) return;
  row.series.stored++;
  if (hasToday) row.series.today++;
  if (hasYesterday) row.series.yesterday++;
  row.samplesPerSecond += samplesPerSecond;
}

function growthOf({ series, values = series }: Row): number {
  return values.today - values.yesterday;
}
