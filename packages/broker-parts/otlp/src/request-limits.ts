import { Code, type ConnectError } from "@connectrpc/connect";
import type { ByteBudget } from "@mon/intake";
import type { BulkLimits } from "@mon/rpc";
import { checkedExport } from "./invalid-text.ts";
import type { OtlpDeps } from "./metrics-service.ts";

/** The limits of an export, which are the same for gRPC and HTTP. */
export interface RequestLimits {
  /** As in {@link OtlpDeps}. */
  readonly rejected: OtlpDeps["rejected"];
  /** Limits the bytes that have arrived and are not stored yet. */
  readonly budget: ByteBudget;
  /** The largest request, before and after decompression. */
  readonly bodyBytesMax: number;
  /** The most objects that decoding a request may create. */
  readonly elementsMax: number;
}

/**
 * Number of bucket counts that count as one element. The Collector's default batch of 8,192 histograms can have 2.6 million
 * counts.
 */
export const numbersPerElement = 8;

const reasons: Partial<Record<Code, string>> = {
  [Code.InvalidArgument]: "malformed",
  [Code.ResourceExhausted]: "message_too_large",
  [Code.Unimplemented]: "content_type",
  [Code.Unavailable]: "unavailable",
};

/** Counts a request that could not be read. Other errors, such as a sender that went away, are not rejections. */
export function countRefusal(
  { rejected }: RequestLimits,
  { code, rawMessage }: ConnectError,
  address = "",
): void {
  const reason = reasons[code];
  if (reason !== undefined) rejected(reason, 1, { address, message: rawMessage });
}

/** The limits for the port that serves `MetricsService`. */
export function metricsServiceLimits(limits: RequestLimits): BulkLimits {
  return {
    bytesMax: limits.bodyBytesMax,
    elementsMax: () => limits.elementsMax,
    numbersPerElement,
    checked: (message) => checkedExport(message, limits.elementsMax, numbersPerElement),
    budget: limits.budget,
    refused: (error, address) => countRefusal(limits, error, address),
  };
}
