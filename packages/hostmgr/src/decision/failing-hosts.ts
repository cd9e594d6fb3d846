import { SequentialMap } from "@mon/base/internal";
import type { CheckSpec } from "../checks/check-spec.ts";
import type { CheckState } from "../checks/check-state.ts";
import type { SecondOpinions } from "../checks/second-opinion.ts";
import { type Host, isHealth } from "../registry/host.ts";
import type { HostRegistry } from "../registry/host-registry.ts";
import type { MonitorClock } from "../registry/monitor-clock.ts";
import { failedCheckReason, reportReasons, verdictOn } from "../registry/verdict.ts";
import { isForwarded, type SenderState } from "../silence/sender-waits.ts";
import type { BrokerCondition, Census } from "./broker-condition.ts";
import { type DoubtReason, decideDown, type Failure, type PeerOpinion } from "./down-decision.ts";

/** A mass failure whose hosts are still suspect, because the broker doubts that they are down. */
export interface GuardAlarm {
  readonly sinceMs: number;
  /** The hosts that are late or failing now. */
  readonly failing: number;
  /** The watched hosts that are not down. */
  readonly of: number;
}

/** Why a broker keeps failing hosts suspect. */
export interface Doubt {
  readonly sinceMs: number;
  readonly reason: string;
  /** Whether the broker may have lost its network. Then its checks are of no use to other brokers either. */
  readonly isCutOff: boolean;
}

export interface FailingHostsDeps {
  readonly clock: MonitorClock;
  readonly registry: HostRegistry;
  readonly condition: BrokerCondition;
  readonly checksOf: (host: Host) => readonly CheckSpec[];
  readonly opinions: SecondOpinions | undefined;
  readonly isUnscraped?: ((key: string, overdueMs: number, intervalMs: number) => boolean) | undefined;
  readonly senderStateOf: (key: string) => SenderState | undefined;
  readonly mayRetire?: ((host: Host) => boolean) | undefined;
}

interface HostFailure extends Failure {
  /** Whether another broker's checks can show that only the route from this broker is broken. */
  readonly needsOpinion: boolean;
}

/** For this long, an exempt host is inspected at each decision, so that its exemption ends on time. Later the sweeps suffice. */
const closelyWatchedMs = 60_000;

/** A decision leaves further hosts to the next one, so that a mass failure does not block the event loop. */
const downMax = 10_000;

/** The doubts that concern this broker, and not a sender. */
type BrokerDoubt = Exclude<DoubtReason, "sender">;

const doubtTexts: Readonly<Record<BrokerDoubt, string>> = {
  unverified: "a failed check has to run again",
  isolated: "this broker reaches neither other brokers nor hosts",
  unconfirmed: "other brokers have not confirmed the failure",
  interrupted: "this broker may have missed reports",
  "cut off": "this broker may be cut off from its hosts",
};

/** Tracks the hosts that are failing but not down yet, and applies {@link decideDown} to them. Its times are monotonic. */
export class FailingHosts {
  readonly #deps: FailingHostsDeps;
  readonly #alarmHostsMin: number;
  readonly #failures = new SequentialMap<HostFailure>();
  readonly #census = new CensusKeys();
  /** The hosts that have recently become overdue, and whose silence is explained for now. */
  readonly #exempt = new Set<string>();
  /** The doubt about the host that has been suspect for longest. */
  #doubt: { readonly sinceMs: number; readonly reason: BrokerDoubt } | undefined;
  #hasMore = false;

  constructor(deps: FailingHostsDeps, alarmHostsMin: number) {
    this.#deps = deps;
    this.#alarmHostsMin = alarmHostsMin;
  }

  get alarm(): GuardAlarm | undefined {
    const { overdue: failing, standing } = this.#census.direct;
    if (this.#doubt === undefined || failing < this.#alarmHostsMin) return undefined;
    return { sinceMs: this.#doubt.sinceMs, failing, of: standing };
  }

  get doubt(): Doubt | undefined {
    if (this.#doubt === undefined) return undefined;
    const { sinceMs, reason } = this.#doubt;
    const isCutOff = reason === "isolated" || reason === "cut off";
    return { sinceMs, reason: doubtTexts[reason], isCutOff };
  }

  /** Whether the last decision has left hosts that are down to the next one. */
  get hasMore(): boolean {
    return this.#hasMore;
  }

  /** Whether a remote host is late or failing, and not down yet. */
  isOverdue(key: string): boolean {
    return this.#census.isOverdue(key);
  }

  /**
   * Reads the evidence about some hosts again, and decides on all failing hosts. O(keys + failing hosts).
   *
   * @param keys - must include every host whose evidence has improved since the last call
   * @param nowMs - the time of the wall clock
   * @returns the hosts that the caller must mark as down
   */
  decide(keys: Iterable<string>, nowMs: number, isForced: boolean): ReadonlySet<string> {
    for (const key of [...this.#exempt]) this.#inspect(key, nowMs);
    for (const key of keys) this.#inspect(key, nowMs);
    const { condition } = this.#deps;
    const view = condition.assess(
      this.#census.of(this.#failures, false),
      this.#census.of(this.#failures, true),
      isForced,
    );
    const down = new Set<string>();
    this.#doubt = undefined;
    this.#hasMore = false;
    this.#failures.forEach((failure, key) => {
      const decision = decideDown(failure, this.#opinionOn(key, failure), view);
      if (decision === "down" && down.size >= downMax && !isForced) this.#hasMore = true;
      else if (decision === "down") down.add(key);
      else if (decision !== "sender" && failure.sinceMs < (this.#doubt?.sinceMs ?? Number.POSITIVE_INFINITY))
        this.#doubt = { sinceMs: failure.sinceMs, reason: decision };
    });
    for (const key of down) this.forget(key);
    return down;
  }

  forget(key: string): void {
    this.#exempt.delete(key);
    this.#failures.delete(key);
    this.#census.delete(key);
  }

  #opinionOn(key: string, { needsOpinion }: HostFailure): PeerOpinion {
    const { opinions, condition } = this.#deps;
    if (!needsOpinion || opinions === undefined || !condition.hasPeers) return "unknown";
    return opinions.opinionOf(key) ?? "pending";
  }

  #inspect(key: string, nowMs: number): void {
    const { registry, condition } = this.#deps;
    const host = registry.host(key);
    const verdict = host && verdictOn(host, nowMs, true, registry.verdictOptions);
    if (
      !host ||
      !verdict ||
      !isHealth(verdict.state) ||
      (host.state === "down" && verdict.state === "down")
    ) {
      this.forget(key);
      return;
    }
    const isLate = verdict.state === "suspect" || verdict.state === "down";
    const isExempt = this.#isUnscraped(host, nowMs) || (isLate && this.#deps.mayRetire?.(host) === true);
    include(this.#exempt, key, isExempt && overdueMsOf(host, nowMs) < closelyWatchedMs);
    if (isExempt) {
      this.#failures.delete(key);
      this.#census.excuse(key);
      return;
    }
    const failure = verdict.state === "down" ? this.#failureOf(host, verdict.reason) : undefined;
    if (failure === undefined) this.#failures.delete(key);
    else this.#failures.set(key, failure);
    const isCounted = wasUp(host) && !condition.isLocal(key) && failure?.kind !== "answered";
    const isOverdue = failure !== undefined || verdict.state === "suspect" || hasUnansweredCheck(host);
    if (isCounted) this.#census.set(key, !isForwarded(host), isOverdue);
    else this.#census.delete(key);
  }

  /** Missing reports are no evidence about a host while nothing scrapes it. */
  #isUnscraped(host: Host, nowMs: number): boolean {
    const { key, reporting, checks } = host;
    if (reporting === undefined || reporting.is === "regular") return false;
    if (host.agentVersion !== undefined || host.lastHeartbeatMs !== undefined) return false;
    if ([...checks.values()].some(({ status }) => status === "critical")) return false;
    return this.#deps.isUnscraped?.(key, overdueMsOf(host, nowMs), reporting.intervalMs ?? 0) ?? false;
  }

  #failureOf(host: Host, reason: string): HostFailure {
    const { clock, registry, condition, checksOf } = this.#deps;
    const { key, state, checks, reporting } = host;
    // The replicated record has this time, so neither a restart nor a new owner extends the deadline.
    const sinceMs = state === "suspect" ? clock.toMonotonic(host.sinceMs) : clock.monotonicNow();
    const isLocal = condition.isLocal(key);
    const failure = { sinceMs, isLocal, needsOpinion: false };
    const failed = [...checks.values()].flatMap(({ status, last }) =>
      status === "critical" && last?.status === "critical" ? [last] : [],
    );
    if (failed.some(({ isAnswered }) => isAnswered)) return { ...failure, kind: "answered", intervalMs: 0 };
    if (reason !== failedCheckReason) {
      const reportMs = reason === reportReasons.silent ? reporting?.intervalMs : undefined;
      const intervalMs = reportMs ?? host.formerHeartbeatMs ?? registry.verdictOptions.heartbeatMs;
      // A check that fails is evidence from outside the sender.
      const sender = failed.length === 0 ? this.#deps.senderStateOf(key) : undefined;
      const hasSenderPassed = sender && sender === "passed";
      return { sinceMs, isLocal, needsOpinion: false, kind: "silent", intervalMs, hasSenderPassed };
    }
    const spec = checksOf(host).find(({ checkId }) => checkId === failed[0]?.checkId);
    if (spec === undefined) return { ...failure, kind: "unverified", intervalMs: 0 };
    // Other brokers report whether any check passes, which says nothing about one service of a live host.
    const needsOpinion = [...checks.values()].every(isUnanswered);
    return { ...failure, kind: "unanswered", intervalMs: spec.intervalMs, needsOpinion };
  }
}

const censusFlags = { direct: 1, overdue: 2 } as const;

/** The hosts that a census counts, and those among them that are late or failing. */
class CensusKeys {
  readonly #all = { standing: 0, overdue: 0 };
  /** Only the hosts that report directly. */
  readonly direct = { standing: 0, overdue: 0 };
  /** For each counted host, a sum of {@link censusFlags}. */
  readonly #hosts = new SequentialMap<number>();

  isOverdue(key: string): boolean {
    return this.#all.overdue > 0 && ((this.#hosts.get(key) ?? 0) & censusFlags.overdue) !== 0;
  }

  set(key: string, isDirect: boolean, isOverdue: boolean): void {
    this.#replace(key, (isDirect ? censusFlags.direct : 0) | (isOverdue ? censusFlags.overdue : 0));
  }

  /** Stops counting a host as overdue. */
  excuse(key: string): void {
    if (this.isOverdue(key)) this.#replace(key, this.#hosts.get(key)! & ~censusFlags.overdue);
  }

  delete(key: string): void {
    this.#count(this.#hosts.get(key), -1);
    this.#hosts.delete(key);
  }

  of(failures: SequentialMap<HostFailure>, isDirect: boolean): Census {
    const wanted = censusFlags.overdue | (isDirect ? censusFlags.direct : 0);
    return { ...(isDirect ? this.direct : this.#all), failures: this.#counted(failures, wanted) };
  }

  #replace(key: string, flags: number): void {
    this.#count(this.#hosts.get(key), -1);
    this.#hosts.set(key, flags);
    this.#count(flags, 1);
  }

  #count(flags: number | undefined, by: 1 | -1): void {
    if (flags === undefined) return;
    for (const counts of flags & censusFlags.direct ? [this.#all, this.direct] : [this.#all]) {
      counts.standing += by;
      if (flags & censusFlags.overdue) counts.overdue += by;
    }
  }

  *#counted(failures: SequentialMap<HostFailure>, wanted: number): Generator<Failure> {
    for (const key of failures.keys())
      if (((this.#hosts.get(key) ?? 0) & wanted) === wanted) yield failures.get(key)!;
  }
}

function overdueMsOf({ state, sinceMs }: Host, nowMs: number): number {
  return state === "suspect" ? nowMs - sinceMs : 0;
}

function include(keys: Set<string>, key: string, isIncluded: boolean): void {
  if (isIncluded) keys.add(key);
  else keys.delete(key);
}

function isUnanswered({ last }: CheckState): boolean {
  return last?.status === "critical" && last.isAnswered !== true;
}

function hasUnansweredCheck({ checks }: Host): boolean {
  return checks.size > 0 && [...checks.values()].some(isUnanswered);
}

/** Whether a host was ever up, as this broker or a previous owner found. One that never was says nothing about the network. */
function wasUp({ lastReportMs, lastHeartbeatMs, state, transitions }: Host): boolean {
  if (lastReportMs !== undefined || lastHeartbeatMs !== undefined) return true;
  // The host may have been suspect since its first evaluation, so use the state before that.
  const before = state === "suspect" ? transitions.at(-1)?.from : state;
  return before === undefined || isHealth(before);
}
