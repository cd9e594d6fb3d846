import type { Labels } from "@mon/promql";
import type { Rule } from "../rules/rule.ts";
import type { Alert } from "./alert.ts";
import { readNotifiedAlerts, samplesOfAlerts, seriesOfAlerts } from "./alert-series.ts";
import { AlertStates } from "./alert-states.ts";
import type { GroupEvaluator } from "./group-evaluator.ts";
import { canProduce } from "./rule-identity.ts";
import type { RuleStore } from "./rule-store.ts";
import { WrittenSeries } from "./written-series.ts";

/** The dependencies of {@link RemovedRules}. */
export interface RemovedRulesDeps {
  readonly store: Pick<RuleStore, "select" | "write">;
  /** Returns all currently configured rules, including those that other processes evaluate. */
  readonly rules: () => readonly Rule[];
  /** Returns the `activeAtMs` of an alert that some receiver believes to be firing. Default: the time of its notification is used. */
  readonly openSinceMs?: ((labels: Labels) => number | undefined) | undefined;
}

/**
 * Resolves the alerts and ends the series of rules that were removed or renamed. It acts as a rule whose query returns nothing, so a
 * resolved alert stays until all receivers were notified. Alerts and series that a rule in force can produce are left to that rule.
 */
export class RemovedRules {
  readonly #deps: RemovedRulesDeps;
  readonly #states = new AlertStates({ forMs: 0, keepFiringForMs: 0 });
  readonly #written: WrittenSeries;

  constructor(deps: RemovedRulesDeps) {
    this.#deps = deps;
    this.#written = new WrittenSeries(deps.store);
  }

  /** The alerts that were taken over. They keep their states until the next {@link evaluate}. */
  get alerts(): readonly Alert[] {
    return this.#states.alerts;
  }

  /** Takes over the alerts and series of a group that was removed or replaced. */
  add(group: GroupEvaluator): void {
    this.#take(group.alerts, group.series);
  }

  /**
   * Takes over stored alerts that receivers were notified of but that no process has updated recently. This happens when a
   * rule is removed while no process is evaluating it.
   *
   * @param range - only alerts whose last sample is in this range are taken over
   * @throws errors of the store
   */
  async collect(range: { afterMs: number; untilMs: number }, atMs: number): Promise<void> {
    const known = new Set(this.alerts.map(({ labels }) => labels.key));
    const { store, openSinceMs } = this.#deps;
    const stored = await readNotifiedAlerts(store, range.afterMs, atMs, openSinceMs);
    const alerts = stored
      .filter(({ alert, writtenAtMs }) => writtenAtMs <= range.untilMs && !known.has(alert.labels.key))
      .map(({ alert }) => alert);
    this.#take(alerts, seriesOfAlerts(alerts));
  }

  /** Records that all receivers were notified that an alert is resolved. */
  notified({ labels }: Alert, atMs: number): void {
    this.#states.notified(labels.key, atMs);
  }

  /** Resolves the alerts and ends their series. @throws errors of the store; the alerts are resolved even then */
  async evaluate(atMs: number): Promise<void> {
    // Drops alerts whose rule exists again, for example after it was moved to another file in two steps.
    this.#take([], []);
    this.#states.update([], atMs, false);
    await this.#written.write(samplesOfAlerts(this.alerts), atMs);
  }

  #take(alerts: readonly Alert[], series: readonly Labels[]): void {
    const byName = Map.groupBy(this.#deps.rules(), ({ name }) => name);
    const hasRule = (labels: Labels): boolean =>
      [labels.get("alertname"), labels.get("__name__")].some((name) =>
        byName.get(name)?.some((rule) => canProduce(rule, labels)),
      );
    this.#states.restore([...this.alerts, ...alerts].filter(({ labels }) => !hasRule(labels)));
    this.#written.add(series);
    this.#written.forget(this.#written.all.filter(hasRule));
  }
}
