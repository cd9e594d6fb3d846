import { setImmediate as nextTurn } from "node:timers/promises";
import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  type Alert,
  createSilencer,
  GroupEvaluator,
  parseRuleFile,
  type RuleAnswer,
  type RuleGroup,
  type RuleStatus,
  type RuleStore,
  starterRules,
} from "@mon/alerts";
import type { AlertsConfig } from "@mon/config";
import type { Clock } from "@mon/intake";
import { Labels } from "@mon/promql";
import type { RuleGroupSchema } from "@mon/proto";
import { type Logger, Recurring } from "@mon/runtime";
import type { Registry } from "prom-client";
import type { AlertAgreement } from "./agreement.ts";
import { GroupRunner } from "./group-runner.ts";
import type { Receivers } from "./notifiers/receivers.ts";
import { OwnMetrics } from "./own-metrics.ts";
import { type LoadedFile, RuleFiles } from "./rule-files.ts";
import { ruleMessage, withLateness } from "./rule-group-message.ts";

/** What rules are evaluated with. */
export interface AlertEngineDeps {
  readonly nodeId: string;
  readonly config: AlertsConfig;
  /** The data of the cluster. */
  readonly store: RuleStore;
  /** This broker's own metrics. */
  readonly metrics: Pick<Registry, "getMetricsAsJSON">;
  readonly agreement: AlertAgreement;
  /** The engine notifies, configures and stops them. */
  readonly receivers: Receivers;
  /** Whether this broker evaluates the group with a key. */
  readonly isOwn: (key: string) => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A group and how this broker deals with it. */
interface Running {
  readonly file: string;
  readonly group: RuleGroup;
  readonly runner: GroupRunner;
  /** Whether this broker tells of the group's alerts, and lists them. */
  readonly speaks: () => boolean;
}

/** What the rules of a file read: a broker's own metrics, also about its cluster, or what is stored. */
type Scope = "broker" | "cluster" | "data";
type ScopedFile = LoadedFile & { readonly scope: Scope };

const notifyEveryMs = 1_000;
/** How long the first message about an alert waits for a store that is slow. */
const storedMsMax = 5_000;

/** Evaluates this broker's share of all groups, and notifies receivers of their alerts. */
export class AlertEngine {
  readonly #deps: AlertEngineDeps;
  readonly #own: OwnMetrics;
  readonly #files: RuleFiles;
  readonly #receivers: Receivers;
  readonly #notifying: Recurring;
  #config: AlertsConfig;
  #isStopped = false;
  /** By file, group and its content, so that a group that has not changed goes on. */
  #running = new Map<string, Running>();
  /** Parsed when they are first wanted. */
  readonly #starter = new Map<keyof typeof starterRules, ScopedFile>();
  #loaded: readonly LoadedFile[] = [];
  #agreedProblems: readonly string[] = [];

  constructor(deps: AlertEngineDeps) {
    this.#deps = deps;
    this.#config = deps.config;
    this.#own = new OwnMetrics(deps.metrics, deps.nodeId);
    const loaded = (files: readonly LoadedFile[]): void => {
      this.#loaded = files;
      this.#follow();
    };
    this.#files = new RuleFiles(deps.config.ruleFiles, loaded, deps.logger);
    this.#receivers = deps.receivers;
    this.#receivers.onAnswered(() => this.#noteNotified());
    this.#notifying = new Recurring(async () => this.#notify(), notifyEveryMs);
  }

  /** What is wrong with rules, for people; empty when all is well. */
  get problems(): readonly string[] {
    return [...this.#files.problems, ...this.#agreedProblems];
  }

  /** The groups that this broker speaks for. */
  get groups(): MessageInitShape<typeof RuleGroupSchema>[] {
    const isSilenced = this.#silencer();
    const nowMs = this.#deps.clock.now();
    return [...this.#running.values()].flatMap(({ file, group, runner, speaks }) => {
      const { evaluator, intervalMs } = runner;
      if (evaluator === undefined || !speaks()) return [];
      const rules = evaluator.rules.map((rule) =>
        ruleMessage(withLateness(rule, intervalMs, nowMs), isSilenced),
      );
      const { name, limit } = group;
      return [{ name, file, limit, rules, intervalMs: BigInt(intervalMs), brokerId: this.#deps.nodeId }];
    });
  }

  async start(): Promise<void> {
    // One at a time, so that callers are answered in between.
    for (const name of this.#starterNames()) {
      this.#starterFile(name);
      await nextTurn();
    }
    if (this.#isStopped) return;
    this.#deps.agreement.subscribe(() => this.#follow());
    this.#files.start();
    this.#notifying.wake();
  }

  /** Puts other settings in force. Groups that stay keep their alerts, and receivers that stay are not told of them again. */
  configure(config: AlertsConfig): void {
    if (this.#isStopped) return;
    this.#config = config;
    this.#receivers.configure(config);
    this.#files.setPatterns(config.ruleFiles);
    this.#follow();
    this.#notifying.wake();
  }

  /** Breaks off what is under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#notifying.stop();
    await this.#receivers.stop();
    await this.#files.stop();
    await Promise.all([...this.#running.values()].map(({ runner }) => runner.stop()));
  }

  #starterNames(): readonly (keyof typeof starterRules)[] {
    return this.#config.starterRules ? ["broker", "cluster", "hosts"] : [];
  }

  #starterFile(name: keyof typeof starterRules): ScopedFile {
    const file = this.#starter.get(name) ?? {
      file: "starter",
      groups: parseRuleFile(starterRules[name]).groups,
      scope: name === "hosts" ? "data" : name,
    };
    this.#starter.set(name, file);
    return file;
  }

  /** Starts groups that are new or have changed, and stops those that are gone. */
  #follow(): void {
    if (this.#isStopped) return;
    const before = this.#running;
    this.#running = new Map();
    for (const { file, groups, scope } of this.#sources()) {
      for (const group of groups) {
        const key = JSON.stringify([file, group]);
        const running = before.get(key) ?? this.#run(file, group, scope);
        running.runner.setInterval(this.#intervalOf(group));
        this.#running.set(key, running);
        before.delete(key);
      }
    }
    for (const { runner } of before.values()) void runner.stop();
  }

  #sources(): ScopedFile[] {
    const { agreement } = this.#deps;
    const problems: string[] = [];
    const agreed = [...agreement.machine.rules].map(([name, text]) => {
      const { groups, problems: own } = parseRuleFile(text);
      for (const { line, column, message } of own.slice(0, 1))
        problems.push(`rules ${name}: ${line}:${column}: ${message}`);
      return { file: name, groups, scope: "data" as const };
    });
    this.#agreedProblems = problems;
    const files = this.#loaded.map(({ file, groups }) => ({ file, groups, scope: "data" as const }));
    return [...this.#starterNames().map((name) => this.#starterFile(name)), ...files, ...agreed];
  }

  #intervalOf({ intervalMs }: RuleGroup): number {
    return intervalMs ?? this.#config.everyMs;
  }

  #run(file: string, group: RuleGroup, scope: Scope): Running {
    const { store, isOwn, clock, logger } = this.#deps;
    // Brokers may have the same file at different places.
    const key = group.name;
    const config = (): AlertsConfig => this.#config;
    const settings = {
      externalLabels: Labels.empty,
      get externalUrl(): string {
        return config().externalUrl ?? "";
      },
    };
    const runner = new GroupRunner({
      ...{ key, intervalMs: this.#intervalOf(group), clock, logger },
      create: () =>
        new GroupEvaluator(group, {
          store: scope === "data" ? store : this.#ownStore(),
          ...{ settings, breathe: nextTurn, monotonicNow: () => performance.now() },
        }),
      // Every broker knows its own metrics only, so it evaluates these even where another one tells of them.
      isOwn: () => scope !== "data" || isOwn(key),
      changed: () => this.#notifying.wake(),
    });
    runner.start();
    return { file, group, runner, speaks: () => scope === "broker" || isOwn(key) };
  }

  /** This broker's metrics, taken again for each evaluation. */
  #ownStore(): RuleStore {
    const { store } = this.#own;
    return {
      query: async (query, atMs): Promise<RuleAnswer> => {
        await this.#own.sample(atMs);
        return await store.query(query, atMs);
      },
      select: (request) => store.select(request),
      write: (samples, atMs) => store.write(samples, atMs),
    };
  }

  #silencer(): (labels: Labels) => boolean {
    return createSilencer(this.#deps.agreement.machine.silences, this.#deps.clock.now());
  }

  #notify(): void {
    const nowMs = this.#deps.clock.now();
    const rules = [...this.#running.values()].flatMap(({ runner, speaks }) =>
      speaks() ? (runner.evaluator?.rules ?? []) : [],
    );
    const unready = new Set(
      rules.flatMap((rule) => unreadyAlertsOf(rule, nowMs)).map(({ labels }) => labels.key),
    );
    this.#receivers.notify({
      ...{ alerts: rules.flatMap(({ alerts }) => alerts), isSilenced: this.#silencer(), nowMs },
      isUnready: ({ key }) => unready.has(key),
    });
  }

  /** Stores of which alerts all receivers know, so that a broker that takes over neither repeats them nor leaves out their end. */
  #noteNotified(): void {
    const nowMs = this.#deps.clock.now();
    for (const { runner } of this.#running.values()) {
      for (const alert of runner.evaluator?.alerts ?? []) {
        const awaited = alert.notifiedAtMs === undefined ? "firing" : "resolved";
        if (alert.state === awaited && this.#receivers.haveTold(alert))
          runner.evaluator?.notified(alert, nowMs);
      }
    }
  }
}

/**
 * Alerts that were restored get their annotations from the first evaluation. Those that begin to fire are stored first: else the next
 * broker would not know that people wait for their end.
 */
function unreadyAlertsOf({ health, evaluatedAtMs, alerts }: RuleStatus, nowMs: number): readonly Alert[] {
  if (health === "unknown") return alerts;
  return alerts.filter(({ firedAtMs = 0 }) => firedAtMs > evaluatedAtMs && nowMs - firedAtMs < storedMsMax);
}
