import type { BrokerCondition } from "../decision/broker-condition.ts";
import {
  type HeardReport,
  type KeptRhythm,
  ReportDeadlines,
  type Reporting,
  type SilenceOptions,
} from "../silence/report-deadlines.ts";
import { agedIntervals, type KnownRhythm } from "../silence/report-rhythm.ts";
import { type SenderState, SenderWaits } from "../silence/sender-waits.ts";
import type { HostProfile, HostSender } from "./host.ts";
import type { HostMonitorDeps } from "./host-monitor-options.ts";
import { changedProfile, mayEnd, splitRecordLabels, withAge } from "./host-profile.ts";
import type { HostRecord } from "./host-record.ts";
import type { HostRegistry } from "./host-registry.ts";
import type { HostWriter } from "./host-writer.ts";
import type { MonitorClock } from "./monitor-clock.ts";
import { failedCheckReason, reportReasons } from "./verdict.ts";

/** How long a host that was unregistered may take to stop, in milliseconds. */
const stoppingMs = 3_600_000;
/** A rhythm is replicated again when its timeout has changed by this factor, so that jitter causes no writes. */
const rhythmFactor = 1.4;
/** The hosts that this broker has gained have reported within this many milliseconds after a change of the ring, plus two intervals. */
const gainedMs = 120_000;

export interface ReportTrackerDeps
  extends Pick<HostMonitorDeps, "formerRhythm" | "senderProgress" | "isUnscraped"> {
  readonly clock: MonitorClock;
  readonly registry: HostRegistry;
  readonly condition: BrokerCondition;
  readonly writer: Pick<HostWriter, "touched">;
  /** Called when a host must be evaluated again. */
  readonly updated: (key: string) => void;
  /** Called when a sender that is not expected to come back has stopped reporting. */
  readonly ended: (key: string) => void;
}

/** Feeds the reports of watched hosts to {@link ReportDeadlines}, and writes what it finds to the registry. */
export class ReportTracker {
  /** The interval at which the caller must call {@link scan}, in milliseconds. */
  readonly scanMs: number;
  readonly #deps: ReportTrackerDeps;
  readonly #deadlines: ReportDeadlines;
  readonly #senders: SenderWaits | undefined;
  #shortLivedMs: number;
  #hasSenderNews = false;
  /** When this broker started, or its share of the hosts last changed. */
  #resharedMs: number;

  constructor(deps: ReportTrackerDeps, options: SilenceOptions) {
    const { clock, registry, condition, senderProgress } = deps;
    this.#deps = deps;
    this.scanMs = options.scanMs;
    this.#shortLivedMs = options.shortLivedMs;
    this.#resharedMs = clock.monotonicNow();
    this.#deadlines = new ReportDeadlines(clock.monotonicNow(), options, {
      mayEnd: (key, lastMs) => this.#mayEnd(key, lastMs),
      isDown: (key) => registry.host(key)?.state === "down",
      mayHaveMissed: (sinceMs) => condition.mayHaveMissed(sinceMs),
      isQueued: (key) => this.senderStateOf(key) === "lagging",
      isSpared: (key, silentMs) => this.#isSpared(key, silentMs),
    });
    this.#senders =
      senderProgress &&
      new SenderWaits({
        now: () => clock.monotonicNow(),
        progressOf: senderProgress,
        isUnscraped: deps.isUnscraped ?? (() => false),
        host: (key) => registry.host(key),
        rhythm: (key) => this.#deadlines.rhythm(key),
        changed: (key, sender) => this.#setSender(key, sender),
      });
  }

  /** Returns what its sender's progress says about a host whose report is late; undefined if the host reports directly. */
  senderStateOf(key: string): SenderState | undefined {
    const lastMs = this.#deadlines.rhythm(key)?.lastMs;
    return lastMs === undefined || this.#mayEnd(key, lastMs) === true
      ? undefined
      : this.#senders?.stateOf(key);
  }

  has(key: string): boolean {
    return this.#deadlines.has(key);
  }

  /** See {@link SilenceOptions.shortLivedMs}. */
  get shortLivedMs(): number {
    return this.#shortLivedMs;
  }

  setShortLivedMs(shortLivedMs: number): void {
    this.#shortLivedMs = shortLivedMs;
    this.#deadlines.setShortLivedMs(shortLivedMs);
  }

  /**
   * Records a report, whose time is that of the wall clock.
   *
   * @param isUrgent - whether the registry needs the time of this report even if the host reports regularly
   */
  heard(key: string, report: HeardReport, isUrgent: boolean): void {
    const { clock, condition } = this.#deps;
    const atMs = clock.toMonotonic(report.atMs);
    condition.heard(key, atMs);
    const { delayMs, known, isLast } = report;
    if (known !== undefined && atMs < this.#resharedMs + gainedMs + 2 * known.intervalMs)
      this.#takeKnownAge(key, report.atMs, known);
    if (!this.#deadlines.heard(key, { atMs, delayMs, known, isLast }) && !isUrgent) return;
    this.#publish(key);
    this.saveRhythm(key);
  }

  /** Records that this broker's share of the hosts has changed. */
  reshared(): void {
    this.#resharedMs = this.#deps.clock.monotonicNow();
  }

  /** The previous owner may not have written a new host's record, but the brokers that receive its reports know its age. */
  #takeKnownAge(key: string, atMs: number, { intervalMs, ageMs }: KnownRhythm): void {
    if (ageMs > (agedIntervals + 0.5) * intervalMs)
      this.#takeAge(key, { kind: "sender", firstReportMs: Math.round(atMs - ageMs) });
  }

  /** Keeps the age in a record that arrives only after this broker has heard the host, as after a restart. */
  takeRecordedAge(key: string, recordOf: (key: string) => HostRecord | undefined): void {
    if (this.#deps.registry.host(key)?.profile?.kind !== "sender") return;
    const record = recordOf(key);
    const profile = record && splitRecordLabels(record.labels).profile;
    if (profile !== undefined) this.#takeAge(key, profile);
  }

  #takeAge(key: string, found: Pick<HostProfile, "kind" | "firstReportMs">): void {
    const { registry, writer } = this.#deps;
    const before = registry.host(key)?.profile;
    const profile = before && withAge(before, found);
    if (profile === undefined || profile === before) return;
    registry.setProfile(key, profile);
    writer.touched(key);
  }

  /** Copies a host's rhythm to its replicated profile, if it has changed much. */
  saveRhythm(key: string): void {
    const { registry, writer } = this.#deps;
    const before = registry.host(key)?.profile;
    const profile = before && this.withRhythm(key, before);
    if (profile === undefined || profile === before) return;
    registry.setProfile(key, profile);
    writer.touched(key);
  }

  /** Returns a profile with the host's learned rhythm; the same object unless that has changed much. */
  withRhythm(key: string, profile: HostProfile): HostProfile {
    const learned = this.#deadlines.rhythm(key);
    if (learned === undefined) return profile;
    const ratio = (profile.rhythm?.silentAfterMs ?? 0) / learned.silentAfterMs;
    if (ratio < rhythmFactor && ratio > 1 / rhythmFactor) return profile;
    return changedProfile(profile, (draft) => {
      draft.rhythm = {
        intervalMs: Math.ceil(learned.intervalMs),
        silentAfterMs: Math.ceil(learned.silentAfterMs),
      };
    });
  }

  /** Expects an unregistered host to stop. It may go on reporting for a while, until it is shut down. */
  expectStop(key: string): void {
    this.#deadlines.heard(key, { atMs: this.#deps.clock.monotonicNow(), delayMs: -stoppingMs, isLast: true });
  }

  /** Expects reports of a host that this broker takes over, if it reported before. */
  takeOver(key: string, record: HostRecord | undefined): void {
    const { clock, registry, condition, formerRhythm } = this.#deps;
    const saved = formerRhythm?.(key);
    const host = registry.host(key);
    if (record === undefined || host === undefined) return;
    const is = reportingOf(record);
    const shared = host.sources.has("report") ? host.profile?.rhythm : undefined;
    // The record has no time of the last report, but a host that was not late has reported about an interval ago.
    const former =
      saved ??
      (shared && { ...shared, awayMs: 0, lastMs: is === "regular" ? clock.now() - shared.intervalMs : 0 });
    if (former === undefined && !isByReports(record)) return;
    const lastMs = clock.toMonotonic(Math.max(record.sinceMs, former?.lastMs ?? 0));
    const isLastKnown = saved !== undefined && !condition.hasPeers;
    const ownerLostMs = condition.peerLostMs;
    this.#deadlines.expect(key, { lastMs, is, former, isLastKnown, ownerLostMs }, clock.monotonicNow());
    this.#publish(key);
  }

  /** Finds the hosts that are late, are silent or have ended. @returns whether any must be evaluated now */
  scan(): boolean {
    const { changed, ended, lapsed = [] } = this.#deadlines.scan(this.#deps.clock.monotonicNow());
    for (const key of lapsed) this.#lapse(key);
    for (const key of ended) {
      this.#deps.ended(key);
      this.#publish(key);
    }
    for (const key of changed) this.#publish(key);
    void this.#senders?.poll();
    const hasNews = this.#hasSenderNews;
    this.#hasSenderNews = false;
    return changed.length > 0 || hasNews;
  }

  /** The rhythms of all hosts, with times of the wall clock. */
  *rhythms(): Generator<readonly [key: string, rhythm: KeptRhythm]> {
    const offsetMs = this.#deps.clock.toWall(0);
    for (const [key, { intervalMs, silentAfterMs, lastMs }] of this.#deadlines.rhythms())
      yield [key, { intervalMs, silentAfterMs, lastMs: lastMs + offsetMs }];
  }

  forget(key: string): void {
    this.#deadlines.forget(key);
    this.#senders?.forget(key);
  }

  #mayEnd(key: string, lastMs: number): boolean | undefined {
    const host = this.#deps.registry.host(key);
    return host && mayEnd(host, this.#deps.clock.toWall(lastMs), this.#shortLivedMs);
  }

  /** A host that ends starts its way to a machine again, so one that this broker may just have missed does not end yet. */
  #isSpared(key: string, silentMs: number): boolean {
    const { registry, condition } = this.#deps;
    const rhythm = registry.host(key)?.profile?.kind === "sender" ? this.#deadlines.rhythm(key) : undefined;
    return (
      rhythm !== undefined &&
      condition.explains(silentMs, rhythm.intervalMs) &&
      this.#mayEnd(key, rhythm.lastMs) === true
    );
  }

  #setSender(key: string, sender: HostSender | undefined): void {
    const { registry, writer, updated } = this.#deps;
    const profile = registry.host(key)?.profile;
    if (profile === undefined) return;
    registry.setProfile(
      key,
      changedProfile(profile, (draft) => {
        draft.sender = sender;
      }),
    );
    writer.touched(key);
    updated(key);
    this.#hasSenderNews = true;
  }

  /** Handles a host that stopped before its interval was known. An instance is ended, and a sender's age is reset. */
  #lapse(key: string): void {
    const { registry, writer, ended } = this.#deps;
    const profile = registry.host(key)?.profile;
    if (profile?.kind === "instance") ended(key);
    if (profile?.kind !== "sender") return;
    registry.setProfile(
      key,
      changedProfile(profile, (draft) => {
        draft.firstReportMs = undefined;
      }),
    );
    writer.touched(key);
  }

  #publish(key: string): void {
    const { clock, registry, updated } = this.#deps;
    const reporting = this.#deadlines.reporting(key);
    registry.report(key, reporting && { ...reporting, lastMs: clock.toWall(reporting.lastMs) });
    updated(key);
    // The sender's progress shows whether old reports are the fault of the sender, and when a late sender is back.
    const isSenderLate = registry.host(key)?.profile?.sender?.isLate === true;
    if (reporting?.behindMs !== undefined || isSenderLate) this.senderStateOf(key);
  }
}

/** The reporting state with which a host is taken over. It does not improve until a report arrives. */
function reportingOf({ state, reason }: HostRecord): Reporting["is"] {
  if (reason.startsWith(failedCheckReason)) return "regular";
  if (state === "down") return "silent";
  return state === "suspect" || reason === reportReasons.missing || reason === reportReasons.behind
    ? "late"
    : "regular";
}

/** Whether the reports of a host decided its state. */
function isByReports({ reason }: HostRecord): boolean {
  const { regular, late, silent, behind } = reportReasons;
  return reason === regular || reason === late || reason === silent || reason === behind;
}
