import type { BrokerConfig } from "@mon/config";
import { readNamed } from "@mon/runtime";

/**
 * Checks the keys `alerts.*` against this machine, and changes nothing. Rule files are left out: they may come and change at any time,
 * and a running broker reports their problems in its status.
 *
 * @throws {ConfigError} when the webhook's template cannot be read
 */
export function checkAlertsConfig({ alerts: { webhook } }: Pick<BrokerConfig, "alerts">): void {
  if (webhook.bodyFile !== undefined) readNamed("alerts.webhook.bodyFile", webhook.bodyFile, () => {});
}
