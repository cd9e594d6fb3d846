import { setImmediate as nextTurn } from "node:timers/promises";
import { create } from "@bufbuild/protobuf";
import { type Report, ReportSchema } from "@mon/proto";
import { type CompiledMatchers, decodeSamples, type Fragment, type Sample } from "@mon/store";
import { isHistogramPart } from "@mon/store/internal";
import { sampleMessage } from "./sample-message.ts";

/** Maximum reports in each of a watcher's two queues, before and after matching. Further reports are dropped. */
const waitingMax = 1_000;
/** Maximum bytes of the reports that wait to be matched. */
const unseenBytesMax = 4 * 1024 * 1024;
/** Maximum reports and samples in one message, so that encoding takes a few milliseconds. A single report may exceed the samples. */
const messageMax = { reports: 100, samples: 1_000 } as const;

/** The work after which a watcher yields to the event loop: a few milliseconds. The unit is that of `CompiledMatchers.lastCost`. */
const workPerTurn = 65_536;
/** The work of decoding one sample and converting it to a message. */
const workPerSample = 64;

/** The next reports for a watcher, and the number that it has missed. */
export interface Sighting {
  readonly reports: Report[];
  readonly missed: number;
}

/** A stored report, shared by all watchers. */
export class ShownReport {
  readonly hostId: string;
  readonly timestampMs: number;
  readonly bytes: Uint8Array;
  #samples: readonly Sample[] | undefined;

  /** Copies the fragment's bytes, because their buffer will be reused. */
  constructor({ hostId, timestampMs, bytes }: Fragment) {
    this.hostId = hostId;
    this.timestampMs = timestampMs;
    this.bytes = new Uint8Array(bytes);
  }

  /** The float samples, which are decoded when they are first asked for. */
  get samples(): readonly Sample[] {
    this.#samples ??= decodeSamples(this.bytes).filter((sample) => !isHistogramPart(sample));
    return this.#samples;
  }
}

/** One watch call. It matches reports in later turns of the event loop, so that its matchers do not delay writes. */
export class Watcher {
  readonly #hostIds: ReadonlySet<string> | undefined;
  readonly #matchers: CompiledMatchers;
  #unseen: ShownReport[] = [];
  #unseenBytes = 0;
  #isMatching = false;
  readonly #reports: Report[] = [];
  #missed = 0;
  #failure: unknown;
  #isEnded = false;
  #wake: (() => void) | undefined;

  constructor(hostIds: readonly string[] | undefined, matchers: CompiledMatchers) {
    this.#hostIds = hostIds && new Set(hostIds);
    this.#matchers = matchers;
  }

  /** A quick check that rules out most hosts that it does not watch. */
  mayWant(hostId: string): boolean {
    if (this.#hostIds?.has(hostId) === false) return false;
    return this.#matchers.onHost.every((condition) => condition.size > 0 || condition.test(hostId));
  }

  /** Queues a report for matching, or counts it as missed if the queue is full. */
  add(report: ShownReport): void {
    const bytes = this.#unseenBytes + report.bytes.length;
    if (this.#unseen.length >= waitingMax || bytes > unseenBytesMax) {
      this.#missed++;
      return;
    }
    this.#unseen.push(report);
    this.#unseenBytes = bytes;
    if (this.#isMatching) return;
    this.#isMatching = true;
    this.#matchQueued().then(
      () => {
        this.#isMatching = false;
      },
      // `#isMatching` stays true after a failure, so that no further report is matched.
      (error: unknown) => {
        this.#failure = error;
        this.#wake?.();
      },
    );
  }

  async #matchQueued(): Promise<void> {
    while (this.#unseen.length > 0 && !this.#isEnded) {
      await nextTurn();
      let work = 0;
      let matched = 0;
      while (matched < this.#unseen.length && work < workPerTurn)
        work += this.#match(this.#unseen[matched++]!);
      for (const { bytes } of this.#unseen.splice(0, matched)) this.#unseenBytes -= bytes.length;
    }
  }

  /** Matches one report, and queues its matching samples. @returns the work that this took */
  #match(report: ShownReport): number {
    const { hostId, timestampMs } = report;
    const matchers = this.#matchers;
    if (!matchers.matchesHost(hostId)) return matchers.lastCost;
    if (this.#reports.length >= waitingMax) {
      this.#missed++;
      return matchers.lastCost;
    }
    let work = matchers.lastCost + workPerSample * report.samples.length;
    const samples = report.samples.filter((sample) => {
      const matches = matchers.matchesSeries(sample);
      work += matchers.lastCost;
      return matches;
    });
    if (samples.length > 0) {
      const message = { hostId, timestampMs: BigInt(timestampMs), samples: samples.map(sampleMessage) };
      this.#reports.push(create(ReportSchema, message));
      this.#wake?.();
    }
    return work;
  }

  /** Waits for the next reports, and returns undefined after {@link end}. @throws {StoreError} STORE_MATCHER_INVALID */
  async next(): Promise<Sighting | undefined> {
    while (this.#reports.length === 0 && this.#failure === undefined && !this.#isEnded) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#isEnded) return undefined;
    if (this.#reports.length === 0) throw this.#failure;
    const missed = this.#missed;
    this.#missed = 0;
    const countMax = Math.min(this.#reports.length, messageMax.reports);
    let count = 0;
    for (let samples = 0; count < countMax && samples < messageMax.samples; count++)
      samples += this.#reports[count]!.samples.length;
    return { reports: this.#reports.splice(0, count), missed };
  }

  end(): void {
    this.#isEnded = true;
    this.#wake?.();
  }
}
