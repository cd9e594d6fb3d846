import type { ServerResponse } from "node:http";
import { mayCall } from "@mon/cluster";
import type { Caller, Route, Routes } from "@mon/rpc";
import { sendBody } from "@mon/rpc";
import type { Registry } from "prom-client";
import type { AccessControl } from "./access/access-control.ts";
import { sessionRoutes } from "./access/session.ts";
import { findingText } from "./health/finding.ts";
import type { Lifecycle } from "./lifecycle.ts";

/** Dependencies of {@link httpRoutes}. */
export interface HttpRouteDeps {
  readonly lifecycle: Lifecycle;
  readonly metrics: Registry;
  /** Returns why the broker cannot answer queries, or undefined if it can. */
  readonly readProblem: () => Promise<string | undefined>;
  readonly access: Pick<AccessControl, "isOpen">;
}

const withheld = "not ready: send a reader's token to see the reason, or read the broker's log";

/** Creates the routes for liveness, readiness, metrics and the console's sign-in. */
export function httpRoutes({ lifecycle, metrics, readProblem, access }: HttpRouteDeps): Routes {
  /** Findings name hosts, series and addresses, which only those may see who may read the status. */
  const seesDetails = ({ roleName }: Caller): boolean =>
    access.isOpen || mayCall("mon.v1.AdminService/Status", roleName);
  /** Reports whether the process is alive. */
  const healthy: Route = async (_request, response) => sendText(response, 200, "ok\n");
  /** Reports whether the broker accepts reports, and lists its findings. */
  const ready: Route = async (_request, response, { caller }) => {
    const { state, findings, isReady } = await lifecycle.health();
    const details = seesDetails(caller) ? findings.map(findingText) : isReady ? [] : [withheld];
    sendText(response, isReady ? 200 : 503, `${[state, ...details].join("\n")}\n`);
  };
  /** Reports whether the broker answers queries. */
  const readyToRead: Route = async (_request, response, { caller }) => {
    const problem = await readProblem();
    if (problem === undefined) sendText(response, 200, "ok\n");
    else sendText(response, 503, `${seesDetails(caller) ? problem : withheld}\n`);
  };
  return {
    ...sessionRoutes,
    "GET /healthz": healthy,
    "GET /readyz": ready,
    "GET /readyz/read": readyToRead,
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

function sendText(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store" });
  response.end(text);
}
