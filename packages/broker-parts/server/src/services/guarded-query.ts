import { Code, ConnectError, type HandlerContext } from "@connectrpc/connect";
import { QueryError } from "@mon/query";
import { ApiError, type QueryCall, type RunningQuery, runnerOf } from "@mon/query-node";
import { connectionKey } from "@mon/rpc";
import { StoreError } from "@mon/store";
import type { QueryDeps } from "./query-deps.ts";

type Deps = Pick<QueryDeps, "limiter" | "timeoutMs" | "samplesMax" | "draining" | "runner">;
type Call = Omit<QueryCall, "timeoutMs">;

/** Describes an RPC for the list of queries. */
export function callOf({ method, signal, values }: HandlerContext, text = ""): Call {
  return { api: method.name, text, caller: values.get(connectionKey).caller, signal };
}

/** Begins a query of mon's own API. Such a query may finish while the broker drains. */
export function beginQuery(deps: Deps, call: Call): RunningQuery {
  return runnerOf(deps).begin({ ...call, ignoresDraining: true, timeoutMs: deps.timeoutMs });
}

/**
 * Runs a query of mon's own API. The work may be repeated; see {@link RunningQuery.run}.
 *
 * @throws {ConnectError} for the errors of queries and stores
 */
export async function runQuery<T>(
  deps: Deps,
  call: Call,
  work: (signal: AbortSignal, query: RunningQuery) => Promise<T>,
): Promise<T> {
  using query = beginQuery(deps, call);
  try {
    return await query.run(({ signal }) => work(signal, query));
  } catch (error) {
    throw callError(error, deps.timeoutMs);
  }
}

/** Runs a query once, under the limits of concurrency and time. @throws {ConnectError} for the errors of queries and stores */
export function guardedQuery<T>(
  { limiter, timeoutMs }: Pick<QueryDeps, "limiter" | "timeoutMs">,
  called: AbortSignal,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const deps = { limiter, timeoutMs, samplesMax: Number.POSITIVE_INFINITY, draining: called };
  return runQuery(deps, { api: "", text: "", signal: called, runsOnce: true }, run);
}

/** Converts an error for the caller. */
export function callError(error: unknown, timeoutMs = 0): unknown {
  if (error instanceof ApiError && error.type === "timeout") return timeoutError(timeoutMs);
  if (error instanceof ApiError && error.type === "canceled")
    return new ConnectError(error.message, Code.Canceled);
  if (error instanceof ApiError && error.type === "unavailable")
    return new ConnectError(error.message, Code.Unavailable);
  if (error instanceof QueryError) {
    switch (error.code) {
      case "QUERY_INVALID":
        return new ConnectError(error.message, Code.InvalidArgument, undefined, undefined, error);
      case "QUERY_TOO_LARGE":
        return new ConnectError(error.message, Code.ResourceExhausted, undefined, undefined, error);
      case "QUERY_CANCELLED":
        if (error.cause instanceof DOMException && error.cause.name === "TimeoutError") {
          return timeoutError(timeoutMs);
        }
        return new ConnectError("cancelled", Code.Canceled, undefined, undefined, error);
    }
  }
  if (error instanceof StoreError) {
    const code = error.code === "STORE_MATCHER_INVALID" ? Code.InvalidArgument : Code.Unavailable;
    return new ConnectError(error.message, code, undefined, undefined, error);
  }
  return error;
}

function timeoutError(timeoutMs: number): ConnectError {
  return new ConnectError(`the query did not finish within ${timeoutMs} ms`, Code.DeadlineExceeded);
}
