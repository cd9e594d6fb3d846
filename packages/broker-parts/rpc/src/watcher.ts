import { setImmediate as nextTurn } from "node:timers/promises";
import { create } from "@bufbuild/protobuf";
import { type Report, ReportSchema } from "@mon/proto";
import { type CompiledMatchers, decodeSamples, type Fragment, type Sample } from "@mon/store";
import { sampleMessage } from "./sample-message.ts";

/** Reports that wait to be looked at, and as many that wait to be taken; beyond it the watcher misses reports. */
const waitingMax = 1_000;
/** Bytes of those that wait to be looked at. */
const unseenBytesMax = 4 * 1024 * 1024;
/** Reports a message, and samples in them: it is encoded at once, in a few milliseconds. One report may have more. */
const messageMax = { reports: 100, samples: 1_000 } as const;

/** After so much work others run, some milliseconds, where looking at a number in a list is 1. */
const workPerTurn = 65_536;
/** What decoding a sample is, and making a message of it. */
const workPerSample = 64;

/** What a watcher sees next. */
export interface Sighting {
  readonly reports: Report[];
  readonly missed: number;
}

/** A report that was stored, as watchers share it. */
export class ShownReport {
  readonly hostId: string;
  readonly timestampMs: number;
  readonly bytes: Uint8Array;
  #samples: readonly Sample[] | undefined;

  /** Copies the fragment, whose memory is used again. */
  constructor({ hostId, timestampMs, bytes }: Fragment) {
    this.hostId = hostId;
    this.timestampMs = timestampMs;
    this.bytes = new Uint8Array(bytes);
  }

  /** Decoded when they are first asked for. */
  get samples(): readonly Sample[] {
    this.#samples ??= decodeSamples(this.bytes);
    return this.#samples;
  }
}

/** One watch call. It looks at reports in turns, so that its matchers do not delay the writers of reports. */
export class Watcher {
  readonly #hostIds: ReadonlySet<string> | undefined;
  readonly #matchers: CompiledMatchers;
  #unseen: ShownReport[] = [];
  #unseenBytes = 0;
  #isLooking = false;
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

  /** Takes a report to look at, or misses it when too many wait. */
  add(report: ShownReport): void {
    const bytes = this.#unseenBytes + report.bytes.length;
    if (this.#unseen.length >= waitingMax || bytes > unseenBytesMax) {
      this.#missed++;
      return;
    }
    this.#unseen.push(report);
    this.#unseenBytes = bytes;
    if (this.#isLooking) return;
    this.#isLooking = true;
    this.#look().then(
      () => {
        this.#isLooking = false;
      },
      // It goes on looking for ever, and sees nothing more.
      (error: unknown) => {
        this.#failure = error;
        this.#wake?.();
      },
    );
  }

  async #look(): Promise<void> {
    while (this.#unseen.length > 0 && !this.#isEnded) {
      await nextTurn();
      let work = 0;
      let looked = 0;
      while (looked < this.#unseen.length && work < workPerTurn)
        work += this.#lookAt(this.#unseen[looked++]!);
      for (const { bytes } of this.#unseen.splice(0, looked)) this.#unseenBytes -= bytes.length;
    }
  }

  /** @returns what it cost */
  #lookAt(report: ShownReport): number {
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

  /** What it sees next; waits until there is something, or {@link end}. @throws {StoreError} STORE_MATCHER_INVALID */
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
