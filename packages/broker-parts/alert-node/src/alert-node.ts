import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { ConnectRouter, ServiceImpl } from "@connectrpc/connect";
import type { TargetLabels } from "@mon/alerts/internal";
import type { Clock, Timer } from "@mon/base/internal";
import type { AlertsConfig, BrokerConfig } from "@mon/config";
import type { QueryRange } from "@mon/promql";
import type { AlertService } from "@mon/proto";
import { type AlertCursor, AlertPeerService, type SyncAlertsResponse } from "@mon/proto/internal";
import type { Route, Routes } from "@mon/rpc";
import { type MemberGate, servePeers } from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import type { CollectionBackup, SharedLog } from "@mon/shared-state";
import type { Registry } from "prom-client";
import { type AlertAgreement, backupsOf, openAgreement } from "./agreement.ts";
import type { AlertCluster } from "./alert-cluster.ts";
import {
  type AlertsRequest,
  type AllAlerts,
  type BrokerDeliveryProblem,
  collectAlerts,
  type OwnAlerts,
} from "./alert-directory.ts";
import type { AlertEngine } from "./alert-engine.ts";
import { createAlertService } from "./alert-service.ts";
import type { ApiServer } from "./api-v2/api-server.ts";
import { type ApiOperation, apiOperations } from "./api-v2/operations.ts";
import { checkAlertsConfig } from "./check-config.ts";
import { deliveryMessage } from "./delivery-messages.ts";
import { EvaluationCoordinator, type WriteAvailability } from "./evaluation/coordinator.ts";
import type { ScrapeGaps } from "./evaluation/unscraped-inputs.ts";
import { type FiringAlert, firingAlertsOf } from "./firing-alerts.ts";
import type { HostStates } from "./host-states.ts";
import type { QueryLimits } from "./inspect/limited-read.ts";
import { hasLabels } from "./notifiers/delivery-log.ts";
import { type AlertSettings, type PrometheusSettings, withPrometheus } from "./prometheus-settings.ts";
import type { Recorder } from "./recorder.ts";
import type { Notifier } from "./routing/notifier.ts";
import type { Senders } from "./sender-series.ts";
import type { StoredRuleStoreDeps } from "./stored-rule-store.ts";

/** The dependencies that the broker provides to an {@link AlertNode}. */
export interface AlertNodeDeps
  extends Pick<
    StoredRuleStoreDeps,
    "series" | "ruleSeries" | "evaluate" | "submit" | "submitHistograms" | "keepsNames"
  > {
  readonly config: Pick<BrokerConfig, "alerts" | "nodeId" | "query">;
  /** Undefined for a standalone broker. */
  readonly cluster: AlertCluster | undefined;
  /** Has the silences, the acknowledgements and the applied rules. */
  readonly log: SharedLog;
  /** Where the broker keeps the log of what receivers were told; undefined to keep it in memory. */
  readonly notificationsFile: string | undefined;
  /** Where the broker keeps the alerts that other programs have posted; undefined to keep them in memory. */
  readonly postedFile: string | undefined;
  /** Whether the broker has run on its data directory before, so that alerts may be firing when it starts. */
  readonly isRestart: boolean;
  /** Rules are held while no samples can be stored, and for a time afterwards. */
  readonly writes: WriteAvailability;
  /** Whether so many members are absent that query results are partial. Held rules cannot find that out. */
  readonly lacksHolders: () => boolean;
  readonly metrics: Pick<Registry, "getMetricsAsJSON">;
  /** The health of all hosts that the cluster watches. */
  readonly hostStates: HostStates;
  /** The ids of the hosts whose failed scrapes raise no alert. */
  readonly mutedHosts: () => Iterable<string>;
  /** The hosts that no agent has scraped lately. The alerts that depend on them do not resolve. */
  readonly scrapeGaps?: ScrapeGaps | undefined;
  /** Whether a backup is being restored into the cluster. Its alerts then arrive before their rules. */
  readonly isRestoring: () => Promise<boolean>;
  /** The clock offsets and dropped reports of the hosts that send their heartbeats to this broker. */
  readonly senders: Senders;
  /** The query limits, which also apply to history reads and replays. */
  readonly queryLimits: QueryLimits;
  /** The address of this broker's page, for links while `alerts.externalUrl` is not set. */
  readonly pageUrl: () => string | undefined;
  readonly clock: Clock;
  /** Aborted when the broker begins to stop. */
  readonly draining: AbortSignal;
  readonly logger: Logger;
}

/**
 * The delay from startup to the first evaluation, in evaluation intervals. It gives senders time to reconnect, and leaves
 * the CPU to the broker while it joins its cluster. Without rule files, the rules are until then loaded only for a caller.
 * A restarted member skips the rest of the delay once it has caught up with a cluster that evaluates rules.
 */
const startIntervals = { ownRules: 1, starterRules: 4 } as const;

/** How long {@link AlertNode.firing} waits for other brokers before it returns the previous result. */
const firingMsMax = 500;
/** How long a listing waits for the rules to be loaded and their alerts to be read from the store. */
const loadMsMax = 2_500;

/** The alerting part of a broker. It evaluates rules, notifies receivers, and serves the APIs for both. */
export class AlertNode {
  readonly service: ServiceImpl<typeof AlertService>;
  /** The Prometheus-compatible endpoints `/api/v1/rules` and `/api/v1/alerts`, and Alertmanager's `/api/v2`. */
  readonly routes: Routes;
  /** The silences, the applied rules and the acknowledgements, for backups. */
  readonly backups: readonly CollectionBackup[];
  readonly #deps: AlertNodeDeps;
  readonly #agreement: AlertAgreement;
  readonly #coordinator: EvaluationCoordinator;
  #firing: readonly FiringAlert[] = [];
  #deliveryProblems: readonly BrokerDeliveryProblem[] = [];
  #asking: Promise<void> | undefined;
  #config: AlertsConfig;
  #prometheus: PrometheusSettings | undefined;
  /** Set during the startup delay, before the first evaluation. */
  #waiting: { readonly startedAtMs: number; readonly timer: Timer } | undefined;
  #resuming: Timer | undefined;
  #loading: Promise<void> | undefined;
  #engine: AlertEngine | undefined;
  #notifier: Notifier | undefined;
  #recorder: Recorder | undefined;
  #targetLabels: TargetLabels | undefined;
  #isStopped = false;

  constructor(deps: AlertNodeDeps) {
    this.#deps = deps;
    this.#config = deps.config.alerts;
    this.#coordinator = new EvaluationCoordinator({
      ...deps,
      nodeId: deps.config.nodeId,
      everyMs: () => this.#config.everyMs,
      mayStart: () => {
        if (this.#engine?.isUpToDate) void this.#startEvaluating();
      },
    });
    const now = (): number => deps.clock.now();
    const agreement = openAgreement(deps.log, now, deps.cluster);
    this.#agreement = agreement;
    const reads = {
      series: deps.series,
      limits: deps.queryLimits,
      draining: deps.draining,
    };
    this.backups = backupsOf(agreement, now, async (saved) => {
      const { continueAcknowledgements } = await import("./loaded-later.ts");
      return await continueAcknowledgements(saved, reads, now());
    });
    this.service = createAlertService({
      all: (request) => this.#all(request),
      agreement,
      now,
      nodeId: deps.config.nodeId,
      receivers: async () => (await this.#loadNotifier()).receivers,
      routingProblems: () => this.routingProblems,
      problems: () => this.problems,
      config: () => withPrometheus(this.#config, this.#prometheus),
      reads,
      targetLabels: async (alerts, atMs) => (await this.#targetLabels?.(alerts, atMs)) ?? [],
      brokerIds: () => [deps.config.nodeId, ...(deps.cluster?.state.members.keys() ?? [])],
      externalUrl: () => this.#effectiveConfig().externalUrl ?? "",
    });
    const answering =
      (endpoint: "alerts" | "rules"): Route =>
      async (request, response) => {
        const { answerAlerts } = await import("./loaded-later.ts");
        answerAlerts(endpoint, await this.#all({ loadRules: true }), request, response);
      };
    this.routes = {
      "GET /api/v1/rules": answering("rules"),
      "GET /api/v1/alerts": answering("alerts"),
      ...this.#alertmanagerRoutes(agreement),
    };
  }

  /** Human-readable problems with the rule files. Empty if there are none. */
  get problems(): readonly string[] {
    return this.#engine?.problems ?? [];
  }

  /** Human-readable problems with `alertmanager.yml`, including brokers that have another one. */
  get routingProblems(): readonly string[] {
    return this.#notifier?.problems ?? [];
  }

  /** Describes the rules of all brokers that keep failing or are late. */
  get evaluationProblems(): readonly string[] {
    return this.#coordinator.problems;
  }

  /** The delivery problems of all brokers, as of the last call of {@link firing}. */
  get deliveryProblems(): readonly BrokerDeliveryProblem[] {
    return this.#deliveryProblems;
  }

  /**
   * Returns the firing alerts of the whole cluster, except silenced ones. If a broker is slow, it returns the previous
   * result.
   */
  async firing(): Promise<readonly FiringAlert[]> {
    this.#asking ??= this.#all({}).then(({ groups, posted, deliveryProblems }) => {
      this.#firing = firingAlertsOf(groups, posted);
      this.#deliveryProblems = deliveryProblems;
      this.#asking = undefined;
    });
    await Promise.race([this.#asking, delay(firingMsMax, undefined, { ref: false })]);
    return this.#firing;
  }

  /** Returns a warning for each gap in the recorded series that a valid query reads. */
  async gapWarnings(query: string, at: number | QueryRange, signal: AbortSignal): Promise<string[]> {
    const range = typeof at === "number" ? { startMs: at, endMs: at, stepMs: 1 } : at;
    // By convention, only recorded metrics have a colon. Other queries do not wait for the rules after a restart.
    if (!this.#engine?.isUpToDate && /[a-z_]:[a-z_]/i.test(query)) await this.#loadForCaller();
    try {
      return (await this.#engine?.gaps.warnings(query, range, signal)) ?? [];
    } catch (error) {
      signal.throwIfAborted();
      return [
        `could not check the recorded series for gaps: ${error instanceof Error ? error.message : error}`,
      ];
    }
  }

  /** Adds the metrics about failing, late and held rules. */
  addMetrics(registry: Registry): void {
    this.#coordinator.addTo(registry);
  }

  async start(): Promise<void> {
    const { clock, cluster } = this.#deps;
    // Files are loaded at once, so that status names their faults, and there is a valid version to keep if one is edited during the startup delay.
    if (this.#config.alertmanagerConfig !== undefined) await this.#loadNotifier();
    this.#coordinator.start();
    this.#evaluateLater(clock.now());
    if (this.#effectiveConfig().ruleFiles.length > 0 || this.#notifier?.posted.table.revision)
      void this.#loaded();
    // In a cluster, another broker has taken over the alerts meanwhile.
    if (cluster === undefined && this.#deps.isRestart)
      this.#resuming = clock.setTimeout(() => void this.#resumeDeliveries(), this.#config.everyMs);
  }

  /**
   * Applies the `alerts.*` settings, before or after {@link start}. Alerts keep their states. Existing receivers are not
   * notified again, and a new receiver is notified of all firing alerts. It does nothing if the settings are unchanged.
   *
   * @throws {ConfigError} as {@link checkAlertsConfig} does, in which case nothing has changed
   */
  configure(config: Pick<BrokerConfig, "alerts">): void {
    if (isDeepStrictEqual(config.alerts, this.#config)) return;
    checkAlertsConfig(config);
    this.#config = config.alerts;
    this.#applySettings();
  }

  /** Applies the settings of a `prometheus.yml` in the same way as {@link configure}. */
  configurePrometheus(settings: PrometheusSettings | undefined): void {
    this.#prometheus = settings;
    this.#applySettings();
  }

  /** Reads the rule files, `alertmanager.yml` and its templates now. Returns why they were rejected, or nothing if they are in force. */
  async reload(): Promise<string[]> {
    const { ruleFiles, alertmanagerConfig } = this.#effectiveConfig();
    if (ruleFiles.length > 0) await this.#loaded();
    const ofRules = (await this.#engine?.reloadRules()) ?? [];
    const ofRouting = alertmanagerConfig === undefined ? [] : await (await this.#loadNotifier()).reload();
    return [...ofRules, ...ofRouting];
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#coordinator.stop();
    this.#resuming?.cancel();
    this.#waiting?.timer.cancel();
    this.#waiting = undefined;
    await Promise.all([(this.#engine ?? this.#notifier)?.stop(), this.#recorder?.stop()]);
  }

  /** Registers `AlertPeerService`, which other brokers call on the peer port. */
  peerRoutes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, AlertPeerService, {
      getOwnAlerts: async (request) => {
        const { groups, deliveries, deliveryProblems } = await this.#ownAlerts(request);
        return { groups: [...groups], deliveries: [...deliveries], deliveryProblems: [...deliveryProblems] };
      },
      sharePostedAlerts: async ({ alerts }) => {
        (await this.#loadNotifier()).posted.receive(alerts);
        void this.#loadForCaller(true);
        return {};
      },
      syncAlerts: ({ nodeId, cursor }) => this.#changesSince(cursor, nodeId),
    });
  }

  #alertmanagerRoutes(agreement: AlertAgreement): Routes {
    const { config, cluster, clock } = this.#deps;
    const deps = {
      nodeId: config.nodeId,
      cluster,
      agreement,
      startedAtMs: clock.now(),
      now: () => clock.now(),
      config: () => this.#effectiveConfig(),
      caughtUp: () => this.#caughtUp(),
    };
    let server: ApiServer | undefined;
    const routeOf =
      (operation: ApiOperation): Route =>
      async (request, response, call) => {
        const [loaded, notifier] = await Promise.all([import("./loaded-later.ts"), this.#loadNotifier()]);
        server ??= new loaded.ApiServer({ ...deps, notifier });
        await server.answer(operation, request, response, call);
      };
    return Object.fromEntries(apiOperations.map((operation) => [operation, routeOf(operation)]));
  }

  /** Waits a limited time until a broker that has just started has restored its alerts, and has asked the others for theirs. */
  async #caughtUp(): Promise<void> {
    await this.#loadForCaller(true);
    if (this.#notifier?.exchange.isSettled === false) await this.#notifier.exchange.idle();
  }

  #applySettings(): void {
    (this.#engine ?? this.#notifier)?.configure(this.#effectiveConfig());
    this.#recorder?.setInterval(this.#config.everyMs);
    if (this.#waiting !== undefined) this.#evaluateLater(this.#waiting.startedAtMs);
  }

  /** The configuration, with this broker's own address as the default of the external URL. */
  #effectiveConfig(): AlertSettings {
    return {
      ...withPrometheus(this.#config, this.#prometheus),
      externalUrl: this.#config.externalUrl ?? this.#deps.pageUrl(),
    };
  }

  /** Returns the delay from startup to the first evaluation. */
  #startMs(): number {
    const { everyMs, ruleFiles } = this.#effectiveConfig();
    const intervalMs = Math.min(everyMs, this.#prometheus?.groupDefaults.intervalMs ?? everyMs);
    return intervalMs * startIntervals[ruleFiles.length > 0 ? "ownRules" : "starterRules"];
  }

  #evaluateLater(startedAtMs: number): void {
    const { clock } = this.#deps;
    const atMs = startedAtMs + this.#startMs();
    this.#waiting?.timer.cancel();
    const timer = clock.setTimeout(() => void this.#startEvaluating(), Math.max(0, atMs - clock.now()));
    this.#waiting = { startedAtMs, timer };
  }

  /** Ends the startup delay early if a notification from before the restart is still due. */
  async #resumeDeliveries(): Promise<void> {
    await this.#loaded();
    if (this.#engine?.hasUndelivered) await this.#startEvaluating();
  }

  async #startEvaluating(): Promise<void> {
    if (this.#waiting === undefined) return;
    this.#waiting.timer.cancel();
    this.#waiting = undefined;
    await this.#loaded();
    if (this.#isStopped) return;
    this.#recorder?.start();
    this.#engine?.startEvaluating();
  }

  #loaded(): Promise<void> {
    this.#loading ??= this.#load();
    return this.#loading;
  }

  async #load(): Promise<void> {
    const { config, series, hostStates, submit, metrics, clock, draining, logger } = this.#deps;
    const { mutedHosts } = this.#deps;
    const { nodeId, query } = config;
    // The query engine is loaded in a separate step, so that requests are served between the two imports.
    await import("@mon/promql");
    await nextTurn();
    const {
      AlertEngine,
      cheaperHostQuery,
      createTargetLabels,
      Recorder,
      StoredRuleStore,
      withHostStates,
      withMutedTargets,
    } = await import("./loaded-later.ts");
    const notifier = await this.#loadNotifier();
    if (this.#isStopped) return;
    const coordinator = this.#coordinator;
    const { keepsNames, ruleSeries, evaluate } = this.#deps;
    const stored = {
      submit,
      submitHistograms: this.#deps.submitHistograms,
      keepsNames,
      ruleSeries,
      evaluate,
      samplesMax: query.samplesMax,
      timeoutMs: query.timeoutMs,
      signal: draining,
    };
    this.#recorder = new Recorder({
      nodeId,
      metrics,
      hostStates,
      isOwn: (key) => coordinator.isOwn(key),
      clock,
      logger,
      everyMs: this.#config.everyMs,
      senders: this.#deps.senders,
      store: new StoredRuleStore({ ...stored, series, writer: "recorder" }),
    });
    const withStates = async () => withHostStates(await series(), hostStates, clock.now());
    const store = new StoredRuleStore({
      series: async () => withMutedTargets(await withStates(), mutedHosts),
      ...stored,
      rewrite: (expression, atMs) => cheaperHostQuery(expression, atMs, clock.now()),
      onPartialResult: () => coordinator.awaitDetection(draining),
      writer: "rules",
    });
    this.#targetLabels = createTargetLabels({
      store,
      config: () => this.#effectiveConfig(),
      clock,
      logger,
    });
    this.#engine = new AlertEngine({
      nodeId,
      config: this.#effectiveConfig(),
      metrics,
      coordinator,
      clock,
      logger,
      store,
      series: withStates,
      targetLabels: this.#targetLabels,
      agreement: this.#agreement,
      hostStates,
      scrapeGaps: this.#deps.scrapeGaps,
      isRestoring: this.#deps.isRestoring,
      notifier,
    });
    await this.#engine.start();
  }

  /** Loads the receivers separately from the rules, so that a test notification can be sent before the rules are loaded. */
  async #loadNotifier(): Promise<Notifier> {
    const { config, cluster, notificationsFile, postedFile, clock, logger } = this.#deps;
    const { Notifier } = await import("./loaded-later.ts");
    const deps = {
      nodeId: config.nodeId,
      cluster,
      coordinator: this.#coordinator,
      notificationsFile,
      postedFile,
      clock,
      logger,
    };
    this.#notifier ??= new Notifier(this.#effectiveConfig(), deps);
    if (!this.#isStopped) await this.#notifier.open();
    return this.#notifier;
  }

  /** Loads the rules during the startup delay if the caller needs them, or if alerts may be firing from before a restart. */
  async #loadForCaller(needsRules = false): Promise<void> {
    const hasStarted = this.#waiting !== undefined || this.#loading !== undefined;
    if (hasStarted && (needsRules || this.#deps.isRestart))
      await Promise.race([this.#loaded(), delay(loadMsMax, undefined, { ref: false })]);
  }

  async *#changesSince(
    cursor: AlertCursor | undefined,
    callerId: string,
  ): AsyncGenerator<SyncAlertsResponse> {
    await this.#loadForCaller();
    const sent = this.#notifier?.handOver.sending(callerId);
    yield* this.#notifier?.exchange.changesSince(cursor) ?? [];
    sent?.();
  }

  async #all(request: AlertsRequest): Promise<AllAlerts> {
    const { config, cluster } = this.#deps;
    const collected = await collectAlerts(
      config.nodeId,
      this.#ownAlerts(request),
      cluster,
      request,
      () => this.#engine?.sharedGroups ?? [],
    );
    return { ...collected, posted: this.#engine?.posted ?? [] };
  }

  async #ownAlerts({ deliveryLabels = {}, exactLabels, loadRules }: AlertsRequest): Promise<OwnAlerts> {
    await this.#loadForCaller(loadRules);
    const brokerId = this.#deps.config.nodeId;
    const deliveries = this.#notifier?.receivers.deliveries(deliveryLabels) ?? [];
    const isWanted = hasLabels(deliveryLabels, exactLabels);
    return {
      groups: this.#engine?.groups ?? [],
      deliveries: deliveries.map((delivery) => deliveryMessage(delivery, brokerId, isWanted)),
      deliveryProblems: [
        ...(this.#notifier?.receivers.problems ?? []),
        ...(this.#notifier?.posted.problems ?? []),
      ].map((problem) => ({
        ...problem,
        brokerId,
      })),
    };
  }
}
