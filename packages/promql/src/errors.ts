/** Stable, machine-readable error codes. */
export type PromqlErrorCode =
  /** The query is not valid PromQL; see {@link PromqlError.position}. Not retryable. */
  | "PROMQL_INVALID"
  /** The query is valid but cannot be evaluated on this data, for example because a vector match is ambiguous. */
  | "PROMQL_FAILED"
  /** The query exceeds its sample or series limit. Retry with a shorter range, a longer step or fewer series. */
  | "PROMQL_TOO_LARGE"
  /** The signal was aborted; its reason is the cause. */
  | "PROMQL_CANCELLED";

/** A position in the query string. */
export interface Position {
  /** Zero-based character offset. */
  readonly offset: number;
  /** One-based line number. */
  readonly line: number;
  /** One-based column number. */
  readonly column: number;
}

/**
 * A query error. Switch on {@link PromqlError.code}, never on the message. An error with the code `PROMQL_CANCELLED` has
 * the name "AbortError". Errors of the source are not wrapped.
 */
export class PromqlError extends Error {
  override readonly name: string;
  readonly code: PromqlErrorCode;
  /** Where in the query the error is. Always set for `PROMQL_INVALID`. */
  readonly position: Position | undefined;

  constructor(
    code: PromqlErrorCode,
    message: string,
    options: { cause?: unknown; position?: Position } = {},
  ) {
    super(message, options);
    this.name = code === "PROMQL_CANCELLED" ? "AbortError" : "PromqlError";
    this.code = code;
    this.position = options.position;
  }

  /** Makes `instanceof` match by code, because npm may install several versions of this package side by side. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === PromqlError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("PROMQL_")
      : super[Symbol.hasInstance](error);
  }
}

/** Converts a character offset to a line and column. */
export function positionAt(text: string, offset: number): Position {
  const before = text.slice(0, offset);
  const lineStart = before.lastIndexOf("\n") + 1;
  return { offset, line: before.split("\n").length, column: offset - lineStart + 1 };
}

/** Creates a `PROMQL_INVALID` error at an offset, in Prometheus's format: `1:5: parse error: …`. */
export function invalidAt(text: string, offset: number, message: string): PromqlError {
  const position = positionAt(text, offset);
  return new PromqlError("PROMQL_INVALID", `${position.line}:${position.column}: parse error: ${message}`, {
    position,
  });
}
