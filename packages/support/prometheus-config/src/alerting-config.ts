import { posix } from "node:path";
import { InvalidInputError } from "@mon/base/internal";
import type { HttpClientConfig } from "@mon/config-file/internal";
import { type ConfigSection, readHttpClientConfig } from "@mon/config-file/internal";
import { type LabelSet, type RelabelRule, relabel } from "./relabel.ts";
import { readRelabelRule } from "./relabel-config.ts";
import {
  baseUrlOf,
  checkStaticTargets,
  describeOrigins,
  readTargetOrigins,
  type TargetOrigins,
} from "./target-origins.ts";

/** An entry of `alerting.alertmanagers`. */
export interface AlertmanagerSet extends TargetOrigins {
  /** `__scheme__` and `__alerts_path__`. */
  readonly defaultLabels: LabelSet;
  readonly http: HttpClientConfig;
  readonly timeoutMs: number;
  /** The entry's own `alert_relabel_configs`. */
  readonly alertRules: readonly RelabelRule[];
}

/** The section `alerting`. */
export interface AlertingConfig {
  /** The `alert_relabel_configs` that apply to all outgoing alerts. */
  readonly alertRules: readonly RelabelRule[];
  readonly alertmanagers: readonly AlertmanagerSet[];
}

const alertsPath = "/api/v2/alerts";

/** Reads the section `alerting`. @param isReplaced - whether mon routes alerts itself instead of forwarding them */
export function readAlerting(section: ConfigSection, isReplaced: boolean): AlertingConfig {
  const alertRules = section.sections("alert_relabel_configs").map(readRelabelRule);
  section.skip("works", "alert_relabel_configs", "outgoing alerts are relabeled");
  const entries = section.sections("alertmanagers");
  section.refuseUnread();
  if (!isReplaced) return { alertRules, alertmanagers: entries.map(readAlertmanagerSet) };
  section.skip(
    "differs",
    "alertmanagers",
    "--alertmanager-config replaces this section: mon notifies the receivers itself, and sends nothing to these Alertmanagers",
  );
  for (const entry of entries)
    entry.skip(
      "unsupported",
      "alert_relabel_configs",
      "these rules do not apply to mon's own routing; move them to alerting.alert_relabel_configs",
    );
  return { alertRules, alertmanagers: [] };
}

/**
 * Relabels a discovered Alertmanager, changing `labels` in place.
 *
 * @returns its URL without `/api/v2`, or undefined if a rule drops it
 * @throws {RangeError} if the labels do not describe an Alertmanager
 */
export function alertmanagerUrl(labels: LabelSet, { targetRules }: AlertmanagerSet): string | undefined {
  if (!relabel(labels, targetRules)) return undefined;
  const path = posix.join("/", labels.get("__alerts_path__") ?? "");
  if (!path.endsWith(alertsPath))
    throw new InvalidInputError(`expected __alerts_path__ to end with ${alertsPath}, got ${path}`);
  return `${baseUrlOf(labels).origin}${path.slice(0, -alertsPath.length)}`;
}

function readAlertmanagerSet(section: ConfigSection): AlertmanagerSet {
  const set: AlertmanagerSet = {
    ...readTargetOrigins(section),
    defaultLabels: new Map([
      ["__scheme__", section.string("scheme") || "http"],
      ["__alerts_path__", posix.join("/", section.string("path_prefix"), alertsPath)],
    ]),
    http: readHttpClientConfig(section),
    timeoutMs: section.durationMs("timeout") ?? 10_000,
    alertRules: section.sections("alert_relabel_configs").map(readRelabelRule),
  };
  if (section.choice("api_version", ["v1", "v2"]) === "v1")
    section.note("differs", "api_version", "mon uses v2, which needs Alertmanager 0.16 or newer");
  if (section.raw("sigv4") !== null)
    section.note("unsupported", "sigv4", "mon does not sign requests for AWS; use a signing proxy");
  section.refuseUnread();
  checkStaticTargets(section, set, { isStrict: false, check: (labels) => alertmanagerUrl(labels, set) });
  section.note("works", "", `alerts are forwarded: ${describeOrigins(set)}`);
  return set;
}
