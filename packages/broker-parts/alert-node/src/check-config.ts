import type { BrokerConfig } from "@mon/config";
import { ConfigError, type ConfigProblem } from "@mon/config-file/internal";
import { readNamed } from "@mon/runtime";

/**
 * Checks that the files named in the `alerts.*` settings are readable. Rule files are not checked: they may appear and
 * change at any time, and a running broker reports their problems in its status.
 *
 * @throws {ConfigError} when the webhook's template or `alertmanager.yml` cannot be read
 */
export function checkAlertsConfig({ alerts }: Pick<BrokerConfig, "alerts">): void {
  const { webhook, alertmanagerConfig } = alerts;
  if (alertmanagerConfig !== undefined) readNamed("alerts.alertmanagerConfig", alertmanagerConfig, () => {});
  if (webhook.bodyFile !== undefined) readNamed("alerts.webhook.bodyFile", webhook.bodyFile, () => {});
}

/**
 * Returns the problems in the content of rule files, body templates and `alertmanager.yml`, for `--check-config`. A running broker
 * reports them in its status.
 */
export async function checkAlertFiles({ alerts }: Pick<BrokerConfig, "alerts">): Promise<ConfigProblem[]> {
  // The rule engine is loaded only by processes that need it.
  const { problemsOfAlertFiles } = await import("./loaded-later.ts");
  return await problemsOfAlertFiles(alerts);
}

/**
 * Checks `alertmanager.yml` before a broker starts, because it has no earlier version to fall back on then.
 *
 * @throws {ConfigError} when the file or one of its templates is invalid
 */
export async function checkAlertRouting({ alerts }: Pick<BrokerConfig, "alerts">): Promise<void> {
  if (alerts.alertmanagerConfig === undefined) return;
  const { problemsOfRoutingFile } = await import("./loaded-later.ts");
  const problems = await problemsOfRoutingFile(alerts.alertmanagerConfig);
  if (problems.length > 0) throw new ConfigError(problems);
}
