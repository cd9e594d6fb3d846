/** A report's timestamp, converted to milliseconds. */
export interface ReadTimestamp {
  readonly timestampMs: number;
  /** Whether it was sent in another unit. */
  readonly converted: boolean;
}

/**
 * Reads a timestamp and infers its unit from its magnitude: seconds below 10^11, milliseconds below 10^14, microseconds below
 * 10^17, and otherwise nanoseconds. This is correct for the years 1973 to 5138. Finer units are truncated to milliseconds.
 *
 * @param high - upper 32 bits of the unsigned number sent
 * @param low - lower 32 bits
 */
export function readTimestamp(high: number, low: number): ReadTimestamp {
  const sent = high * 2 ** 32 + low;
  if (sent >= 1e11 && sent < 1e14) return { timestampMs: sent, converted: false };
  if (sent < 1e11) return { timestampMs: sent * 1_000, converted: true };
  const exact = (BigInt(high) << 32n) | BigInt(low);
  return { timestampMs: Number(exact / (sent < 1e17 ? 1_000n : 1_000_000n)), converted: true };
}

/** Reads a timestamp that is known to be a signed number of milliseconds. */
export function readMilliseconds(high: number, low: number): ReadTimestamp {
  return { timestampMs: (high | 0) * 2 ** 32 + low, converted: false };
}
