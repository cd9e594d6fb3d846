import type { AlertmanagerEndpoint, PrometheusSettings } from "@mon/alert-node";
import { isInvalidDocument } from "@mon/base/internal";
import { systemClock } from "@mon/base/node";
import type { AlertsConfig } from "@mon/config";
import { ConfigError } from "@mon/config-file/internal";
import { createTargetSource } from "@mon/hostmgr-node/targets";
import {
  type AlertmanagerSet,
  alertmanagerUrl,
  discoveredLabels,
  loadPrometheusConfig,
  type PrometheusConfig,
  relabel,
  SourceSet,
} from "@mon/prometheus-config";
import type { Logger } from "@mon/runtime";

/** The dependencies of a {@link PrometheusFile}. */
export interface PrometheusFileDeps {
  /** Called with the settings of the file when they or the discovered Alertmanagers have changed. */
  readonly apply: (settings: PrometheusSettings | undefined) => void;
  /** Called with the file's `storage.tsdb.retention.time` each time that it is read. */
  readonly suggestRetention: (retentionMs: number | undefined) => void;
  readonly logger: Logger;
}

type FileNames = Pick<AlertsConfig, "prometheusConfig" | "alertmanagerConfig">;

/** Each Alertmanager gets all alerts, so a source that finds too many must not multiply the work. */
const alertmanagersMax = 64;

/** Reads the file of `alerts.prometheusConfig`, if there is one. @throws {ConfigError} if it is invalid */
export function readPrometheusFile({
  prometheusConfig: file,
  alertmanagerConfig,
}: FileNames): PrometheusConfig | undefined {
  if (file === undefined) return undefined;
  try {
    return loadPrometheusConfig(file, { env: process.env, routesAlerts: alertmanagerConfig !== undefined });
  } catch (error) {
    if (!isInvalidDocument(error)) throw error;
    const message = error.message.replace(`${file}: `, "");
    throw new ConfigError([
      {
        path: "alerts.prometheusConfig",
        expected: "a valid file",
        value: message,
        message,
        origin: "file",
        source: file,
      },
    ]);
  }
}

/** Applies the parts of a `prometheus.yml` that concern a broker: its rules, its retention, its external labels, and its Alertmanagers. */
export class PrometheusFile {
  readonly #deps: PrometheusFileDeps;
  readonly #sources: SourceSet;
  #names: FileNames = {};
  #config: PrometheusConfig | undefined;
  #reloadProblems: readonly string[] = [];
  #discoveryProblems: readonly string[] = [];

  constructor(deps: PrometheusFileDeps) {
    this.#deps = deps;
    this.#sources = new SourceSet({
      createSource: createTargetSource,
      clock: systemClock,
      onChange: () => this.#apply(),
    });
  }

  /** Why the last reload failed; empty if it succeeded. */
  get reloadProblems(): readonly string[] {
    return this.#reloadProblems;
  }

  /** The file's `external_labels`. */
  get externalLabels(): ReadonlyMap<string, string> {
    return this.#config?.externalLabels ?? new Map();
  }

  /** The problems with the discovery of Alertmanagers. */
  get discoveryProblems(): readonly string[] {
    return this.#discoveryProblems;
  }

  /** Reads the file if the settings name other files than before. @throws {ConfigError} if it is invalid; nothing changes then */
  configure(names: FileNames): void {
    const { prometheusConfig, alertmanagerConfig } = this.#names;
    if (names.prometheusConfig !== prometheusConfig || names.alertmanagerConfig !== alertmanagerConfig)
      this.#load(names);
  }

  /** Reads the file again. If it is invalid, its previous content stays in force. */
  reload(): void {
    try {
      this.#load(this.#names);
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      this.#reloadProblems = [`cannot use the changed file: ${error.message}`];
      this.#deps.logger.error({ reason: error.message }, "cannot reload the Prometheus configuration");
    }
  }

  stop(): Promise<void> {
    return this.#sources.stop();
  }

  #load(names: FileNames): void {
    this.#config = readPrometheusFile(names);
    this.#names = names;
    this.#reloadProblems = [];
    for (const { kind, field, message } of this.#config?.findings ?? [])
      if (kind !== "works") this.#deps.logger.warn({ file: names.prometheusConfig, field, kind }, message);
    this.#deps.suggestRetention(this.#config?.retentionMs);
    this.#sources.configure(this.#sets());
    this.#apply();
  }

  /** Returns the entries of `alerting.alertmanagers` by the paths of their fields. */
  #sets(): Map<string, AlertmanagerSet> {
    return new Map(this.#config?.alertmanagers.map((set, i) => [`alerting.alertmanagers[${i}]`, set]));
  }

  #apply(): void {
    const endpoints = new Map<string, AlertmanagerEndpoint>();
    const problems: string[] = [];
    for (const [field, set] of this.#sets()) {
      const { urls, invalid } = this.#urlsOf(field, set);
      const { http, timeoutMs, alertRules } = set;
      for (const url of urls)
        endpoints.set(url, { http, timeoutMs, relabel: (labels) => relabel(labels, alertRules) });
      const found = [...this.#sources.problemsOf(field), ...invalid.slice(0, 1)];
      if (urls.length === 0 && set.sources.length > 0 && this.#sources.isComplete(field))
        found.push("discovery finds no Alertmanager");
      problems.push(...found.map((problem) => `${field}: ${problem}`));
    }
    if (endpoints.size > alertmanagersMax)
      problems.push(`only ${alertmanagersMax} of ${endpoints.size} Alertmanagers get alerts`);
    this.#discoveryProblems = problems;
    const config = this.#config;
    this.#deps.apply(
      config && {
        ruleFiles: config.ruleFiles,
        groupDefaults: { intervalMs: config.evaluationIntervalMs, queryOffsetMs: config.queryOffsetMs },
        externalLabels: config.externalLabels,
        relabel: config.alertRules.length === 0 ? undefined : (labels) => relabel(labels, config.alertRules),
        alertmanagers: new Map([...endpoints].slice(0, alertmanagersMax)),
      },
    );
  }

  #urlsOf(field: string, set: AlertmanagerSet): { urls: string[]; invalid: string[] } {
    const invalid: string[] = [];
    const urls = [...set.staticGroups, ...this.#sources.groupsOf(field)].flatMap((group) =>
      group.targets.flatMap((target) => {
        try {
          return alertmanagerUrl(discoveredLabels(target, group, set.defaultLabels), set) ?? [];
        } catch (error) {
          if (!(error instanceof RangeError)) throw error;
          invalid.push(`an invalid target is skipped: ${error.message}`);
          return [];
        }
      }),
    );
    return { urls, invalid };
  }
}
