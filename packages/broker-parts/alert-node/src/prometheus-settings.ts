import type { AlertsConfig } from "@mon/config";
import type { HttpClientConfig } from "@mon/config-file/internal";

/** Applies `alert_relabel_configs` in place. It returns false if the alert is dropped. */
export type AlertRelabeling = (labels: Map<string, string>) => boolean;

/** How alerts are sent to an Alertmanager that a `prometheus.yml` names. */
export interface AlertmanagerEndpoint {
  readonly http: HttpClientConfig;
  readonly timeoutMs: number;
  readonly relabel: AlertRelabeling;
}

/** What a `prometheus.yml` adds to the `alerts.*` settings. */
export interface PrometheusSettings {
  readonly ruleFiles: readonly string[];
  /** The defaults of the groups in rule files. The starter rules keep `alerts.everyMs`. */
  readonly groupDefaults: { readonly intervalMs: number; readonly queryOffsetMs: number };
  readonly externalLabels: ReadonlyMap<string, string>;
  readonly relabel: AlertRelabeling | undefined;
  /** The Alertmanagers by their base URL. */
  readonly alertmanagers: ReadonlyMap<string, AlertmanagerEndpoint>;
}

/** The `alerts.*` settings, merged with those of a `prometheus.yml`. */
export interface AlertSettings extends AlertsConfig {
  readonly prometheus?: PrometheusSettings;
}

/** Merges the settings. Lists are joined, and `alerts.externalLabels` wins over a label of the file. */
export function withPrometheus(
  config: AlertsConfig,
  prometheus: PrometheusSettings | undefined,
): AlertSettings {
  if (prometheus === undefined) return config;
  return {
    ...config,
    prometheus,
    ruleFiles: [...new Set([...config.ruleFiles, ...prometheus.ruleFiles])],
    externalLabels: [
      ...Array.from(prometheus.externalLabels, (pair) => pair.join("=")),
      ...(config.externalLabels ?? []),
    ],
    alertmanagers: [...new Set([...config.alertmanagers, ...prometheus.alertmanagers.keys()])],
  };
}
