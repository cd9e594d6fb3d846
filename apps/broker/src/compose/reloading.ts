import type { AlertNode } from "@mon/alert-node";
import type { ConfigNode } from "@mon/config-node";
import type { Route, Routes } from "@mon/rpc";
import type { PrometheusFile } from "../prometheus-file.ts";
import type { Context } from "./context.ts";

/** Reloads the broker's own file, `prometheus.yml`, the rule files and `alertmanager.yml`. */
export interface Reloading {
  /** Returns why files were rejected. Their previous content then stays in force. */
  reload(): Promise<string[]>;
  /** Prometheus's `/-/reload`. */
  readonly routes: Routes;
}

interface ReloadingDeps {
  readonly configuration: ConfigNode;
  readonly prometheusFile: PrometheusFile;
  readonly alerts: AlertNode;
}

export function composeReloading(
  { onReloaded }: Context,
  { configuration, prometheusFile, alerts }: ReloadingDeps,
): Reloading {
  async function reload(): Promise<string[]> {
    configuration.reload();
    prometheusFile.reload();
    onReloaded?.();
    const ofAlerts = await alerts.reload();
    return [...configuration.facts.problems, ...prometheusFile.reloadProblems, ...ofAlerts];
  }
  const route: Route = async (_request, response) => {
    const problems = await reload();
    response.writeHead(problems.length === 0 ? 200 : 500, { "content-type": "text/plain; charset=utf-8" });
    response.end(problems.map((problem) => `${problem}\n`).join(""));
  };
  return { reload, routes: { "POST /-/reload": route, "PUT /-/reload": route } };
}
