/** Stable error codes. Switch on the code, never on the message. The README gives the remedy for each. */
export type RingErrorCode =
  | "RING_DUPLICATE_MEMBER"
  | "RING_COLLIDING_IDS"
  | "RING_UNKNOWN_MEMBER"
  | "RING_UNKNOWN_HASH"
  | "RING_INCOMPARABLE"
  | "RING_MALFORMED"
  | "RING_UNSUPPORTED_VERSION"
  | "RING_FINGERPRINT_MISMATCH";

/**
 * An error that depends on the ring's state or on external input, so that even a correct caller can get it. An argument
 * that can never be valid throws a `TypeError` or a `RangeError` instead.
 */
export class RingError extends Error {
  override readonly name: "RingError" = "RingError";
  readonly code: RingErrorCode;

  constructor(code: RingErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
  }

  /** Makes `instanceof` match by code, because npm may install several versions of this package side by side. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === RingError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("RING_")
      : super[Symbol.hasInstance](error);
  }
}
