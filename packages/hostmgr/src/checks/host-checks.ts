import { type Clock, monotonicNow } from "@mon/base/internal";
import { type CheckOutcome, runCheck } from "./check-outcome.ts";
import type { CheckScheduler, ScheduledCheck } from "./check-scheduler.ts";
import type { CheckSpec } from "./check-spec.ts";
import type { Probes } from "./probes.ts";

/** Schedules the checks of hosts by their specs. Unchanged checks continue undisturbed. */
export class HostChecks {
  readonly #scheduler: CheckScheduler;
  readonly #probes: Probes;
  readonly #clock: Clock;
  /** The specs of each host's checks, as JSON. */
  readonly #specs = new Map<string, string>();

  constructor(scheduler: CheckScheduler, probes: Probes, clock: Clock) {
    this.#scheduler = scheduler;
    this.#probes = probes;
    this.#clock = clock;
  }

  /** Replaces the checks of a host. @returns whether they have changed */
  set(hostKey: string, specs: readonly CheckSpec[]): boolean {
    if (specs.length === 0) return this.delete(hostKey);
    const json = JSON.stringify(specs, (name, value) => (name === "bodyMatch" ? value.pattern() : value));
    if (this.#specs.get(hostKey) === json) return false;
    this.#scheduler.set(
      hostKey,
      specs.map((spec) => this.#scheduled(spec)),
    );
    this.#specs.set(hostKey, json);
    return true;
  }

  /** @returns whether the host had checks */
  delete(hostKey: string): boolean {
    if (!this.#specs.delete(hostKey)) return false;
    this.#scheduler.set(hostKey, []);
    return true;
  }

  /** Runs a check now, within its timeout, and does not record the result. */
  async runOnce(spec: CheckSpec, signal: AbortSignal): Promise<CheckOutcome> {
    const timeout = new AbortController();
    const timer = this.#clock.setTimeout(() => timeout.abort(), spec.timeoutMs);
    const outcome = await this.#scheduled(spec).run(AbortSignal.any([signal, timeout.signal]));
    timer.cancel();
    return outcome;
  }

  #scheduled(spec: CheckSpec): ScheduledCheck {
    const { checkId, intervalMs, timeoutMs } = spec;
    const run: ScheduledCheck["run"] = (signal) =>
      runCheck(spec, this.#probes, signal, () => monotonicNow(this.#clock));
    return { checkId, intervalMs, timeoutMs, run };
  }
}
