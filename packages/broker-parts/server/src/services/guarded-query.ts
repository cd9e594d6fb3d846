import { Code, ConnectError } from "@connectrpc/connect";
import { QueryError } from "@mon/query";
import { StoreError } from "@mon/store";
import type { QueryDeps } from "./query-deps.ts";

/** Runs a query under the limits of concurrency and time. @throws {ConnectError} for the errors of queries and stores */
export async function guardedQuery<T>(
  deps: Pick<QueryDeps, "limiter" | "timeoutMs">,
  called: AbortSignal,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const signal = AbortSignal.any([called, AbortSignal.timeout(deps.timeoutMs)]);
  const leave = await deps.limiter.wait(signal);
  try {
    return await run(signal);
  } catch (error) {
    throw callError(error, deps.timeoutMs);
  } finally {
    leave();
  }
}

/** Converts an error for the caller. */
export function callError(error: unknown, timeoutMs = 0): unknown {
  if (error instanceof QueryError) {
    switch (error.code) {
      case "QUERY_INVALID":
        return new ConnectError(error.message, Code.InvalidArgument, undefined, undefined, error);
      case "QUERY_TOO_LARGE":
        return new ConnectError(error.message, Code.ResourceExhausted, undefined, undefined, error);
      case "QUERY_CANCELLED":
        if (error.cause instanceof DOMException && error.cause.name === "TimeoutError") {
          return new ConnectError(`the query did not finish within ${timeoutMs} ms`, Code.DeadlineExceeded);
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
