import type { IncomingMessage, ServerResponse } from "node:http";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ApiError } from "./api-error.ts";
import type { Endpoint, EndpointDeps } from "./endpoint.ts";
import { type Answer, endpoints } from "./endpoints.ts";
import { Parameters } from "./parameters.ts";

/** A request to one of the endpoints. */
export interface ApiRequest {
  readonly endpoint: Endpoint;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The value of `{key}` in the path. */
  readonly key: string;
}

/** These endpoints read no data, so they bypass the concurrency limit of queries. Grafana tests a data source with one of them. */
const readsNothing: ReadonlySet<Endpoint> = new Set(["buildInfo", "formatQuery", "parseQuery"]);

/** The standard reasons of an abort. Creating one, with its stack trace, for each request is expensive. */
const closed = new DOMException("This operation was aborted", "AbortError");
const timedOut = new DOMException("The operation was aborted due to timeout", "TimeoutError");

/** Answers a request as Prometheus does: `{"status":"success","data":…}`, or an error with its type. */
export async function answer(
  deps: EndpointDeps,
  { endpoint, request, response, key }: ApiRequest,
): Promise<void> {
  // A query checks its signal for each host, which is slow for a signal from `AbortSignal.any`.
  const ended = new AbortController();
  const { signal } = ended;
  const drain = (): void => ended.abort(deps.draining.reason);
  response.once("close", () => ended.abort(closed));
  if (deps.draining.aborted) drain();
  deps.draining.addEventListener("abort", drain);
  let timer: NodeJS.Timeout | undefined;
  let { timeoutMs } = deps;
  let leave: (() => void) | undefined;
  try {
    const parameters = await Parameters.of(request);
    timeoutMs = Math.min(timeoutMs, parameters.duration("timeout", timeoutMs));
    timer = setTimeout(() => ended.abort(timedOut), timeoutMs);
    if (!readsNothing.has(endpoint)) leave = await deps.limiter.wait(signal);
    const missing = new Set<string>();
    const found = await endpoints[endpoint]({ deps, parameters, key, signal, missing });
    const problem = deps.clockProblem();
    if (problem !== undefined) missing.add(problem);
    await send(
      response,
      found,
      [...missing].map((reason) => `the answer may be incomplete: ${reason}`),
    );
  } catch (error) {
    const refusal = ApiError.from(error, timeoutMs);
    // Once headers are sent, no error response is possible. Rethrowing closes the connection, so the caller sees a truncated
    // body.
    if (refusal === undefined || response.headersSent) throw error;
    sendError(response, refusal);
  } finally {
    clearTimeout(timer);
    deps.draining.removeEventListener("abort", drain);
    leave?.();
  }
}

/** Responds with an error as Prometheus does. */
export function sendError(response: ServerResponse, { type, status, message }: ApiError): void {
  if (type === "unavailable") response.setHeader("retry-after", 1);
  response.writeHead(status, headers);
  response.end(JSON.stringify({ status: "error", errorType: type, error: message }));
}

/** Resolves when a response can be written to again, or is closed. */
function drained(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      response.off("drain", end).off("close", end);
      resolve();
    };
    response.on("drain", end).on("close", end);
  });
}

const headers = { "content-type": "application/json", "cache-control": "no-store" };

async function send(
  response: ServerResponse,
  { data, warnings = [], infos = [] }: Answer,
  incomplete: readonly string[],
): Promise<void> {
  const all = [...incomplete, ...warnings];
  const head = `{"status":"success","data":`;
  const tail = [
    all.length > 0 ? `,"warnings":${JSON.stringify(all)}` : "",
    infos.length > 0 ? `,"infos":${JSON.stringify(infos)}` : "",
    "}",
  ].join("");
  response.writeHead(200, headers);
  if (typeof data === "string") {
    response.end(head + data + tail);
    return;
  }
  response.write(head);
  let isFirst = true;
  for (const piece of data) {
    // A response of one piece is written in one turn of the event loop, and so with one system call.
    if (!isFirst) {
      if (response.writableNeedDrain) await drained(response);
      await nextTurn();
    }
    if (response.destroyed) return;
    response.write(piece);
    isFirst = false;
  }
  response.end(tail);
}
