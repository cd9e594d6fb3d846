import { type SeriesRun, seriesKey } from "@mon/store";
import { isSameSeries, joinRuns, Slabs } from "@mon/store/internal";

/** Samples that are joined before yielding to the event loop. They take about a millisecond. */
const samplesPerTurn = 262_144;
/** The fixed cost of a run, expressed in samples. */
const samplesPerRun = 256;
const loopLengthMax = 64;
/** Up to this many runs of a host, comparing their series is cheaper than building their keys. */
const comparedRunsMax = 96;

/** Consecutive samples of one copy, and their position in the joined series. */
interface Span {
  readonly copy: number;
  readonly from: number;
  readonly at: number;
  length: number;
}

/** How to join copies that have the same timestamps, and the same counts of skipped samples, as those in `copies`. */
interface Plan {
  readonly copies: readonly SeriesRun[];
  readonly timestampsMs: Float64Array;
  readonly skipped: Float64Array | undefined;
  /** The spans that make up the joined series, without overlap. */
  readonly taken: readonly Span[];
  /** The spans whose timestamps were already taken from another copy. */
  readonly repeated: readonly Span[];
}

/**
 * Merges the copies that members have of a host (R4). Each member owns different hours, so the copies of a series interleave. The
 * series of one scrape share their timestamps, which are therefore merged once for all of them. Copies must not overlap where they are
 * reduced. The result shares no memory with them.
 */
export class CopyJoiner {
  readonly #breathe: () => Promise<void>;
  readonly #slabs = new Slabs();
  #plan: Plan | undefined;
  #work = 0;

  /** @param breathe - yields to the event loop */
  constructor(breathe: () => Promise<void>) {
    this.#breathe = breathe;
  }

  /** @param members - the runs of each member that has the host; a long series may come in several runs */
  async join(members: readonly (readonly SeriesRun[])[]): Promise<SeriesRun[]> {
    const joined: SeriesRun[] = [];
    for (const copies of alignedCopies(members) ?? comparedCopies(members) ?? (await this.#group(members))) {
      joined.push(this.#joinSeries(copies));
      if (this.#shouldYield(copies.length * (samplesPerRun + copies[0]!.values.length)))
        await this.#breathe();
    }
    return joined;
  }

  /** Lets the joiner overwrite the arrays of all runs that it has returned. */
  reuseMemory(): void {
    this.#plan = undefined;
    this.#slabs.reuse();
  }

  /** Groups runs by the keys of their series. */
  async #group(members: readonly (readonly SeriesRun[])[]): Promise<Iterable<readonly SeriesRun[]>> {
    const byKey = new Map<string, SeriesRun[]>();
    for (const run of members.flat()) {
      const key = seriesKey(run.series);
      const known = byKey.get(key);
      if (known === undefined) byKey.set(key, [run]);
      else known.push(run);
      if (this.#shouldYield(2 * samplesPerRun)) await this.#breathe();
    }
    return byKey.values();
  }

  #joinSeries(copies: readonly SeriesRun[]): SeriesRun {
    if (copies.some(({ flags }) => flags !== undefined)) return joinRuns([copies])[0]!;
    if (this.#plan === undefined || !haveSameTimes(copies, this.#plan.copies))
      this.#plan = planOf(copies, this.#slabs);
    const { timestampsMs, skipped, taken, repeated } = this.#plan;
    const values = this.#slabs.allocate(timestampsMs.length);
    for (const span of taken) copySpan(copies[span.copy]!.values, values, span);
    for (const span of repeated)
      if (!isRepeated(copies[span.copy]!.values, values, span)) return joinRuns([copies])[0]!;
    let { series } = copies[0]!;
    for (const run of copies) if (run.series.kind < series.kind) series = run.series;
    return skipped === undefined
      ? { series, timestampsMs, values }
      : { series, timestampsMs, values, skipped };
  }

  #shouldYield(work: number): boolean {
    this.#work += work;
    if (this.#work < samplesPerTurn) return false;
    this.#work = 0;
    return true;
  }
}

/** Groups runs by series if all members list the same series in the same order, as they mostly do. */
function alignedCopies(members: readonly (readonly SeriesRun[])[]): SeriesRun[][] | undefined {
  const first = members[0]!;
  if (members.some(({ length }) => length !== first.length)) return undefined;
  const groups: SeriesRun[][] = [];
  for (let i = 0; i < first.length; i++) {
    const { series } = first[i]!;
    if (i > 0 && isSameSeries(series, first[i - 1]!.series)) return undefined;
    for (let member = 1; member < members.length; member++)
      if (!isSameSeries(series, members[member]![i]!.series)) return undefined;
    groups.push(members.map((runs) => runs[i]!));
  }
  return groups;
}

/** Groups a few runs by series. A short-lived series is missing from the members that own none of its hours. O(runs × series). */
function comparedCopies(members: readonly (readonly SeriesRun[])[]): SeriesRun[][] | undefined {
  if (members.reduce((sum, { length }) => sum + length, 0) > comparedRunsMax) return undefined;
  const groups: SeriesRun[][] = [];
  for (const runs of members) {
    for (const run of runs) {
      const known = groups.find((group) => isSameSeries(group[0]!.series, run.series));
      if (known === undefined) groups.push([run]);
      else known.push(run);
    }
  }
  return groups;
}

function haveSameTimes(a: readonly SeriesRun[], b: readonly SeriesRun[]): boolean {
  return (
    a.length === b.length &&
    a.every((run, i) => run.timestampsMs === b[i]!.timestampsMs && run.skipped === b[i]!.skipped)
  );
}

/** Merges ascending timestamps. O(samples + spans × copies). */
function planOf(copies: readonly SeriesRun[], { allocate }: Slabs): Plan {
  const inputs = copies.map(({ timestampsMs }) => timestampsMs);
  const positions = new Int32Array(inputs.length);
  const taken: Span[] = [];
  const repeated: Span[] = [];
  let at = 0;
  for (;;) {
    let lead = -1;
    let firstMs = Number.POSITIVE_INFINITY;
    let otherMs = Number.POSITIVE_INFINITY;
    for (let copy = 0; copy < inputs.length; copy++) {
      const headMs = headOf(inputs[copy]!, positions[copy]!);
      if (headMs < firstMs) {
        otherMs = firstMs;
        firstMs = headMs;
        lead = copy;
      } else if (headMs > firstMs && headMs < otherMs) otherMs = headMs;
    }
    if (lead < 0) break;
    const source = inputs[lead]!;
    const from = positions[lead]!;
    // The span ends where another copy begins, or where the copies that share it start to differ.
    let length = 1;
    while (from + length < source.length && source[from + length]! < otherMs) length++;
    for (let copy = lead + 1; copy < inputs.length; copy++) {
      if (headOf(inputs[copy]!, positions[copy]!) === firstMs)
        length = equalLength(source, from, inputs[copy]!, positions[copy]!, length);
    }
    for (let copy = lead; copy < inputs.length; copy++) {
      if (headOf(inputs[copy]!, positions[copy]!) !== firstMs) continue;
      (copy === lead ? taken : repeated).push({ copy, from: positions[copy]!, at, length });
      positions[copy]! += length;
    }
    at += length;
  }
  const timestampsMs = allocate(at);
  const skipped = copies.some((run) => run.skipped !== undefined) ? allocate(at).fill(0) : undefined;
  for (const span of taken) {
    const copy = copies[span.copy]!;
    copySpan(copy.timestampsMs, timestampsMs, span);
    if (copy.skipped !== undefined) copySpan(copy.skipped, skipped!, span);
  }
  return { copies, timestampsMs, skipped, taken, repeated };
}

function headOf(timestampsMs: Float64Array, position: number): number {
  return position < timestampsMs.length ? timestampsMs[position]! : Number.POSITIVE_INFINITY;
}

function copySpan(source: Float64Array, target: Float64Array, { from, at, length }: Span): void {
  // A short span is copied faster than a view of it is created. Only `set` is sure to preserve the bits of a NaN.
  let copied = 0;
  if (length <= loopLengthMax)
    for (; copied < length && !Number.isNaN(source[from + copied]); copied++)
      target[at + copied] = source[from + copied]!;
  if (copied < length) target.set(source.subarray(from, from + length), at);
}

function equalLength(a: Float64Array, aFrom: number, b: Float64Array, bFrom: number, max: number): number {
  let length = 1;
  while (length < max && a[aFrom + length] === b[bFrom + length]) length++;
  return length;
}

/** Whether a span of a copy has the values that were taken from another. NaNs and zeros are compared by their bits. */
function isRepeated(copy: Float64Array, joined: Float64Array, { from, at, length }: Span): boolean {
  const own = new Int32Array(copy.buffer, copy.byteOffset + 8 * from, 2 * length);
  const other = new Int32Array(joined.buffer, joined.byteOffset + 8 * at, 2 * length);
  for (let i = 0; i < own.length; i++) if (own[i] !== other[i]) return false;
  return true;
}
