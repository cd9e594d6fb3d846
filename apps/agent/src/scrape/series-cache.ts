import type { SampleKind } from "@mon/client/internal";
import { compareKeys } from "./series-key.ts";

/** A series of a target, after relabeling. */
export interface Series {
  /** See `series-key.ts`. */
  readonly key: string;
  kind: SampleKind | undefined;
  /** The timestamp of its last reported sample; 0 before the first. */
  lastMs: number;
  /** The number of the last scrape that had it. */
  scrape: number;
  /** Its value in that scrape, if it has one. It has none if its samples had their own timestamps. */
  value: number;
  hasValue: boolean;
  /** Whether it gets a stale marker when it disappears. */
  isLive: boolean;
}

/** The part of a response's line that stays the same between scrapes. */
export interface Line {
  /** The series as it is printed, or the whole of a comment, with one character for each byte. */
  readonly text: string;
  /** `metadata` is a `# HELP` or a `# UNIT`. */
  readonly is: "sample" | "type" | "metadata";
  /** Undefined for a comment, and if relabeling drops the series. */
  readonly series: Series | undefined;
  /** The text of the last `# TYPE` before a sample, and the kind that follows from it. */
  type: string;
  kind: SampleKind | undefined;
}

/**
 * Caches the lines and series of a target between scrapes, to avoid parsing and relabeling them again and to detect series that
 * disappear. Several lines can map to the same {@link Series}, through relabeling or because their labels differ only in order.
 *
 * Most responses have the same lines in the same order as the last one, so the cache predicts each line from its predecessor. Its hash
 * tables exist only during a scrape in which a prediction has failed.
 */
export class SeriesCache {
  /** The number of the current scrape. */
  scrape = 0;
  /** The lines of the last complete response, followed by those that were added since. */
  #lines: Line[] = [];
  /** The number of lines of the last complete response. */
  #settledSize = 0;
  /** The index of the predicted line. */
  #next = 0;
  /** The lines of the current response. It is undefined while these are the first `#next` of `#lines`. */
  #seen: Line[] | undefined;
  #series: Series[] = [];
  #isSorted = true;
  #indexByText: Map<string, number> | undefined;
  #seriesByKey: Map<string, Series> | undefined;

  /** All series in the order of their keys, including those that the current scrape does not have. */
  get series(): readonly Series[] {
    if (!this.#isSorted) this.#series.sort((a, b) => compareKeys(a.key, b.key));
    this.#isSorted = true;
    return this.#series;
  }

  /** After a complete scrape, these are the lines of its response. */
  get lines(): readonly Line[] {
    return this.#lines;
  }

  /** The line that probably comes next. */
  get predicted(): Line | undefined {
    return this.#next < this.#lines.length ? this.#lines[this.#next] : undefined;
  }

  /** Begins a scrape. */
  begin(): void {
    this.scrape++;
    this.#next = 0;
  }

  /** Records that the response has the predicted line. */
  confirm(): void {
    this.#seen?.push(this.#lines[this.#next]!);
    this.#next++;
  }

  /** Looks up a line, and records that the response has it. */
  find(text: string): Line | undefined {
    if (this.predicted?.text !== text) {
      this.#seen ??= this.#lines.slice(0, this.#next);
      if (this.#indexByText === undefined) {
        this.#indexByText = new Map();
        for (let i = 0; i < this.#lines.length; i++) this.#indexByText.set(this.#lines[i]!.text, i);
      }
      const index = this.#indexByText.get(text);
      if (index === undefined) return undefined;
      this.#next = index;
    }
    const line = this.predicted;
    this.confirm();
    return line;
  }

  /** Adds the line that {@link find} has just not found. */
  add(text: string, is: Line["is"], series: Series | undefined): Line {
    const line = { text: intern(text), is, series, type: "", kind: undefined };
    this.#indexByText!.set(line.text, this.#lines.push(line) - 1);
    this.#seen!.push(line);
    return line;
  }

  /** Returns the series with a key, and adds it if it is new. */
  seriesOf(key: string): Series {
    if (this.#seriesByKey === undefined) {
      this.#seriesByKey = new Map();
      for (const series of this.#series) this.#seriesByKey.set(series.key, series);
    }
    let series = this.#seriesByKey.get(key);
    if (series === undefined) {
      series = {
        key,
        kind: undefined,
        lastMs: 0,
        scrape: 0,
        value: Number.NaN,
        hasValue: false,
        isLive: false,
      };
      this.#seriesByKey.set(key, series);
      this.#series.push(series);
      this.#isSorted = false;
    }
    return series;
  }

  /**
   * Ends a scrape, and evicts what it did not have. After a failed or empty scrape the series are likely to return, so they are
   * evicted only if the cache has doubled.
   */
  end(isComplete: boolean): void {
    const hasChanged = this.#seen !== undefined || this.#next < this.#lines.length;
    if (isComplete || this.#lines.length > 2 * this.#settledSize + 1_000) {
      if (hasChanged) {
        this.#lines = this.#seen ?? this.#lines.slice(0, this.#next);
        this.#series = this.#series.filter(({ scrape }) => scrape === this.scrape);
      }
      this.#settledSize = this.#lines.length;
    }
    this.#seen = this.#indexByText = this.#seriesByKey = undefined;
  }

  /** Forgets which series each line maps to. Call this between scrapes, when the target's labels or rules have changed. */
  clearLines(): void {
    this.#lines = [];
  }
}

const internedCharactersMax = 2_097_152;
const interned = new Map<string, string>();
let internedCharacters = 0;

/** Lets the targets of one kind of exporter share the texts of their lines. The table is cleared when it is full. */
function intern(text: string): string {
  const known = interned.get(text);
  if (known !== undefined) return known;
  internedCharacters += text.length;
  if (internedCharacters > internedCharactersMax) {
    interned.clear();
    internedCharacters = text.length;
  }
  interned.set(text, text);
  return text;
}
