import {
  defaultSilenceDetectorOptions,
  type HeardReport,
  type KeptRhythm,
  SilenceDetector,
  type SilenceDetectorOptions,
} from "../silence/silence-detector.ts";
import type { HostMonitorDeps } from "./host-monitor-options.ts";
import { mayEnd } from "./host-profile.ts";
import type { HostRecord } from "./host-record.ts";
import type { HostRegistry } from "./host-registry.ts";
import type { HostWriter } from "./host-writer.ts";
import type { MonitorClock } from "./monitor-clock.ts";
import { reportReasons } from "./verdict.ts";

/** How long a host that was unregistered may take to stop, in milliseconds. */
const stoppingMs = 3_600_000;

export interface ReportTrackerDeps extends Pick<HostMonitorDeps, "canHear" | "formerRhythm"> {
  readonly clock: MonitorClock;
  readonly registry: HostRegistry;
  readonly writer: Pick<HostWriter, "touched">;
  /** Called when a host must be evaluated again. */
  readonly updated: (key: string) => void;
  /** Called when a sender that is not expected to come back has stopped reporting. */
  readonly ended: (key: string) => void;
}

/** Feeds the reports of watched hosts to a {@link SilenceDetector}, and writes what it finds to the registry. */
export class ReportTracker {
  /** The interval at which the caller must call {@link scan}, in milliseconds. */
  readonly scanMs: number;
  readonly #deps: ReportTrackerDeps;
  readonly #silence: SilenceDetector;
  #shortLivedMs: number;

  constructor(deps: ReportTrackerDeps, options: Partial<SilenceDetectorOptions> = {}) {
    const { clock, registry } = deps;
    this.#deps = deps;
    this.scanMs = options.scanMs ?? defaultSilenceDetectorOptions.scanMs;
    this.#shortLivedMs = options.shortLivedMs ?? defaultSilenceDetectorOptions.shortLivedMs;
    this.#silence = new SilenceDetector(clock.monotonicNow(), options, (key, lastMs) => {
      const host = registry.host(key);
      return host && mayEnd(host, clock.toWall(lastMs), this.#shortLivedMs);
    });
  }

  /** See {@link SilenceDetectorOptions.shortLivedMs}. */
  get shortLivedMs(): number {
    return this.#shortLivedMs;
  }

  setShortLivedMs(shortLivedMs: number): void {
    this.#shortLivedMs = shortLivedMs;
    this.#silence.setShortLivedMs(shortLivedMs);
  }

  /** Set while nearly all hosts are silent. Its time is monotonic. */
  get cutOff(): SilenceDetector["cutOff"] {
    return this.#silence.cutOff;
  }

  /** Records a report, whose time is that of the wall clock. */
  heard(key: string, report: HeardReport): void {
    const atMs = this.#deps.clock.toMonotonic(report.atMs);
    if (this.#silence.heard(key, { ...report, atMs })) this.#publish(key);
  }

  /** Expects an unregistered host to stop. It may go on reporting for a while, until it is shut down. */
  expectStop(key: string): void {
    this.#silence.heard(key, { atMs: this.#deps.clock.monotonicNow(), delayMs: -stoppingMs, isLast: true });
  }

  /** Expects reports of a host that this broker takes over, if it reported before. */
  takeOver(key: string, record: HostRecord | undefined): void {
    const { clock, formerRhythm } = this.#deps;
    const former = formerRhythm?.(key);
    if (record === undefined || (former === undefined && !isByReports(record))) return;
    const lastMs = clock.toMonotonic(Math.max(record.sinceMs, former?.lastMs ?? 0));
    const isSilent = record.state === "down" && isByReports(record);
    this.#silence.expect(key, lastMs, isSilent, former);
    this.#publish(key);
  }

  /** Finds the hosts that are late, are silent or have ended. @returns those whose state may have changed */
  scan(isForced: boolean): readonly string[] {
    const { clock, canHear } = this.#deps;
    const {
      changed,
      ended,
      lapsed = [],
    } = this.#silence.scan(clock.monotonicNow(), canHear?.() ?? true, isForced);
    for (const key of lapsed) this.#lapse(key);
    for (const key of ended) {
      this.#deps.ended(key);
      this.#publish(key);
    }
    for (const key of changed) this.#publish(key);
    return changed;
  }

  /** The rhythms of all hosts, with times of the wall clock. */
  *rhythms(): Generator<readonly [key: string, rhythm: KeptRhythm]> {
    for (const [key, rhythm] of this.#silence.rhythms())
      yield [key, { ...rhythm, lastMs: this.#deps.clock.toWall(rhythm.lastMs) }];
  }

  forget(key: string): void {
    this.#silence.forget(key);
  }

  /** Handles a host that stopped before its interval was known. An instance is ended, and a sender's age is reset. */
  #lapse(key: string): void {
    const { registry, writer, ended } = this.#deps;
    const profile = registry.host(key)?.profile;
    if (profile?.kind === "instance") ended(key);
    if (profile?.kind !== "sender") return;
    registry.setProfile(key, { ...profile, firstReportMs: undefined });
    writer.touched(key);
  }

  #publish(key: string): void {
    const { clock, registry, updated } = this.#deps;
    const reporting = this.#silence.reporting(key);
    registry.report(key, reporting && { ...reporting, lastMs: clock.toWall(reporting.lastMs) });
    updated(key);
  }
}

/** Whether the reports of a host decided its state. */
function isByReports({ reason }: HostRecord): boolean {
  return reason === reportReasons.regular || reason === reportReasons.late || reason === reportReasons.silent;
}
