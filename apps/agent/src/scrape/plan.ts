import { InvalidInputError } from "@mon/base/internal";
import { assertDistinct, loadPrometheusConfig, staticTargets, targetOf } from "@mon/prometheus-config";
import type { Logger } from "pino";
import type { Settings } from "../settings.ts";
import type { ScrapePlan } from "./target-manager.ts";

/** A plan, and the parts of its jobs that mon does not support. */
export interface LoadedPlan extends ScrapePlan {
  readonly unsupported: readonly string[];
  /** The file's `external_labels`. They are undefined if the agent does not stand for a site, as with `--scrape`. */
  readonly externalLabels: Readonly<Record<string, string>> | undefined;
}

/**
 * Reads what `--scrape`, `--scrape-config` and `--prometheus-config` ask for, and logs what differs from Prometheus.
 *
 * @throws {RangeError} that names the file and the field
 */
export function loadPlan(settings: Settings, log: Logger): LoadedPlan {
  const { scrapeConfigFile, prometheusConfigFile, hostId: ownHostId, intervalMs } = settings;
  const named = settings.scrape.map((url) => targetOf(url, { ownHostId, intervalMs }));
  const file = prometheusConfigFile ?? scrapeConfigFile;
  const scrapeOnly = scrapeConfigFile === undefined ? undefined : { intervalMs };
  const config =
    file === undefined ? undefined : loadPrometheusConfig(file, { ownHostId, scrapeOnly, env: process.env });
  const { jobs = [], findings = [], ruleFiles = [], alertmanagers = [] } = config ?? {};
  for (const { kind, field, message } of findings)
    if (kind !== "works") log.warn({ file, field, kind }, message);
  if (ruleFiles.length + alertmanagers.length > 0)
    log.info(
      { file },
      "rule_files and alerting apply only if the broker also has --prometheus-config, as with mon start",
    );
  const hasTargets = jobs.some(
    ({ sources, staticGroups }) =>
      sources.length > 0 || staticGroups.some(({ targets }) => targets.length > 0),
  );
  if (scrapeOnly && !hasTargets)
    throw new InvalidInputError(
      `${file}: the file has no target: add scrape_configs with static_configs or a service discovery`,
    );
  assertDistinct([...named, ...(scrapeOnly ? jobs.flatMap(staticTargets) : [])]);
  const unsupported = findings
    .filter(({ kind, field }) => kind === "unsupported" && field.includes("scrape_configs["))
    .map(({ field, message }) => `${field}: ${message}`);
  const hasLabels = config !== undefined && (scrapeOnly === undefined || config.externalLabels.size > 0);
  return {
    named,
    jobs,
    unsupported,
    externalLabels: hasLabels ? Object.fromEntries(config.externalLabels) : undefined,
  };
}
