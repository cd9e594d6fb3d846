import { Code, ConnectError } from "@connectrpc/connect";
import { StoreError } from "@mon/store";

/** The kinds of errors that Prometheus's API has, with their HTTP status. */
const statuses = {
  bad_data: 400,
  execution: 422,
  canceled: 503,
  timeout: 503,
  unavailable: 503,
  internal: 500,
} as const;

export type ApiErrorType = keyof typeof statuses;

const typesByCode: Readonly<Partial<Record<Code, ApiErrorType>>> = {
  [Code.Unavailable]: "unavailable",
  [Code.DeadlineExceeded]: "timeout",
  [Code.Canceled]: "canceled",
};

/** An error in the format of Prometheus's API. */
export class ApiError extends Error {
  override readonly name = "ApiError";
  readonly type: ApiErrorType;

  constructor(type: ApiErrorType, message: string, options?: ErrorOptions) {
    super(message, options);
    this.type = type;
  }

  get status(): number {
    return statuses[this.type];
  }

  /** Returns the error for a query whose signal was aborted with this reason. */
  static aborted(reason: unknown, timeoutMs: number): ApiError {
    return isTimeout(reason)
      ? new ApiError(
          "timeout",
          `the query took longer than ${timeoutMs} ms: ask for a shorter range or fewer series`,
        )
      : new ApiError("canceled", "the query was cancelled", { cause: reason });
  }

  /** Converts a query's error to the error for its caller. Returns undefined for an internal error. */
  static from(error: unknown, timeoutMs: number): ApiError | undefined {
    if (error instanceof ApiError) return error;
    if (error instanceof ConnectError) {
      return new ApiError(typesByCode[error.code] ?? "internal", error.rawMessage, {
        cause: error,
      });
    }
    if (error instanceof StoreError) {
      const type = error.code === "STORE_MATCHER_INVALID" ? "bad_data" : "unavailable";
      return new ApiError(type, error.message, { cause: error });
    }
    if (!(error instanceof Error) || !("code" in error)) return undefined;
    switch (error.code) {
      case "PROMQL_INVALID":
        return new ApiError("bad_data", `invalid parameter "query": ${error.message}`, { cause: error });
      case "PROMQL_FAILED":
      case "PROMQL_TOO_LARGE":
      case "QUERY_TOO_LARGE":
        return new ApiError("execution", error.message, { cause: error });
      case "QUERY_INVALID":
        return new ApiError("bad_data", error.message, { cause: error });
      case "PROMQL_CANCELLED":
      case "QUERY_CANCELLED":
        return ApiError.aborted(error.cause, timeoutMs);
      default:
        return undefined;
    }
  }
}

function isTimeout(reason: unknown): boolean {
  return reason instanceof DOMException && reason.name === "TimeoutError";
}
