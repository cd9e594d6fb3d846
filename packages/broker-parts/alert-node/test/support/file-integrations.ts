import type { Alert } from "@mon/alerts";
import { type Integration, readReceivers } from "@mon/alerts/internal";
import { ConfigSection } from "@mon/config-file/internal";
import { VirtualClock } from "../../../../../tools/harness/virtual-clock.ts";
import { loadReceivers } from "../../src/notifiers/integrations.ts";
import { startMs } from "./start-time.ts";

/** Loads the integrations of an alertmanager.yml that has one receiver. */
export async function loadIntegrations(
  file: object,
  directory?: string,
): Promise<{ integrations: Integration[]; warnings: string[] }> {
  const config = readReceivers(ConfigSection.parse(JSON.stringify(file), { directory }));
  const { receivers, warnings } = await loadReceivers(config, {
    clock: new VirtualClock(startMs),
    externalUrl: "",
  });
  return { integrations: [...receivers.values()].flat(), warnings };
}

/** Sends alerts of the same name and state as the group of the root route, to the receiver `team.db`. */
export function sendGroup({ send }: Integration, alerts: readonly Alert[]): ReturnType<Integration["send"]> {
  const groupLabels = alerts[0]!.labels.only(new Set(["alertname"]));
  const status = alerts[0]!.state === "firing" ? "firing" : "resolved";
  return send(
    { receiver: "team.db", groupKey: `{}:${groupLabels}`, groupLabels, status, alerts },
    new AbortController().signal,
  );
}
