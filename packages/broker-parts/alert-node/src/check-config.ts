import type { BrokerConfig, ConfigProblem } from "@mon/config";
import { readNamed } from "@mon/runtime";

/**
 * Checks that the files named in the `alerts.*` settings are readable. Rule files are not checked: they may appear and
 * change at any time, and a running broker reports their problems in its status.
 *
 * @throws {ConfigError} when the webhook's template cannot be read
 */
export function checkAlertsConfig({ alerts: { webhook } }: Pick<BrokerConfig, "alerts">): void {
  if (webhook.bodyFile !== undefined) readNamed("alerts.webhook.bodyFile", webhook.bodyFile, () => {});
}

/**
 * Returns the problems in the content of rule files and body templates, for `--check-config`. They do not keep a broker from starting:
 * it reports them in its status.
 */
export async function checkAlertFiles({ alerts }: Pick<BrokerConfig, "alerts">): Promise<ConfigProblem[]> {
  // The rule engine is loaded only by processes that need it.
  const { problemsOfAlertFiles } = await import("./loaded-later.ts");
  return await problemsOfAlertFiles(alerts);
}
