import type { IncomingMessage, ServerResponse } from "node:http";
import { nextQueryTurn } from "@mon/base/node";
import { ApiError, ended, type RunningQuery } from "@mon/query-node";
import type { Caller } from "@mon/rpc";
import { gzipBytesMin, sendBody } from "@mon/rpc";
import { completeness } from "../services/completeness.ts";
import type { Answer, Endpoint, EndpointDeps } from "./endpoint.ts";
import { endpoints } from "./endpoints.ts";
import { Parameters } from "./parameters.ts";
import { StreamedBody } from "./streamed-body.ts";

/** A request to one of the endpoints. */
export interface ApiRequest {
  readonly endpoint: Endpoint;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The value of `{key}` in the path. */
  readonly key: string;
  readonly caller: Caller;
}

/** These endpoints read no data, so they bypass the concurrency limit of queries. Grafana tests a data source with one of them. */
const readsNothing: ReadonlySet<Endpoint> = new Set(["buildInfo", "formatQuery", "parseQuery"]);

/** Answers a request as Prometheus does: `{"status":"success","data":…}`, or an error with its type. */
export async function answer(
  deps: EndpointDeps,
  { endpoint, request, response, key, caller }: ApiRequest,
): Promise<void> {
  const closed = new AbortController();
  response.once("close", () => closed.abort(ended));
  try {
    using parameters = await Parameters.of(request, endpoint !== "series");
    using query = deps.runner.begin({
      api: request.url?.split("?", 1)[0] ?? endpoint,
      text: parameters.text("query") || parameters.texts("match[]").join(", "),
      caller,
      needsNoSlot: readsNothing.has(endpoint),
      signal: closed.signal,
      timeoutMs: Math.min(deps.timeoutMs, parameters.duration("timeout", deps.timeoutMs)),
    });
    const missing = new Set<string>();
    const found = await query.run((attempt) => {
      missing.clear();
      return endpoints[endpoint]({ deps, parameters, key, attempt, signal: attempt.signal, missing });
    });
    const incomplete = completeness(deps, missing).missing.map(
      (reason) => `the answer may be incomplete: ${reason}`,
    );
    // The query can still be cancelled, or time out because its client does not read.
    const cut = (): void => void response.destroy();
    query.signal.addEventListener("abort", cut);
    await send(response, found, incomplete, query);
    // The end of the body may still be compressed when the query has ended.
    query.signal.removeEventListener("abort", cut);
  } catch (error) {
    if (closed.signal.aborted) {
      // No one receives this status. The metrics count it as a cancellation, and not as a failure of the broker.
      if (!response.headersSent) response.writeHead(499).end();
      return;
    }
    const refusal = ApiError.from(error, deps.timeoutMs);
    // Once headers are sent, no error response is possible. Rethrowing closes the connection, so the caller sees a truncated
    // body.
    if (refusal === undefined || response.headersSent) throw error;
    sendError(response, refusal);
  }
}

/** Responds with an error as Prometheus does. */
export function sendError(response: ServerResponse, { type, status, message }: ApiError): void {
  if (type === "unavailable") response.setHeader("retry-after", 1);
  response.writeHead(status, headers);
  response.end(JSON.stringify({ status: "error", errorType: type, error: message }));
}

const headers = { "content-type": "application/json", "cache-control": "no-store" };

async function send(
  response: ServerResponse,
  { data, warnings = [], infos = [] }: Answer,
  incomplete: readonly string[],
  query: RunningQuery,
): Promise<void> {
  const all = [...incomplete, ...warnings];
  const head = `{"status":"success","data":`;
  const tail = [
    all.length > 0 ? `,"warnings":${JSON.stringify(all)}` : "",
    infos.length > 0 ? `,"infos":${JSON.stringify(infos)}` : "",
    "}",
  ].join("");
  if (typeof data === "string") {
    sendBody(response, 200, headers, head + data + tail);
    return;
  }
  // The beginning is held back until it shows whether the response is worth compressing.
  let start = Buffer.from(head);
  let body: StreamedBody | undefined;
  for await (const piece of data) {
    if (body === undefined) {
      start = Buffer.concat([start, piece]);
      if (start.length < gzipBytesMin) continue;
    } else await nextQueryTurn(query.signal);
    if (response.destroyed) return;
    query.noteSending();
    const bytes = body === undefined ? start : piece;
    body ??= new StreamedBody(response.req, response, headers["content-type"]);
    await body.write(bytes);
  }
  if (body === undefined) sendBody(response, 200, headers, Buffer.concat([start, Buffer.from(tail)]));
  else body.end(tail);
}
