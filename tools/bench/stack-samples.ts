import { Session } from "node:inspector";
import { constants, type PerformanceEntry, PerformanceObserver } from "node:perf_hooks";
import process from "node:process";
import { type CpuProfile, selfTimes } from "./cpu-profile.ts";
import { type Collection, collectionsIn, type LongTurn, type TurnCause } from "./long-turn.ts";

/** Sampling every millisecond costs the thread about 1% of its time. */
const intervalUs = 1_000;
/** The number of functions that are reported for each turn. */
const functionsMax = 5;
/** Garbage collections shorter than this are ignored, in milliseconds. */
const collectionMsMin = 1;

const kinds: ReadonlyMap<number, string> = new Map([
  [constants.NODE_PERFORMANCE_GC_MINOR, "young generation"],
  [constants.NODE_PERFORMANCE_GC_MAJOR, "full collection"],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, "incremental marking"],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, "weak callbacks"],
]);

/** Samples this thread's stack and records its garbage collections, until `end` attributes them to turns. */
export class StackSamples {
  readonly #session = new Session();
  readonly #collections: Collection[] = [];
  readonly #observer = new PerformanceObserver((list) => this.#take(list.getEntries()));

  constructor() {
    this.#session.connect();
    this.#session.post("Profiler.enable");
    this.#session.post("Profiler.setSamplingInterval", { interval: intervalUs });
    this.#session.post("Profiler.start");
    this.#observer.observe({ entryTypes: ["gc"] });
  }

  #take(entries: readonly PerformanceEntry[]): void {
    for (const entry of entries) {
      const { startTime: startMs, duration: durationMs } = entry;
      if (durationMs < collectionMsMin || !isOfCollector(entry)) continue;
      const { kind } = entry.detail;
      this.#collections.push({ kind: kinds.get(kind) ?? `collection of kind ${kind}`, startMs, durationMs });
    }
  }

  /** Ends sampling. @returns a cause for each turn, in order */
  end(turns: readonly LongTurn[]): TurnCause[] {
    this.#take(this.#observer.takeRecords());
    this.#observer.disconnect();
    let profile: CpuProfile | undefined;
    // An inspector session on the same thread calls back synchronously.
    this.#session.post("Profiler.stop", (error, answer) => {
      if (error === null) profile = answer.profile as CpuProfile;
    });
    this.#session.disconnect();
    if (profile === undefined) throw new Error("the profile is missing");
    const sampled = profile;
    // The profile's times are on the machine's monotonic clock, so the turns' times are converted.
    const originUs = Number(process.hrtime.bigint()) / 1_000 - performance.now() * 1_000;
    const toUs = (ms: number): number => originUs + ms * 1_000;
    return turns.map((turn) => ({
      collections: collectionsIn(turn, this.#collections),
      functions: selfTimes(sampled, toUs(turn.startMs), toUs(turn.endMs)).slice(0, functionsMax),
    }));
  }
}

/** Narrows the entry's type, because Node's declarations omit `detail`. */
function isOfCollector(
  entry: PerformanceEntry,
): entry is PerformanceEntry & { readonly detail: { readonly kind: number } } {
  return entry.entryType === "gc" && "detail" in entry;
}
