import type { Kind, Label, QueryRangeResponse, SeriesValues } from "@mon/proto";
import { MonctlError } from "./errors.ts";
import { formatSeries } from "./selector.ts";

/** All values of one series in a response. */
export interface CollectedSeries {
  host: string;
  name: string;
  labels: readonly Label[];
  kind: Kind;
  /** The timestamps in ascending order. */
  timesMs: number[];
  values: number[];
  /** Whether the values are counts, so that the unit in the metric's name does not apply. */
  isCount?: boolean;
}

/**
 * Reassembles the series of a streamed response, which delivers their values in time slices. Above `pointsMax` values it throws,
 * instead of truncating the result.
 */
export class SeriesCollector {
  readonly #series = new Map<string, CollectedSeries>();
  readonly #pointsMax: number;
  #points = 0;

  constructor(pointsMax: number = 1_000_000) {
    this.#pointsMax = pointsMax;
  }

  /** Adds one message of the response. */
  add(message: QueryRangeResponse): void {
    for (const part of message.series) this.#append(part);
  }

  /** The series in the order of their first appearance. */
  get series(): CollectedSeries[] {
    return [...this.#series.values()];
  }

  #append(part: SeriesValues): void {
    this.#points += part.values.length;
    if (this.#points > this.#pointsMax) {
      throw new MonctlError("MONCTL_FAILURE", `the answer has more than ${this.#pointsMax} values`, {
        hint: "ask for less time, fewer series or a --step; or stream with --output jsonl or csv",
      });
    }
    const series = this.#seriesOf(part);
    eachPoint(part, (timeMs, value) => {
      series.timesMs.push(timeMs);
      series.values.push(value);
    });
  }

  #seriesOf({ series }: SeriesValues): CollectedSeries {
    const { hostId: host = "", name = "", labels = [], kind = 0 } = series ?? {};
    const key = `${host} ${formatSeries(name, labels)}`;
    const known = this.#series.get(key);
    if (known !== undefined) return known;
    const collected = { host, name, labels, kind, timesMs: [], values: [] };
    this.#series.set(key, collected);
    return collected;
  }
}

/** Calls `visit` with the timestamp and the value of each point in a part of a series. */
export function eachPoint(part: SeriesValues, visit: (timeMs: number, value: number) => void): void {
  const baseMs = Number(part.baseMs);
  for (const [index, value] of part.values.entries()) visit(baseMs + part.offsetsMs[index]!, value);
}
