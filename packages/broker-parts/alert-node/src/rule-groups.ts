import { setImmediate as nextTurn } from "node:timers/promises";
import {
  type Alert,
  GroupEvaluator,
  RemovedRules,
  type Rule,
  type RuleGroup,
  type RuleStore,
} from "@mon/alerts";
import { replacesStarterAlert, type TargetLabels } from "@mon/alerts/internal";
import type { Clock } from "@mon/base/internal";
import type { AlertsConfig } from "@mon/config";
import type { Labels } from "@mon/promql";
import type { Logger } from "@mon/runtime";
import type { Registry } from "prom-client";
import type { GroupName } from "./alert-directory.ts";
import type { EvaluationCoordinator } from "./evaluation/coordinator.ts";
import { awaitedRecording, type Recording } from "./evaluation/recorded-inputs.ts";
import type { OwnGroup } from "./evaluation/rule-health.ts";
import { SelectorCheck, type SelectorCheckDeps } from "./evaluation/selector-check.ts";
import { type ScrapeGaps, UnscrapedInputs } from "./evaluation/unscraped-inputs.ts";
import { type Evaluated, GroupRunner } from "./group-runner.ts";
import { readsOnlyHostStates } from "./host-states.ts";
import { externalLabelsOf } from "./outgoing-labels.ts";
import { OwnMetrics } from "./own-metrics.ts";
import { GapFiller } from "./recording/gap-filler.ts";
import { GapFinder } from "./recording/gap-finder.ts";
import { scheduledRules } from "./recording/recorded-steps.ts";
import type { LoadedFile } from "./rule-files.ts";
import { StarterRuleStore } from "./starter-rule-store.ts";

/**
 * Which broker evaluates a file's rules, and on which data:
 * - `broker`: every broker, on its own metrics.
 * - `cluster`: the owner of the group, on its own metrics.
 * - `data`: the owner of the group, on the stored series.
 */
export type Scope = "broker" | "cluster" | "data";
export type ScopedFile = LoadedFile & { readonly scope: Scope };

/** The dependencies of {@link RuleGroups}. */
export interface RuleGroupsDeps {
  readonly nodeId: string;
  readonly config: () => AlertsConfig;
  /** The cluster's stored series. */
  readonly store: RuleStore;
  /** The same series, with what is missing of them. Default: those of `store`. */
  readonly series?: SelectorCheckDeps["series"];
  /** Default: starter alerts get no labels from targets. */
  readonly targetLabels?: TargetLabels;
  /** This broker's own metrics. */
  readonly metrics: Pick<Registry, "getMetricsAsJSON">;
  readonly coordinator: Pick<
    EvaluationCoordinator,
    "addGroups" | "hasDeparted" | "holdReason" | "recentPause" | "isOwn" | "mayBePartial" | "revision"
  >;
  /** Returns the alerts with a name that any broker has recently reported. */
  readonly reportedAlerts: (name: string) => readonly Alert[];
  /** Returns the `activeAtMs` of an alert that some receiver believes to be firing. */
  readonly openSinceMs?: (labels: Labels) => number | undefined;
  /** Returns whether all configured rules are loaded, which is false while any file is unread or invalid. */
  readonly hasAllRules: () => boolean;
  /** The hosts that no agent has scraped lately. The alerts that depend on them do not resolve. */
  readonly scrapeGaps?: ScrapeGaps | undefined;
  /** Whether a backup is being restored into the cluster. Its alerts then arrive before their rules. */
  readonly isRestoring: () => Promise<boolean>;
  /** Called when alerts may have changed. */
  readonly changed: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Running {
  readonly file: string;
  readonly group: RuleGroup;
  readonly scope: Scope;
  readonly runner: GroupRunner;
}

/** The broker that owns this key searches the store for orphaned alerts, whose rule no longer exists. */
const removedKey = "removed rules";
/** The period of that search, and how long an alert must have had no sample to count as orphaned, in intervals. */
const collectIntervals = 4;
/** How far back the search looks. The first one after startup looks further, because it may follow an outage. */
const collectBackMs = { first: 86_400_000, later: 3_600_000 } as const;
/**
 * For this long after a start or a change of rules, searches repeat their whole range, because other brokers may not have responded
 * yet. Later ones continue from the previous search. Where hosts come and go, an hour has tens of thousands of ended alerts.
 */
const collectRepeatMs = 600_000;

/** Runs the groups of all rule files. When the files change, alerts continue under the rules with their name and labels, or are resolved. */
export class RuleGroups {
  readonly gaps: GapFinder;
  readonly selectors: SelectorCheck;
  readonly #deps: RuleGroupsDeps;
  readonly #own: OwnMetrics;
  readonly #unscraped: UnscrapedInputs;
  readonly #removed: RemovedRules;
  readonly #removedRunner: GroupRunner<Evaluated>;
  readonly #filler: GapFiller;
  /** Fills gaps and checks selectors, without delaying any group. */
  readonly #upkeepRunner: GroupRunner<Evaluated>;
  /** The running groups, keyed by file and content, so that an unchanged group keeps running. */
  #running = new Map<string, Running>();
  /** Resolves when the runners of replaced groups have stopped. */
  #stopping: Promise<unknown> = Promise.resolve();
  #recordings: ReadonlyMap<string, Recording> = new Map();
  #rules: readonly Rule[] = [];
  #collectedAtMs: number | undefined;
  /** The time of the first search since the start, or since a group was removed or edited. */
  #firstCollectedAtMs: number | undefined;
  #isEvaluating = false;

  constructor(deps: RuleGroupsDeps) {
    const { nodeId, metrics, store, config, changed, clock, logger } = deps;
    this.#deps = deps;
    this.#own = new OwnMetrics(metrics, nodeId);
    this.#unscraped = new UnscrapedInputs({
      gaps: deps.scrapeGaps,
      store,
      rules: () => this.#rules,
      now: () => clock.now(),
    });
    this.#removed = new RemovedRules({ store, rules: () => this.#rules, openSinceMs: deps.openSinceMs });
    this.#removedRunner = new GroupRunner<Evaluated>({
      key: removedKey,
      intervalMs: config().everyMs,
      create: () => ({ restore: async () => {}, evaluate: (atMs) => this.#endRemoved(atMs) }),
      isOwn: () => true,
      changed,
      clock,
      logger,
    });
    this.gaps = new GapFinder(store, () => clock.now());
    this.#filler = new GapFiller({
      store,
      finder: this.gaps,
      groups: () => this.own.flatMap(({ evaluator, isHeld, isLate }) => (isHeld || isLate ? [] : evaluator)),
      everyMs: () => config().everyMs,
      monotonicNow: () => performance.now(),
    });
    this.selectors = new SelectorCheck({
      series: deps.series ?? (async () => ({ source: store, missing: () => [] })),
      rules: () =>
        this.own.flatMap(({ file, evaluator, isHeld }) =>
          file === "starter" || isHeld ? [] : evaluator.group.rules,
        ),
      everyMs: () => config().everyMs,
      monotonicNow: () => performance.now(),
    });
    this.#upkeepRunner = new GroupRunner<Evaluated>({
      key: "missed steps",
      intervalMs: config().everyMs,
      create: () => ({
        restore: async () => {},
        evaluate: (atMs) => this.#filler.fill(atMs).finally(() => this.selectors.check(atMs)),
      }),
      isOwn: () => true,
      changed: () => {},
      clock,
      logger,
    });
  }

  get own(): (OwnGroup & { readonly isTakingOver: boolean })[] {
    const hasHold = this.#deps.coordinator.holdReason() !== undefined;
    return [...this.#running.values()].flatMap(({ file, scope, runner }) => {
      const { evaluator, intervalMs, isLate, isOutdated, isTakingOver } = runner;
      const isHeld = scope === "data" && (hasHold || isOutdated);
      return evaluator === undefined ? [] : [{ file, evaluator, intervalMs, isHeld, isLate, isTakingOver }];
    });
  }

  /** The groups of which one broker is the owner. */
  get shared(): GroupName[] {
    return [...this.#running.values()].flatMap(({ file, group, scope }) =>
      scope === "broker" ? [] : { file, name: group.name },
    );
  }

  /** The alerts of this broker's groups and of removed rules. Among alerts with equal labels, a firing one wins. */
  get alerts(): Alert[] {
    const byKey = new Map<string, Alert>();
    for (const { alerts } of this.#evaluators) {
      for (const alert of alerts) {
        const { key } = alert.labels;
        const known = byKey.get(key);
        if (known?.state !== "firing" || replacesStarterAlert(alert, known)) byKey.set(key, alert);
      }
    }
    return [...byKey.values()];
  }

  /** Until this is called, groups are restored and listed, but not evaluated. */
  startEvaluating(): void {
    this.#isEvaluating = true;
    this.#removedRunner.start();
    this.#upkeepRunner.start();
  }

  /** Starts groups that are new or have changed, and stops those that are gone. */
  follow(files: readonly ScopedFile[]): void {
    const gone = this.#running;
    const wanted = files.flatMap(({ file, groups, scope }) =>
      groups.map((group) => ({ key: JSON.stringify([file, group]), file, group, scope })),
    );
    this.#deps.coordinator.addGroups(wanted.map(({ group }) => group.name));
    this.#running = new Map(wanted.flatMap(({ key }) => (gone.has(key) ? [[key, gone.get(key)!]] : [])));
    for (const key of this.#running.keys()) gone.delete(key);
    const previous = [...gone.values()].flatMap(({ runner }) => runner.evaluator ?? []);
    const stops = [...gone.values()].map(({ runner }) => runner.stop());
    this.#stopping = Promise.all([this.#stopping, ...stops]).then(() => undefined);

    for (const { key, file, group, scope } of wanted) {
      const running = this.#running.get(key) ?? {
        file,
        group,
        scope,
        runner: this.#start(group, scope, previous),
      };
      running.runner.setInterval(this.#intervalOf(group));
      this.#running.set(key, running);
    }
    this.#rules = [...this.#running.values()].flatMap(({ group }) => group.rules);
    this.#recordings = new Map(wanted.flatMap(({ group }) => this.#recordingsOf(group)));
    if (gone.size > 0) this.#firstCollectedAtMs = undefined;
    for (const evaluator of previous) this.#removed.add(evaluator);
    this.#removedRunner.setInterval(this.#deps.config().everyMs);
    this.#upkeepRunner.setInterval(this.#deps.config().everyMs);
    this.gaps.setRules(wanted.flatMap(({ group }) => scheduledRules(group, this.#intervalOf(group))));
  }

  /**
   * Marks the alerts that all receivers were notified of, so that a broker that takes over neither repeats nor omits a
   * notification.
   */
  noteNotified(haveTold: (alert: Alert) => boolean): void {
    const nowMs = this.#deps.clock.now();
    for (const evaluator of this.#evaluators) {
      for (const alert of evaluator.alerts) {
        const awaited = alert.notifiedAtMs === undefined ? "firing" : "resolved";
        if (alert.state === awaited && haveTold(alert)) evaluator.notified(alert, nowMs);
      }
    }
  }

  /** Resolves when the restores and evaluations in progress have finished. */
  async idle(): Promise<void> {
    await Promise.all([...this.#running.values()].map(({ runner }) => runner.idle()));
  }

  async stop(): Promise<void> {
    const runners = [
      this.#removedRunner,
      this.#upkeepRunner,
      ...[...this.#running.values()].map(({ runner }) => runner),
    ];
    await Promise.all([this.#stopping, ...runners.map((runner) => runner.stop())]);
  }

  get #evaluators(): (GroupEvaluator | RemovedRules)[] {
    return [this.#removed, ...this.own.map(({ evaluator }) => evaluator)];
  }

  /** Rules that read the results of longer periods do not notice a pause. */
  #recordingsOf(group: RuleGroup): [name: string, Recording][] {
    const recording = { intervalMs: this.#intervalOf(group), offsetMs: group.queryOffsetMs ?? 0 };
    if (recording.intervalMs >= lookBackMs) return [];
    return group.rules.filter(({ kind }) => kind === "recording").map(({ name }) => [name, recording]);
  }

  async #waitReason(rule: Rule, readMs: number): Promise<string | undefined> {
    const { coordinator, store } = this.#deps;
    const pause = coordinator.recentPause;
    return pause && (await awaitedRecording(rule, this.#recordings, store, { ...pause, readMs }));
  }

  #intervalOf({ intervalMs }: RuleGroup): number {
    return intervalMs ?? this.#deps.config().everyMs;
  }

  #start(group: RuleGroup, scope: Scope, previous: readonly GroupEvaluator[]): GroupRunner {
    const { config, coordinator, changed, clock, logger } = this.#deps;
    // The same file may have different paths on different brokers, so the key is only the group's name.
    const key = group.name;
    const editedAtMs = previous.length > 0 ? clock.now() : 0;
    const runner: GroupRunner = new GroupRunner({
      key,
      intervalMs: this.#intervalOf(group),
      firstEvaluationMs: ({ periodEvaluatedAtMs = 0 }, atMs) => {
        if (recordsPeriods(group)) return atMs - (atMs % runner.intervalMs);
        // Repeating the period's evaluation adds no sample, and lets alerts read what it recorded. An edit takes effect at once.
        return periodEvaluatedAtMs > editedAtMs ? periodEvaluatedAtMs : atMs;
      },
      revision: () => (scope === "broker" ? 0 : coordinator.revision),
      checkEveryMs: () => config().everyMs,
      create: () => this.#evaluatorOf(group, scope, runner),
      isOwn: () =>
        scope === "broker"
          ? !coordinator.hasDeparted
          : coordinator.isOwn(key, { needsStore: scope === "data" }),
      mayEvaluate: () => this.#isEvaluating,
      evaluated: (evaluator, atMs) => this.#filler.noteEvaluation(evaluator, runner.intervalMs, atMs),
      // A round of notifications visits all rules. For a group without alerts, the one that comes each second is soon enough.
      changed: () => {
        if (runner.evaluator?.alerts.length) changed();
      },
      clock,
      logger,
    });
    runner.startRestored(this.#stopping);
    runner.evaluator?.adopt(previous);
    return runner;
  }

  #evaluatorOf(group: RuleGroup, scope: Scope, runner: GroupRunner): GroupEvaluator {
    const { nodeId, config, store: stored, coordinator, reportedAlerts, clock } = this.#deps;
    const hostRules = new Set(group.rules.filter(({ query }) => readsOnlyHostStates(query)));
    const holdReason = (rule: Rule): string | undefined =>
      coordinator.holdReason({ readsOnlyHostStates: hostRules.has(rule) }) ??
      (runner.isOutdated ? "rules are held: the broker reads the current state of the group" : undefined);
    const instance = scope === "broker" ? nodeId : undefined;
    return new GroupEvaluator(group, {
      store:
        scope === "data" ? stored : new StarterRuleStore({ metrics: this.#own, stored, instance, clock }),
      settings: {
        get externalLabels(): Labels {
          return externalLabelsOf(config());
        },
        get externalUrl(): string {
          return config().externalUrl ?? "";
        },
      },
      rules: () => this.#rules,
      ...(scope === "data" && {
        holdReason,
        lacksSamples: (rule, alert) => !hostRules.has(rule) && this.#unscraped.lacksSamples(rule, alert),
        waitReason: (rule, readMs) => this.#waitReason(rule, readMs),
        pausedAtMs: () => coordinator.recentPause?.beganAtMs,
        targetLabels: this.#deps.targetLabels,
      }),
      ...(scope === "cluster" && {
        lacksSamples: ({ name }) => name === "MonResultsPartial" && coordinator.mayBePartial,
      }),
      ...(scope !== "broker" && {
        reportedAlerts,
        openSinceMs: (labels) => this.#deps.openSinceMs?.(labels),
      }),
      breathe: nextTurn,
      monotonicNow: () => performance.now(),
    });
  }

  async #endRemoved(atMs: number): Promise<void> {
    const { config, coordinator, hasAllRules } = this.#deps;
    await this.#removed.evaluate(atMs);
    const idleMs = collectIntervals * config().everyMs;
    const isDue = this.#collectedAtMs === undefined || atMs - this.#collectedAtMs >= idleMs;
    if (!isDue || coordinator.holdReason() !== undefined || !coordinator.isOwn(removedKey) || !hasAllRules())
      return;
    if (await this.#deps.isRestoring()) return;
    this.#firstCollectedAtMs ??= atMs;
    const backMs = searchBackMs(atMs, this.#firstCollectedAtMs, this.#collectedAtMs);
    await this.#removed.collect({ afterMs: atMs - idleMs - backMs, untilMs: atMs - idleMs }, atMs);
    this.#collectedAtMs = atMs;
  }
}

/** Returns how far a search for orphaned alerts looks back, given the times of the first search with these rules and of the last one. */
function searchBackMs(atMs: number, firstMs: number, lastMs: number | undefined): number {
  if (lastMs === undefined) return collectBackMs.first;
  if (lastMs < firstMs + collectRepeatMs) return collectBackMs.later;
  // Consecutive ranges overlap, because a sample may be stored late.
  return Math.min(collectBackMs.later, 2 * (atMs - lastMs));
}

/** PromQL's look-back. Results that are further apart can only be queried over a range. */
const lookBackMs = 300_000;

/**
 * Whether a group only records figures of long periods, such as hourly sums. Queries add these up, so an additional sample after a restart
 * or a takeover would count a period twice.
 */
function recordsPeriods({ intervalMs = 0, rules }: RuleGroup): boolean {
  return intervalMs > lookBackMs && rules.every(({ kind }) => kind === "recording");
}
