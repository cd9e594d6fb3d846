import { BrokerCondition } from "../decision/broker-condition.ts";
import { decideDown, type Failure } from "../decision/down-decision.ts";
import {
  defaultSilenceDetectorOptions,
  type FormerRhythm,
  type HeardReport,
  type KeptRhythm,
  type MayEnd,
  ReportDeadlines,
  type Reporting,
  type SilenceDetectorOptions,
  type SilenceScan,
} from "../silence/report-deadlines.ts";

/** A suspected cut-off: nearly all hosts are silent, so this broker may have lost its network. */
export interface CutOff {
  /** When the last host reported. */
  readonly sinceMs: number;
  /** The number of hosts that are overdue. */
  readonly failing: number;
  /** The total number of hosts that were reporting until then. */
  readonly of: number;
}

const noPeers = { all: 0, reachable: 0 };

/**
 * Finds hosts that have stopped reporting, each by its own interval. It does no I/O, and the caller supplies monotonic times. While
 * the caller's own network or a stall may be the cause, such a host stays late, for at most `doubtTimeoutMs`.
 *
 * @deprecated Use `HostMonitor`, which applies the same rule to reports, heartbeats and checks together.
 */
export class SilenceDetector {
  readonly #deadlines: ReportDeadlines;
  readonly #condition: BrokerCondition;
  /** The hosts that are shown as late, each with the time at which that began. */
  readonly #late = new Map<string, number>();
  readonly #silent = new Set<string>();
  readonly #localHosts: readonly string[];
  #cutOff: CutOff | undefined;

  constructor(
    nowMs: number,
    options: Partial<SilenceDetectorOptions> = {},
    mayEnd: MayEnd = () => undefined,
  ) {
    const all = { ...defaultSilenceDetectorOptions, ...options };
    this.#localHosts = all.localHosts;
    this.#condition = new BrokerCondition(nowMs, all.scanMs, all);
    this.#deadlines = new ReportDeadlines(nowMs, all, {
      mayEnd,
      isDown: (key) => this.#silent.has(key),
      mayHaveMissed: (sinceMs) => this.#condition.mayHaveMissed(sinceMs),
    });
  }

  /** Changes {@link SilenceDetectorOptions.shortLivedMs} for hosts that stop from now on. */
  setShortLivedMs(shortLivedMs: number): void {
    this.#deadlines.setShortLivedMs(shortLivedMs);
  }

  /** The number of tracked hosts. */
  get size(): number {
    return this.#deadlines.size;
  }

  /** Set while nearly all hosts have stopped reporting, and are not marked as silent yet. */
  get cutOff(): CutOff | undefined {
    return this.#cutOff;
  }

  /** Returns a host's reporting state; undefined if it has not reported often enough for its interval to be known. */
  reporting(key: string): Reporting | undefined {
    const reporting = this.#deadlines.reporting(key);
    return reporting !== undefined && this.#late.has(key) ? { ...reporting, is: "late" } : reporting;
  }

  /** The rhythms that are known, by key. */
  rhythms(): Generator<readonly [key: string, rhythm: KeptRhythm]> {
    return this.#deadlines.rhythms();
  }

  /** Counts a report. O(1). @returns whether the host was late, silent or not known until now */
  heard(key: string, report: HeardReport): boolean {
    this.#condition.heard(key, report.atMs);
    const hasChanged = this.#deadlines.heard(key, report);
    if (hasChanged) this.#clear(key);
    return hasChanged;
  }

  /** Starts tracking a host that was reporting before. Without its `former` pattern, it may be silent for 15 minutes. */
  expect(key: string, lastMs: number, isSilent: boolean, former?: FormerRhythm): void {
    this.#deadlines.expect(key, { lastMs, is: isSilent ? "silent" : "regular", former });
    if (this.reporting(key)?.is === "silent") this.#silent.add(key);
  }

  forget(key: string): void {
    this.#deadlines.forget(key);
    this.#clear(key);
  }

  /**
   * Finds the hosts that are late or silent now.
   *
   * @param canHear - whether this broker learns of all reports that other brokers receive
   * @param isForced - whether to mark hosts as silent regardless of any doubt
   */
  scan(nowMs: number, canHear = true, isForced = false): SilenceScan {
    this.#condition.observe(nowMs, canHear, noPeers);
    const found = this.#deadlines.scan(nowMs);
    for (const key of [...found.ended, ...(found.lapsed ?? [])]) this.#clear(key);
    const changed = new Set(found.changed.filter((key) => !this.#late.has(key)));
    for (const key of changed) this.#late.set(key, nowMs);

    const failures = new Map<string, Failure>();
    for (const [key, sinceMs] of this.#late) {
      const { is, intervalMs = 0 } = this.#deadlines.reporting(key) ?? {};
      if (is === "silent") failures.set(key, { kind: "silent", sinceMs, intervalMs, isLocal: false });
    }
    const local = this.#localHosts.filter((key) => this.reporting(key)?.is === "regular").length;
    const standing = this.size - this.#silent.size - local;
    const overdue = this.#late.size;
    const view = this.#condition.assess({ standing, overdue, failures: failures.values() }, isForced);
    for (const [key, failure] of failures) {
      if (decideDown(failure, "unknown", view) !== "down") continue;
      this.#late.delete(key);
      this.#silent.add(key);
      changed.add(key);
    }
    const sinceMs = this.#condition.unheardSinceMs;
    this.#cutOff = sinceMs === undefined ? undefined : { sinceMs, failing: overdue, of: standing };
    return { ...found, changed: [...changed] };
  }

  #clear(key: string): void {
    this.#late.delete(key);
    this.#silent.delete(key);
  }
}
