/** Helpers for the long-running streaming calls that read series. */
import { Code, ConnectError } from "@connectrpc/connect";
import { ApiError, type ApiErrorType } from "@mon/query-node";

/** How often an empty message shows that the call is still running. */
export const progressMs = 500;

const codes: Readonly<Record<ApiErrorType, Code>> = {
  bad_data: Code.InvalidArgument,
  execution: Code.Unknown,
  canceled: Code.Canceled,
  timeout: Code.DeadlineExceeded,
  unavailable: Code.Unavailable,
  internal: Code.Internal,
};

export function settlesWithin(promise: Promise<unknown>, delayMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, delayMs, false);
    const settled = (): void => {
      clearTimeout(timer);
      resolve(true);
    };
    promise.then(settled, settled);
  });
}

/** Gives an error of Prometheus's API its gRPC code. */
export function callError(error: unknown, timeoutMs: number): unknown {
  const refusal = error instanceof ConnectError ? undefined : ApiError.from(error, timeoutMs);
  if (refusal === undefined) return error;
  const isTooLarge = error instanceof Error && "code" in error && String(error.code).endsWith("_TOO_LARGE");
  const code = isTooLarge ? Code.ResourceExhausted : codes[refusal.type];
  return new ConnectError(refusal.message, code, undefined, undefined, error);
}
