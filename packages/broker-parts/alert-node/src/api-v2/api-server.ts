import type { IncomingMessage, ServerResponse } from "node:http";
import { finished } from "node:stream/promises";
import { Code, ConnectError } from "@connectrpc/connect";
import { ByteBudget } from "@mon/intake";
import type { RouteCall } from "@mon/rpc";
import { Reservation, sendBody } from "@mon/rpc";
import { StoreError } from "@mon/store";
import { userAgent } from "../notifiers/http-client.ts";
import { tableFull } from "../posted/posted-alerts.ts";
import type { Notifier } from "../routing/notifier.ts";
import { Silences, type SilencesDeps } from "../silences.ts";
import { type AlertListing, listAlerts, listGroups } from "./list-alerts.ts";
import type { ApiOperation } from "./operations.ts";
import { readPosts } from "./read-posts.ts";
import { ApiError, bodyBytesMax, type JsonField, readJson } from "./request.ts";
import {
  deleteSilence,
  getSilence,
  listSilences,
  postSilence,
  type SilenceCall,
} from "./silence-endpoints.ts";
import { isListed, receiversJson, type StatusDeps, statusJson } from "./status.ts";

/** The dependencies of an {@link ApiServer}. */
export interface ApiServerDeps extends StatusDeps, Omit<SilencesDeps, "config"> {
  readonly notifier: Notifier;
  /** Resolves when a broker that has just started knows the cluster's alerts, or after a few seconds. */
  readonly caughtUp: () => Promise<void>;
}

interface ApiCall extends RouteCall {
  readonly parameters: URLSearchParams;
  readonly body: () => Promise<JsonField>;
  /** Whether it comes from a broker that has this one among its Alertmanagers. Forwarding it again could form a loop. */
  readonly isForwarded: boolean;
}

const resolveTimeoutMsDefault = 300_000;
const problemsShownMax = 10;
const statuses: Partial<Record<Code, number>> = {
  [Code.InvalidArgument]: 400,
  [Code.NotFound]: 404,
  [Code.Internal]: 500,
};

/** Serves version 2 of Alertmanager's API: https://github.com/prometheus/alertmanager/blob/v0.28.0/api/v2/openapi.yaml */
export class ApiServer {
  readonly #deps: ApiServerDeps;
  /** Bounds the bodies of all requests in progress. */
  readonly #bodies = new ByteBudget(2 * bodyBytesMax);
  readonly #endpoints: Readonly<Record<ApiOperation, (call: ApiCall) => unknown>> = {
    "GET /api/v2/status": () => statusJson(this.#deps, this.#deps.notifier),
    "GET /api/v2/receivers": () => receiversJson(this.#deps.notifier),
    "GET /api/v2/alerts": async ({ parameters }) => listAlerts(await this.#listing(), parameters),
    "POST /api/v2/alerts": (call) => this.#postAlerts(call),
    "GET /api/v2/alerts/groups": async ({ parameters }) => listGroups(await this.#listing(), parameters),
    "GET /api/v2/silences": (call) => listSilences(this.#silenceCall(call), call.parameters),
    "POST /api/v2/silences": async (call) => postSilence(this.#silenceCall(call), await call.body()),
    "GET /api/v2/silence/{key}": (call) => getSilence(this.#silenceCall(call), call.key),
    "DELETE /api/v2/silence/{key}": (call) => deleteSilence(this.#silenceCall(call), call.key),
  };

  constructor(deps: ApiServerDeps) {
    this.#deps = deps;
  }

  async answer(
    operation: ApiOperation,
    request: IncomingMessage,
    response: ServerResponse,
    call: RouteCall,
  ): Promise<void> {
    const reservation = new Reservation(this.#bodies);
    try {
      const result = await this.#endpoints[operation]({
        ...call,
        parameters: new URL(request.url ?? "", "http://localhost").searchParams,
        body: () => readJson(request, reservation),
        isForwarded: request.headers["user-agent"] === userAgent,
      });
      send(response, 200, result);
    } catch (error) {
      if (request.readableAborted) throw ConnectError.from(error, Code.Canceled);
      const { status, message } = refusalOf(error);
      // A client that is still sending could lose the response. An error only means that it has disconnected.
      await finished(request.resume()).catch(() => {});
      send(response, status, message);
    } finally {
      reservation[Symbol.dispose]();
    }
  }

  async #postAlerts({ body, caller, isForwarded }: ApiCall): Promise<void> {
    const { notifier, caughtUp, now } = this.#deps;
    const json = await body();
    // Otherwise the renewal of an alert that only other brokers know would count as a new occurrence.
    await caughtUp();
    if (notifier.hasEnded)
      throw new ApiError(
        503,
        "this broker is stopping or has left its cluster: post the alerts to another one",
      );
    const resolveTimeoutMs = notifier.file?.resolveTimeoutMs ?? resolveTimeoutMsDefault;
    const { posts, problems } = readPosts(json, { nowMs: now(), resolveTimeoutMs, isForwarded });
    const accepted = await notifier.posted.post(posts);
    const refused = problems.length + posts.length - accepted;
    caller.describe({ accepted, refused });
    if (refused === 0) return;
    const isFull = accepted < posts.length;
    const reasons = isFull ? tableFull : problems.slice(0, problemsShownMax).join("; ");
    throw new ApiError(isFull ? 429 : 400, `refused ${refused} of ${accepted + refused} alerts: ${reasons}`);
  }

  async #listing(): Promise<AlertListing> {
    const { notifier, caughtUp, agreement, config, now } = this.#deps;
    await caughtUp();
    const alerts = notifier
      .firing()
      .map((alert) => ({ ...alert, routes: alert.routes.filter((route) => isListed(route, notifier)) }));
    return {
      alerts,
      silences: agreement.machine.silences,
      externalUrl: config().externalUrl ?? "",
      nowMs: now(),
    };
  }

  #silenceCall({ caller, isForwarded }: ApiCall): SilenceCall {
    const { agreement, now } = this.#deps;
    const config = { ...this.#deps.config(), ...(isForwarded && { alertmanagers: [] }) };
    return { silences: new Silences({ agreement, now, config: () => config }), caller, nowMs: now() };
  }
}

/** @throws the error itself if it is unexpected */
function refusalOf(error: unknown): ApiError {
  if (error instanceof ApiError) return error;
  if (error instanceof ConnectError) return new ApiError(statuses[error.code] ?? 503, error.rawMessage);
  if (error instanceof StoreError && error.code === "STORE_MATCHER_INVALID")
    return new ApiError(400, error.message);
  throw error;
}

function send(response: ServerResponse, status: number, body: unknown): void {
  response.setHeader("cache-control", "no-store");
  if (body === undefined) response.writeHead(status).end();
  else sendBody(response, status, { "content-type": "application/json" }, `${JSON.stringify(body)}\n`);
}
