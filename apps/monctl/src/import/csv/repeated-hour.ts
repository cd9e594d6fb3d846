import { MalformedInput } from "@mon/prometheus/formats";

/** A row whose local time occurs twice. */
interface RepeatedRow {
  readonly line: number;
  readonly earlierMs: number;
  readonly laterMs: number;
}

/** Consecutive rows of one series within a repeated hour. */
interface Run {
  /** The timestamps of up to two rows of the series before the run, and after it. */
  readonly before: readonly number[];
  readonly after: number[];
  /** The rows. A long run keeps only its first and last ones. */
  readonly rows: RepeatedRow[];
  length: number;
  /** How often the local time rises and falls from one row to the next, and the last line at which it does. */
  readonly rises: { count: number; line: number };
  readonly falls: { count: number; line: number };
  change?: ClockChange | undefined;
}

/** Where the clocks change within a run. */
interface ClockChange {
  /** The rows from this line on are on the other side of the change. */
  readonly line: number;
  readonly isAscending: boolean;
  /** Whether it was inferred from the distances between the rows, because their order does not show it. */
  readonly isEstimate: boolean;
}

const minuteMs = 60_000;
const dayMs = 86_400_000;
const limits = { series: 1_000_000, runs: 500_000, rowsPerRun: 8 } as const;

/**
 * Resolves local times that occur twice, when daylight saving time ends. If a series has several rows an hour, its local time steps
 * back where the clocks change. Otherwise the change is placed so that the rows are spaced most evenly. This needs the following
 * rows too, so the caller adds all rows, calls {@link resolve}, and picks the timestamps in another pass.
 */
export class RepeatedHour {
  /** The last two unambiguous timestamps of each series. */
  readonly #recent = new Map<string, readonly number[]>();
  readonly #runs = new Map<string, Run[]>();
  #runCount = 0;

  /** Adds a row with the instants that its time may mean, in ascending order. @param key - identifies the row's series */
  add(key: string, line: number, [earlierMs, laterMs]: readonly number[]): void {
    if (earlierMs === undefined) return;
    const run = this.#runs.get(key)?.at(-1);
    if (laterMs === undefined) {
      if (run !== undefined && run.after.length < 2) run.after.push(earlierMs);
      if (this.#recent.size === limits.series) this.#recent.clear();
      this.#recent.set(key, [...(this.#recent.get(key)?.slice(-1) ?? []), earlierMs]);
      return;
    }
    const row = { line, earlierMs, laterMs };
    if (run?.after.length === 0 && Math.abs(earlierMs - run.rows[0]!.earlierMs) < dayMs) extend(run, row);
    else this.#begin(key, row);
  }

  /** Locates the clock changes. @returns the first line of each run in which the change is only an estimate */
  resolve(): number[] {
    const runs = [...this.#runs.values()].flat();
    for (const run of runs) run.change = changeIn(run, this.#recent.size > 0);
    return runs.filter(({ change }) => change?.isEstimate).map(({ rows }) => rows[0]!.line);
  }

  /** Returns the timestamp of a row, or undefined if `instants` is empty or the other rows do not decide between two. */
  pick(key: string, line: number, instants: readonly number[]): number | undefined {
    if (instants.length < 2) return instants[0];
    const change = this.#runs.get(key)?.find(({ rows }) => line <= rows.at(-1)!.line)?.change;
    return change && timestampOf({ line, earlierMs: instants[0]!, laterMs: instants[1]! }, change);
  }

  #begin(key: string, row: RepeatedRow): void {
    if (++this.#runCount > limits.runs)
      throw new MalformedInput(
        `more than ${limits.runs} series cross a clock change: split the file, or save the times in UTC`,
      );
    const runs = this.#runs.get(key) ?? [];
    const before = this.#recent.get(key) ?? [];
    runs.push({
      before,
      after: [],
      rows: [row],
      length: 1,
      rises: { count: 0, line: 0 },
      falls: { count: 0, line: 0 },
    });
    this.#runs.set(key, runs);
  }
}

function extend(run: Run, row: RepeatedRow): void {
  const stepMs = row.earlierMs - run.rows.at(-1)!.earlierMs;
  if (stepMs !== 0) {
    const steps = stepMs > 0 ? run.rises : run.falls;
    steps.count++;
    steps.line = row.line;
  }
  run.length++;
  if (run.rows.push(row) > limits.rowsPerRun) run.rows.splice(limits.rowsPerRun / 2, 1);
}

function timestampOf({ line, earlierMs, laterMs }: RepeatedRow, change: ClockChange): number {
  const isAbove = line < change.line;
  return isAbove === change.isAscending ? earlierMs : laterMs;
}

/**
 * @param mayEstimate - false if all rows are in the repeated hour, so that the user can give their offset instead
 * @returns undefined if the rows are not in order of time
 */
function changeIn(run: Run, mayEstimate: boolean): ClockChange | undefined {
  const { before, after, rows, rises, falls } = run;
  const { earlierMs } = rows[0]!;
  const directions = [
    ...before.slice(-1).map((ms) => ms < earlierMs),
    ...after.slice(0, 1).map((ms) => ms > earlierMs),
  ];
  const isAscending = directions[0] ?? rises.count >= falls.count;
  const reversals = isAscending ? falls : rises;
  if (directions.includes(!isAscending) || reversals.count > 1) return undefined;
  if (reversals.count === 1)
    return { line: reversals.line, isAscending, isEstimate: directions.length === 0 };
  return mayEstimate ? mostEvenChange(run, isAscending) : undefined;
}

/** Of changes that space the rows equally evenly, it prefers the shortest time span, and then the earlier timestamps. */
function mostEvenChange({ before, after, rows, length }: Run, isAscending: boolean): ClockChange {
  // A run with many rows that never steps back is entirely on one side of the change.
  const lines = [...(length > rows.length ? [0] : rows.map(({ line }) => line)), Number.POSITIVE_INFINITY];
  const candidates = (isAscending ? lines.reverse() : lines).map((line) => {
    const change = { line, isAscending, isEstimate: true };
    const timestampsMs = [...before, ...rows.map((row) => timestampOf(row, change)), ...after];
    const unevenMs = differences(differences(timestampsMs)).reduce((sum, ms) => sum + Math.abs(ms), 0);
    const spanMs = Math.abs(timestampsMs.at(-1)! - timestampsMs[0]!);
    return { change, unevenMinutes: Math.round(unevenMs / minuteMs), spanMs };
  });
  return candidates.sort((a, b) => a.unevenMinutes - b.unevenMinutes || a.spanMs - b.spanMs)[0]!.change;
}

function differences(numbers: readonly number[]): number[] {
  return numbers.slice(1).map((number, i) => number - numbers[i]!);
}
