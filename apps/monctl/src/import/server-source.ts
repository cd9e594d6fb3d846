import type { Context } from "../context.ts";
import type { Selector } from "../selector.ts";
import { withRetries } from "./retries.ts";
import type { TimeRange } from "./series-filters.ts";
import type { ImportSource, Step, Survey, TakeStep } from "./source.ts";
import { SourceError } from "./source-client.ts";
import type { ReadRange } from "./source-protocols.ts";
import { addTotals, emptyTotals, type Totals } from "./totals.ts";

/** The dependencies of a {@link ServerSource}. */
export interface ServerSourceDeps extends Pick<ImportSource, "name"> {
  readonly context: Pick<Context, "output" | "stop">;
  readonly read: ReadRange;
  readonly selector: Selector;
  readonly range: TimeRange;
}

const minuteMs = 60_000;
/**
 * Limits for the time range of one request, which adapts so that it holds about `samples` samples. Below `usualMsMin` the overhead
 * per series dominates, so a range is shorter only if the server refuses a longer one.
 */
const window = {
  samples: 4_000_000,
  usualMsMin: 15 * minuteMs,
  msMin: 10_000,
  msMax: 7 * 1_440 * minuteMs,
  growthMax: 4,
} as const;
/** A survey reads about this many samples of a range, and extrapolates the rest. */
const surveySamplesMax = 2_000_000;
/** A date in 1973. No monitoring data is older, and smaller timestamps would be interpreted as seconds. */
const earliestMs = 1e11;

/** Reads a server in windows of time, the oldest first. A position is a timestamp. */
export class ServerSource implements ImportSource {
  readonly name: string;
  readonly selector: Selector;
  readonly start: number;
  readonly #deps: ServerSourceDeps;
  /** The current window, and its number of samples as estimated from the previous one. */
  #current = { startMs: 0, endMs: 0, samples: 0 };

  constructor(deps: ServerSourceDeps) {
    this.#deps = deps;
    this.name = deps.name;
    this.selector = deps.selector;
    this.start = deps.range.startMs;
  }

  async survey(accepted: TimeRange, isWhole: boolean, check: TakeStep): Promise<Survey> {
    const { startMs, endMs } = this.#deps.range;
    const tooOld = { startMs, endMs: Math.min(endMs, accepted.startMs - 1) };
    const rest = { startMs: Math.max(startMs, accepted.startMs), endMs };
    const totals = emptyTotals();
    let isEstimate = false;
    for (const range of isWhole ? [tooOld, rest] : [tooOld]) {
      const part = emptyTotals();
      let fraction = 1;
      for await (const step of this.#windows(range, check)) {
        addTotals(part, step.totals);
        fraction = (step.position - range.startMs) / (range.endMs + 1 - range.startMs);
        if (part.read >= surveySamplesMax) break;
      }
      addTotals(totals, extrapolated(part, fraction));
      isEstimate ||= fraction < 1;
    }
    return { totals, isEstimate };
  }

  steps(position: number, take: TakeStep): AsyncIterable<Step> {
    return this.#windows({ startMs: position, endMs: this.#deps.range.endMs }, take);
  }

  fractionAfter(stepSamples: number): number {
    const { startMs, endMs, samples } = this.#current;
    return this.#fractionAt(
      startMs + (samples === 0 ? 0 : Math.min(1, stepSamples / samples) * (endMs - startMs)),
    );
  }

  #fractionAt(timestampMs: number): number {
    const { startMs, endMs } = this.#deps.range;
    return (timestampMs - startMs) / (endMs + 1 - startMs);
  }

  async *#windows(range: TimeRange, take: TakeStep): AsyncGenerator<Step, void, void> {
    let lengthMs: number = window.usualMsMin;
    let samplesPerMs = 0;
    /** Once the server has refused a window, this caps windows at the most samples that have succeeded since. */
    let samplesMax = Number.POSITIVE_INFINITY;
    for (let startMs = range.startMs; startMs <= range.endMs; ) {
      const endMs = Math.min(range.endMs, startMs + Math.ceil(lengthMs) - 1);
      lengthMs = endMs + 1 - startMs;
      this.#current = { startMs, endMs, samples: samplesPerMs * lengthMs };
      const totals = await this.#take({ startMs, endMs }, take).catch((error: unknown) => {
        if (error instanceof SourceError && error.mayBeTooLarge && lengthMs > window.msMin) return undefined;
        throw error;
      });
      if (totals === undefined) {
        lengthMs /= 2;
        samplesMax = 0;
        continue;
      }
      startMs = endMs + 1;
      yield { totals, position: startMs, fraction: this.#fractionAt(startMs) };
      samplesPerMs = totals.read / lengthMs;
      samplesMax = Math.max(samplesMax, totals.read, 1);
      const wantedMs = Math.max(window.usualMsMin, window.samples / samplesPerMs);
      lengthMs = Math.min(wantedMs, samplesMax / samplesPerMs, window.growthMax * lengthMs, window.msMax);
    }
  }

  #take(range: TimeRange, take: TakeStep): Promise<Totals> {
    const { context, read } = this.#deps;
    const attempt = async (): Promise<Totals> => {
      const totals = emptyTotals();
      await take(read(range), totals);
      return totals;
    };
    return withRetries(context, attempt, isTemporary);
  }
}

/**
 * Finds the start of a server's data within a range. It bisects, because neither protocol can ask for the first timestamp. Each
 * probe stops at its first sample.
 *
 * @returns a timestamp that is at most an hour before the first sample
 */
export async function findStartMs(
  { context, read }: Pick<ServerSourceDeps, "context" | "read">,
  within: TimeRange,
): Promise<number> {
  const someTimestampIn = async (range: TimeRange): Promise<number | undefined> => {
    try {
      for await (const { timestampsMs, histograms } of read(range, { isProbe: true }))
        return timestampsMs[0] ?? histograms?.[0]?.timestampMs;
      return undefined;
    } catch (error) {
      if (error instanceof SourceError && error.mayBeTooLarge) return range.endMs;
      throw error;
    }
  };
  let startMs = Math.max(earliestMs, within.startMs);
  for (let foundMs = within.endMs; foundMs - startMs > 60 * minuteMs; ) {
    const range = { startMs, endMs: Math.floor((startMs + foundMs) / 2) };
    const timestampMs = await withRetries(context, () => someTimestampIn(range), isTemporary);
    if (timestampMs === undefined) startMs = range.endMs + 1;
    else foundMs = timestampMs;
  }
  return startMs;
}

function isTemporary(error: unknown): boolean {
  return error instanceof SourceError && error.isTemporary;
}

/** Extrapolates the totals of a whole range from those of a fraction of it. */
function extrapolated(part: Totals, fraction: number): Totals {
  const scaled = (samples: number): number =>
    fraction === 1 ? samples : Number((samples / fraction).toPrecision(2));
  const rejected = new Map(
    Array.from(part.rejected, ([reason, one]) => [reason, { ...one, samples: scaled(one.samples) }]),
  );
  return { ...part, read: scaled(part.read), duplicate: scaled(part.duplicate), rejected };
}
