import { setImmediate as nextTurn } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Alert, parseRuleFile, type RuleGroup, type RuleStatus } from "@mon/alerts";
import { createSilencer, isAboutMon, type OutgoingAlert, starterRules } from "@mon/alerts/internal";
import { monotonicNow } from "@mon/base/internal";
import type { Labels } from "@mon/promql";
import type { AlertSchema, RuleGroupSchema } from "@mon/proto";
import { Recurring } from "@mon/runtime";
import { acknowledgementOf, removeEndedAcknowledgements } from "./acknowledgements.ts";
import type { AlertAgreement } from "./agreement.ts";
import type { GroupName } from "./alert-directory.ts";
import type { EvaluationCoordinator } from "./evaluation/coordinator.ts";
import type { HostStates } from "./host-states.ts";
import { postponedAlerts } from "./outage-notifications.ts";
import type { AlertSettings } from "./prometheus-settings.ts";
import type { Notifier } from "./routing/notifier.ts";
import { type LoadedFile, RuleFiles } from "./rule-files.ts";
import { type AlertMarks, alertMessage, ruleMessage, withLateness } from "./rule-group-message.ts";
import { RuleGroups, type RuleGroupsDeps, type ScopedFile } from "./rule-groups.ts";

/** The dependencies of an {@link AlertEngine}. */
export interface AlertEngineDeps
  extends Omit<RuleGroupsDeps, "changed" | "config" | "hasAllRules" | "reportedAlerts"> {
  readonly coordinator: EvaluationCoordinator;
  readonly config: AlertSettings;
  readonly agreement: AlertAgreement;
  readonly hostStates: HostStates;
  /** The engine takes ownership: it starts, reconfigures and stops the notifier. */
  readonly notifier: Notifier;
}

const notifyEveryMs = 1_000;
/** Each round of notifications visits all alerts. After one with more than 20,000, the next waits this long for each, in milliseconds. */
const restMsPerAlert = 0.05;
const cleanEveryMs = 60_000;
/** How long the first notification of an alert waits for the alert's state to be stored. */
const storedMsMax = 5_000;

/** Collects the rules from all sources, evaluates this broker's share of the groups, and notifies receivers of their alerts. */
export class AlertEngine {
  readonly #deps: AlertEngineDeps;
  readonly #groups: RuleGroups;
  readonly #files: RuleFiles;
  readonly #notifier: Notifier;
  readonly #cleaning: Recurring;
  readonly #notifying: Recurring;
  #config: AlertSettings;
  #state: "listing" | "evaluating" | "stopped" = "listing";
  /** The starter rule files, parsed on first use. */
  readonly #starter = new Map<keyof typeof starterRules, ScopedFile>();
  #loaded: readonly LoadedFile[] = [];
  #agreedProblems: readonly string[] = [];
  /** False until the broker has caught up with the Raft log, which requires a leader. */
  #hasAgreedRules = false;
  #hasRestored = false;
  #restUntilMs = Number.NEGATIVE_INFINITY;

  constructor(deps: AlertEngineDeps) {
    this.#deps = deps;
    this.#config = deps.config;
    this.#groups = new RuleGroups({
      ...deps,
      config: () => this.#config,
      hasAllRules: () =>
        this.#hasAgreedRules && this.#agreedProblems.length === 0 && this.#files.areAllInForce,
      reportedAlerts: (name) => deps.notifier.reportedAlerts(name),
      openSinceMs: ({ key }) =>
        deps.notifier.receivers.notifications.entriesOf(key).find(({ state }) => state === "firing")
          ?.activeAtMs,
      changed: () => this.#notifySoon(),
    });
    const loaded = (files: readonly LoadedFile[]): void => {
      this.#loaded = files;
      this.#follow();
    };
    this.#files = new RuleFiles(deps.config.ruleFiles, loaded, deps.logger);
    this.#notifier = deps.notifier;
    this.#notifier.receivers.onAnswered(() => this.#noteNotified());
    this.#notifier.onChanged(() => this.#notifySoon());
    this.#cleaning = new Recurring(() => {
      const posted = deps.notifier
        .alerts(deps.clock.now())
        .filter((alert) => alert.posted && !alert.isUnready);
      return removeEndedAcknowledgements(deps.agreement, [...this.#groups.alerts, ...posted]);
    }, cleanEveryMs);
    this.#notifying = new Recurring(async () => this.#notifyIfRested(), notifyEveryMs);
  }

  /** Human-readable problems with the rule files. Empty if there are none. */
  get problems(): readonly string[] {
    // Prometheus allows a pattern without files, and many configurations have one for rules that may be added later.
    const unmatched = this.#files.unmatched
      .filter((pattern) => !this.#config.prometheus?.ruleFiles.includes(pattern))
      .map((pattern) => `no rule file matches ${pattern}`);
    return [...this.#files.problems, ...unmatched, ...this.#agreedProblems];
  }

  /** Whether the broker has the cluster's current rules, silences and acknowledgements, and has loaded its rule files. */
  get isUpToDate(): boolean {
    return this.#hasAgreedRules;
  }

  /** Whether an alert is firing that some receiver has not accepted yet. */
  get hasUndelivered(): boolean {
    return this.#groups.alerts.some(
      ({ state, labels, notifiedAtMs }) =>
        state === "firing" && notifiedAtMs === undefined && labels.get("severity") !== "none",
    );
  }

  get gaps(): RuleGroups["gaps"] {
    return this.#groups.gaps;
  }

  /** The groups that some broker should list. */
  get sharedGroups(): GroupName[] {
    return this.#groups.shared;
  }

  /** The groups that this broker currently evaluates. One that it is taking over is left out, because it has no alerts yet. */
  get groups(): MessageInitShape<typeof RuleGroupSchema>[] {
    const marksOf = this.#marker(this.#silencer());
    const nowMs = this.#deps.clock.now();
    const known = this.#groups.own.filter(({ isTakingOver }) => !isTakingOver);
    return known.map(({ file, evaluator, intervalMs, isHeld }) => {
      const rules = evaluator.rules.map((rule) =>
        ruleMessage(
          isHeld ? rule : withLateness(rule, intervalMs, nowMs),
          marksOf,
          this.#groups.selectors.unmatchedOf(rule.rule),
        ),
      );
      const { name, limit } = evaluator.group;
      return { name, file, limit, rules, intervalMs: BigInt(intervalMs), brokerId: this.#deps.nodeId };
    });
  }

  /** The firing and recently ended alerts that other programs have posted to any broker. */
  get posted(): MessageInitShape<typeof AlertSchema>[] {
    const nowMs = this.#deps.clock.now();
    const marksOf = this.#marker(createSilencer(this.#deps.agreement.machine.silences, nowMs));
    return this.#notifier
      .alerts(nowMs)
      .flatMap((alert) => (alert.posted ? alertMessage(alert, marksOf(alert)) : []));
  }

  /** Loads the rules, and resolves once they can be listed with their restored alerts. */
  async start(): Promise<void> {
    // Yield to the event loop after parsing each file, so that requests are served meanwhile.
    for (const name of this.#starterNames()) {
      this.#starterFile(name);
      await nextTurn();
    }
    await this.#files.read();
    if (this.#state === "stopped") return;
    const { agreement } = this.#deps;
    let followed: ReadonlyMap<string, string> | undefined;
    agreement.subscribe(() => {
      this.#hasAgreedRules = true;
      // Most changes are silences, which must not make the broker parse all rules again.
      if (isDeepStrictEqual(agreement.machine.rules, followed)) return;
      followed = new Map(agreement.machine.rules);
      this.#follow();
    });
    // A broker that starts without a quorum uses the rules that it has locally.
    if (!this.#hasAgreedRules) this.#follow();
    this.#files.start();
    this.#notifier.exchange.start();
    await this.#groups.idle();
    // The restored alerts inhibit those of other brokers until they are evaluated here.
    this.#notify();
    this.#hasRestored = true;
    this.#notifySoon();
  }

  /** Begins to evaluate rules and to notify receivers. Call it after {@link start}. */
  startEvaluating(): void {
    if (this.#state !== "listing") return;
    this.#state = "evaluating";
    this.#deps.coordinator.startEvaluating();
    this.#follow();
    this.#groups.startEvaluating();
    this.#notifier.start();
    this.#notifySoon();
    this.#cleaning.wake();
  }

  /** Applies a new configuration. Existing groups keep their alerts, and existing receivers are not notified of them again. */
  configure(config: AlertSettings): void {
    if (this.#state === "stopped") return;
    this.#config = config;
    this.#notifier.configure(config);
    this.#files.setPatterns(config.ruleFiles);
    this.#follow();
    this.#notifySoon();
  }

  /** Reads the rule files now, and returns why some were rejected. */
  reloadRules(): Promise<string[]> {
    return this.#files.reload();
  }

  /** Stops evaluating and notifying, and hands the alerts over to the other brokers. */
  async stop(): Promise<void> {
    this.#state = "stopped";
    await this.#notifying.stop();
    // A proposal without a majority would delay the shutdown until it times out.
    void this.#cleaning.stop();
    this.#notifier.exchange.publish(this.#outgoingAlerts(this.#deps.clock.now()));
    await Promise.all([this.#groups.stop(), this.#notifier.stop(), this.#files.stop()]);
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
    if (this.#config.starterHostRules !== false) return file;
    const groups = file.groups.map((group) => ({ ...group, rules: group.rules.filter(isAboutMon) }));
    return { ...file, groups: groups.filter(({ rules }) => rules.length > 0) };
  }

  #follow(): void {
    if (this.#state !== "stopped") this.#groups.follow(this.#sources());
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
    const defaults = this.#config.prometheus?.groupDefaults;
    const withDefaults = (group: RuleGroup): RuleGroup => ({
      ...group,
      intervalMs: group.intervalMs ?? defaults?.intervalMs,
      queryOffsetMs: group.queryOffsetMs ?? defaults?.queryOffsetMs,
    });
    const files = this.#loaded.map(({ file, groups }) => ({
      file,
      groups: groups.map(withDefaults),
      scope: "data" as const,
    }));
    return [...this.#starterNames().map((name) => this.#starterFile(name)), ...files, ...agreed];
  }

  /** Returns a test for an alert's own labels. Silences match the labels with which it is sent. */
  #silencer(): (labels: Labels) => boolean {
    const isSilenced = createSilencer(this.#deps.agreement.machine.silences, this.#deps.clock.now());
    const { relabel } = this.#notifier.receivers.routing;
    return (labels) => isSilenced(relabel(labels) ?? labels);
  }

  #marker(isSilenced: (labels: Labels) => boolean): (alert: Alert) => AlertMarks {
    return (alert) => ({
      silenced: isSilenced(alert.labels),
      inhibited: this.#notifier.receivers.isInhibited(alert),
      acknowledgement: acknowledgementOf(this.#deps.agreement, alert),
    });
  }

  #noteNotified(): void {
    this.#groups.noteNotified((alert) => this.#notifier.receivers.haveTold(alert));
  }

  #notifySoon(): void {
    if (this.#state !== "stopped") this.#notifying.wake();
  }

  #notifyIfRested(): void {
    if (monotonicNow(this.#deps.clock) >= this.#restUntilMs) this.#notify();
  }

  #notify(): void {
    const { agreement, coordinator, clock } = this.#deps;
    const nowMs = clock.now();
    coordinator.health.update(this.#groups.own, coordinator.isOutage, monotonicNow(clock));
    // Posted alerts do not wait for the first evaluation, but only for the silences and alerts that may mute them.
    if (this.#notifier.posted.table.revision > 0 && this.#hasRestored && this.#hasAgreedRules)
      this.#notifier.start();
    const alerts = this.#outgoingAlerts(nowMs);
    this.#notifier.notify({
      alerts,
      isSilenced: createSilencer(agreement.machine.silences, nowMs),
      isAcknowledged: (alert) => acknowledgementOf(agreement, alert) !== undefined,
      nowMs,
    });
    // Other brokers may have sent this one's alerts.
    this.#noteNotified();
    const restMs = alerts.length * restMsPerAlert;
    if (restMs > notifyEveryMs) this.#restUntilMs = monotonicNow(clock) + restMs;
  }

  #outgoingAlerts(nowMs: number): OutgoingAlert[] {
    const { own } = this.#groups;
    const rules = own.flatMap(({ evaluator }) => evaluator.rules.filter(({ alerts }) => alerts.length > 0));
    const unready = new Set(
      rules.flatMap((rule) => unreadyAlertsOf(rule, nowMs)).map(({ labels }) => labels.key),
    );
    const facts = { isSilenced: this.#silencer(), isUnready: ({ key }: Labels) => unready.has(key), nowMs };
    const none: readonly Alert[] = [];
    const alerts = none.concat(
      ...own.map(({ file, evaluator }) => (file === "starter" ? evaluator.alerts : none)),
    );
    for (const { labels } of postponedAlerts({ ...facts, alerts, hostStates: this.#deps.hostStates }))
      unready.add(labels.key);
    return withSuperseded(this.#groups.alerts, rules).map((alert) =>
      unready.size > 0 && unready.has(alert.labels.key) ? { ...alert, isUnready: true } : alert,
    );
  }
}

/**
 * Returns the alerts that must not be sent yet. Restored alerts wait for a result that confirms them, and fills in their
 * annotations. Newly firing alerts wait until they are stored, because otherwise a broker that takes over would not send
 * their resolved notification.
 */
function unreadyAlertsOf({ evaluatedAtMs, alerts }: RuleStatus, nowMs: number): readonly Alert[] {
  return alerts.filter(({ firedAtMs = 0, unconfirmed }) =>
    unconfirmed ? unconfirmed === "restored" : firedAtMs > evaluatedAtMs && nowMs - firedAtMs < storedMsMax,
  );
}

/**
 * Replaces each pending alert with its last occurrence, if that has resolved recently. Otherwise the brokers would take the resolved
 * alert for one whose group is moving, and withhold its notification.
 */
function withSuperseded(alerts: readonly Alert[], rules: readonly RuleStatus[]): Alert[] {
  const ended = new Map(
    rules.flatMap(({ superseded = [] }) => superseded).map((alert) => [alert.labels.key, alert]),
  );
  return alerts.map((alert) => {
    const last = alert.state === "pending" ? ended.get(alert.labels.key) : undefined;
    return last === undefined ? alert : { ...last, unconfirmed: alert.unconfirmed };
  });
}
