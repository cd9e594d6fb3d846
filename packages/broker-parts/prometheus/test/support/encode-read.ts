import { block, number } from "../../src/proto-writer.ts";

/** A remote read query that a test sends. */
export interface SentQuery {
  readonly startMs: number;
  readonly endMs: number;
  readonly matchers: readonly (readonly [type: "=" | "!=" | "=~" | "!~", label: string, value: string])[];
}

/**
 * Encodes a `prometheus.ReadRequest`.
 *
 * @param accepted - the accepted response types, by number
 */
export function encodeRead(queries: readonly SentQuery[], accepted: readonly number[] = []): Buffer {
  return Buffer.concat([
    ...queries.map(({ startMs, endMs, matchers }) =>
      block(
        0x0a,
        ...[number(0x08, startMs), number(0x10, endMs)],
        ...matchers.map(([type, label, value]) =>
          block(
            0x1a,
            number(0x08, ["=", "!=", "=~", "!~"].indexOf(type)),
            block(0x12, Buffer.from(label)),
            block(0x1a, Buffer.from(value)),
          ),
        ),
      ),
    ),
    ...accepted.map((form) => number(0x10, form)),
  ]);
}
