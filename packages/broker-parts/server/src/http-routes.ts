import type { ServerResponse } from "node:http";
import type { Route, Routes } from "@mon/rpc";
import { sendBody } from "@mon/rpc/internal";
import type { Registry } from "prom-client";
import { sessionRoutes } from "./access/session.ts";
import { findingText } from "./health/finding.ts";
import type { Lifecycle } from "./lifecycle.ts";

/** Dependencies of {@link httpRoutes}. */
export interface HttpRouteDeps {
  readonly lifecycle: Lifecycle;
  readonly metrics: Registry;
  /** Returns why the broker cannot answer queries, or undefined if it can. Without it there is no route for that. */
  readonly readProblem?: () => Promise<string | undefined>;
}

/** Creates the routes for liveness, readiness, metrics and the console's sign-in. */
export function httpRoutes({ lifecycle, metrics, readProblem }: HttpRouteDeps): Routes {
  /** Reports whether the process is alive. */
  const healthy: Route = async (_request, response) => sendText(response, 200, "ok\n");
  /** Reports whether the broker accepts reports, and lists its findings. */
  const ready: Route = async (_request, response) => {
    const { state, findings, isReady } = await lifecycle.health();
    sendText(response, isReady ? 200 : 503, `${[state, ...findings.map(findingText)].join("\n")}\n`);
  };
  return {
    ...sessionRoutes,
    "GET /healthz": healthy,
    "GET /readyz": ready,
    ...(readProblem && { "GET /readyz/read": readyToRead(readProblem) }),
    // These are Prometheus's paths for the same checks.
    "GET /-/healthy": healthy,
    "GET /-/ready": ready,
    // This is VictoriaMetrics's name, which `vmctl` calls before it imports.
    "GET /health": healthy,

    "GET /metrics": async (_request, response) => {
      sendBody(response, 200, { "content-type": metrics.contentType }, await metrics.metrics());
    },
  };
}

/** Reports whether the broker answers queries. */
function readyToRead(readProblem: () => Promise<string | undefined>): Route {
  return async (_request, response) => {
    const problem = await readProblem();
    sendText(response, problem === undefined ? 200 : 503, `${problem ?? "ok"}\n`);
  };
}

function sendText(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store" });
  response.end(text);
}
