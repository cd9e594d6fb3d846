import type { RuleStore } from "@mon/alerts";
import { commonLabels, type TargetLabels } from "@mon/alerts/internal";
import type { Clock } from "@mon/base/internal";
import { Labels } from "@mon/promql";
import type { Logger } from "@mon/runtime";
import { hostIdOf } from "./host-id.ts";
import type { AlertSettings } from "./prometheus-settings.ts";

interface TargetLabelsDeps {
  readonly store: Pick<RuleStore, "query">;
  readonly config: () => AlertSettings;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The second query finds the targets of a host whose scraper has died with it. */
const targetQueries = ["up", "last_over_time(up[15m])"];
/** `HostDown` must also fire while the store hangs. */
const timeoutMs = 10_000;
const omitted: ReadonlySet<string> = new Set(["__name__", "alertstate", "host", "instance"]);

/** Creates the lookup of the labels that all targets of a host share. */
export function createTargetLabels(deps: TargetLabelsDeps): TargetLabels {
  const { store, config, clock, logger } = deps;
  return async (alerts, atMs) => {
    const { alertmanagerConfig, alertmanagers } = config();
    // Only routes need the labels.
    if (alertmanagerConfig === undefined && alertmanagers.length === 0) return [];
    const hostIds = alerts.map(hostOf);
    const timeout = Promise.withResolvers<never>();
    const timer = clock.setTimeout(() => timeout.reject(new Error("the query timed out")), timeoutMs);
    try {
      const targets = await Promise.race([readTargets(store, hostIds, atMs), timeout.promise]);
      return hostIds.map((id) => commonLabels(targets.get(id) ?? []).without(omitted));
    } catch (error) {
      logger.warn(
        { err: error },
        "could not read the labels of targets: new starter alerts are routed without them",
      );
      return [];
    } finally {
      timer.cancel();
    }
  };
}

async function readTargets(
  store: Pick<RuleStore, "query">,
  hostIds: readonly string[],
  atMs: number,
): Promise<Map<string, Labels[]>> {
  const found = new Map<string, Labels[]>();
  const missing = new Set(hostIds.filter((id) => id !== ""));
  for (const query of targetQueries) {
    if (missing.size === 0) break;
    const all = (await store.query(query, atMs)).samples.map(({ labels }) => labels);
    for (const [id, targets] of Map.groupBy(all, hostIdOf)) if (missing.delete(id)) found.set(id, targets);
  }
  return found;
}

/** Telegraf's series have `host` instead of `instance`. */
function hostOf(labels: Labels): string {
  return hostIdOf(labels) || hostIdOf(Labels.empty.with("instance", labels.get("host")));
}
