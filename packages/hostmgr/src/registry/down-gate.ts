import type { CheckResult } from "../checks/check-state.ts";
import { type Doubt, ProberDoubt } from "../checks/prober-doubt.ts";
import { type Confirmer, SecondOpinions } from "../checks/second-opinion.ts";
import { type Host, isHealth } from "./host.ts";
import type { HostMonitorOptions } from "./host-monitor-options.ts";
import type { HostRegistry } from "./host-registry.ts";
import { type GuardAlarm, MassFailureGuard } from "./mass-failure-guard.ts";
import type { MonitorClock } from "./monitor-clock.ts";
import { verdictOn } from "./verdict.ts";

export interface DownGateDeps {
  readonly clock: MonitorClock;
  readonly registry: HostRegistry;
  readonly confirmer: Confirmer | undefined;
}

/**
 * Decides whether a host whose checks or heartbeats fail may be marked as down. It may not while many hosts fail at once
 * ({@link MassFailureGuard}) or while this broker doubts its own checks ({@link ProberDoubt}), unless other brokers confirm the
 * failure ({@link SecondOpinions}).
 */
export class DownGate {
  readonly #clock: MonitorClock;
  readonly #registry: HostRegistry;
  readonly #guard: MassFailureGuard;
  readonly #doubt: ProberDoubt;
  readonly #opinions: SecondOpinions | undefined;
  /** Hosts that are failing, and are not marked as down yet. */
  readonly #failing = new Set<string>();
  /** Failing hosts that were never up. They are kept apart, because they say nothing about this broker's health. */
  readonly #neverUp = new Set<string>();
  /** The number of watched hosts that are not down. */
  #standing = 0;

  constructor(
    { clock, registry, confirmer }: DownGateDeps,
    options: Pick<HostMonitorOptions, "guard" | "doubt" | "opinions">,
  ) {
    this.#clock = clock;
    this.#registry = registry;
    this.#guard = new MassFailureGuard(options.guard);
    this.#doubt = new ProberDoubt(clock.monotonicNow(), options.doubt);
    this.#opinions = confirmer && new SecondOpinions(confirmer, () => clock.monotonicNow(), options.opinions);
  }

  /** The alarm of the mass-failure guard, with monotonic times. */
  get alarm(): GuardAlarm | undefined {
    return this.#guard.alarm(this.#clock.monotonicNow());
  }

  /** This broker's doubt of its own checks, with a monotonic time. */
  get doubt(): Doubt | undefined {
    return this.#doubt.doubt(this.#clock.monotonicNow());
  }

  /** See {@link ProberDoubt.stretch}. */
  get stretch(): number {
    return this.#doubt.stretch;
  }

  get isForced(): boolean {
    return this.#guard.isForced(this.#clock.monotonicNow());
  }

  /** Overrides the guard for one window, so that all failing hosts can be marked as down. */
  force(): void {
    this.#guard.force(this.#clock.monotonicNow());
  }

  /** Records the longest delay of the event loop since the last call. */
  looped(lagMs: number): void {
    this.#doubt.looped(lagMs, this.#clock.monotonicNow());
  }

  /** Records the result of a check, before it changes the host. */
  checked(host: Host, result: CheckResult): void {
    const isNoNews = host.state === "down" || !wasUp(host);
    this.#doubt.checked(host.key, result.status === "critical", isNoNews, this.#clock.monotonicNow());
  }

  /**
   * Begins the evaluation of some hosts.
   *
   * @param isSweep - whether these are all watched hosts
   * @returns a test of whether a host may be marked as down in this evaluation
   */
  beginRound(keys: readonly string[], isSweep: boolean, nowMs: number): (host: Host) => boolean {
    const atMs = this.#clock.monotonicNow();
    this.#findFailing(keys, isSweep, nowMs);
    const isFree = this.#guard.round({ nowMs: atMs, standing: this.#standing, looking: this.#failing.size });
    const isForced = this.#guard.isForced(atMs);
    const isDoubtful = !isForced && this.#doubt.doubt(atMs) !== undefined;
    return ({ key }) => {
      if (this.#neverUp.has(key)) return isForced || this.#mayFallUnseen(key, isDoubtful);
      return (!isDoubtful && isFree) || (this.#failing.has(key) && this.#opinions?.confirms(key) === true);
    };
  }

  /** Ends the evaluation with the hosts that were marked as down. */
  endRound(fallen: readonly string[]): void {
    const missed = fallen.filter((key) => !this.#neverUp.delete(key) && !this.#isSilent(key));
    for (const key of missed) this.#failing.delete(key);
    this.#standing -= missed.length;
    this.#guard.fell(missed.length, this.#clock.monotonicNow());
  }

  forget(key: string): void {
    this.#doubt.unwatched(key);
    this.#failing.delete(key);
    this.#neverUp.delete(key);
  }

  /** Cancels the requests to other brokers. */
  async stop(): Promise<void> {
    await this.#opinions?.stop();
  }

  /**
   * Whether a host that never responded may be marked as down. If a broker was cut off from its hosts from the start, neither the
   * guard nor the doubt score notices it, so other brokers are always asked. The host is down unless one of them reaches it.
   */
  #mayFallUnseen(key: string, isDoubtful: boolean): boolean {
    const opinion = this.#opinions === undefined ? "unknown" : this.#opinions.opinionOf(key);
    return opinion === "down" || (opinion === "unknown" && !isDoubtful);
  }

  /** Finds the failing hosts, before any of them is marked as down. */
  #findFailing(keys: readonly string[], isSweep: boolean, nowMs: number): void {
    if (isSweep) {
      this.#failing.clear();
      this.#neverUp.clear();
      this.#standing = 0;
    }
    for (const key of keys) {
      const host = this.#registry.host(key);
      if (host === undefined) continue;
      const isDown = host.state === "down";
      const isFailing = !isDown && !this.#isSilent(key) && this.#verdict(host, nowMs) === "down";
      this.#failing.delete(key);
      this.#neverUp.delete(key);
      if (isFailing) (wasUp(host) ? this.#failing : this.#neverUp).add(key);
      if (isSweep && !isDown && isWatched(host) && wasUp(host)) this.#standing++;
    }
  }

  /**
   * Whether a host has stopped reporting. Silence is evaluated separately: the guard counts only failed checks and heartbeats.
   */
  #isSilent(key: string): boolean {
    return this.#registry.host(key)?.reporting?.is === "silent";
  }

  #verdict(host: Host, nowMs: number): string {
    return verdictOn(host, nowMs, true, this.#registry.verdictOptions).state;
  }
}

/** Whether a host was ever up, as this broker or a previous owner found. */
function wasUp({ lastReportMs, lastHeartbeatMs, state, transitions }: Host): boolean {
  if (lastReportMs !== undefined || lastHeartbeatMs !== undefined) return true;
  // The host may be suspect only because this broker doubted itself at the first evaluation, so use the state before that.
  const before = state === "suspect" ? transitions.at(-1)?.from : state;
  return before === undefined || isHealth(before);
}

/** Whether a host's health is tracked. A host that is known only from a scan may disappear without being reported as down. */
function isWatched({ state }: Host): boolean {
  return state !== "discovered" && state !== "identified";
}
