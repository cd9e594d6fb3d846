import { key } from "../../key.ts";
import type { Keys } from "../../schema.ts";
import { GiB, KiB, MiB, minute, second } from "../../units.ts";
import { bytes, duration, integer } from "../../value-type.ts";
import type { BrokerConfig } from "../config.ts";

/** Limits on messages, series and connections. */
export const limitsKeys: Keys<BrokerConfig["limits"]> = {
  messageBytesMax: key(bytes({ min: KiB, max: 64 * MiB }), {
    default: 4 * MiB,
    restart: false,
    description: "Largest message, after decompression. Remote write and OTLP accept 32 MiB.",
  }),
  samplesPerMessageMax: key(integer({ min: 1, max: 1_000_000 }), {
    default: 10_000,
    restart: false,
    description: "Most samples in a message.",
  }),
  seriesPerHostMax: key(integer({ min: 1, max: 10_000_000 }), {
    default: 50_000,
    restart: false,
    description:
      "Most active series of a host. Samples of further ones are rejected. A series has ended after a stale marker or 4 hours without a sample; including ended series, a host may have 10 times as many.",
  }),
  seriesPerSourceMax: key(integer({ min: 1, max: 10_000_000 }), {
    default: 1_000_000,
    restart: false,
    description:
      "The same for series with a label `instance`, as remote write and OTLP have them: one exporter may speak for a whole cluster.",
  }),
  labelsMax: key(integer({ min: 1, max: 256 }), {
    default: 32,
    restart: false,
    description: "Most labels of a series.",
  }),
  nameBytesMax: key(bytes({ min: 16, max: 64 * KiB }), {
    default: KiB,
    restart: false,
    description: "Longest name of a metric or label.",
  }),
  labelValueBytesMax: key(bytes({ min: 16, max: 64 * KiB }), {
    default: 2 * KiB,
    restart: false,
    description: "Longest value of a label.",
  }),
  streamsPerConnectionMax: key(integer({ min: 1, max: 10_000 }), {
    default: 64,
    restart: false,
    description: "Most streams at a time on a connection.",
  }),
  connectionsPerAddressMax: key(integer({ min: 1, max: 100_000 }), {
    default: 200,
    restart: false,
    description: "Most connections from an address.",
  }),
  connectionsMax: key(integer({ min: 1, max: 1_000_000 }), {
    default: 4_096,
    restart: false,
    description: "Most connections in all.",
  }),
  connectionBytesInFlightMax: key(bytes({ min: 64 * KiB, max: GiB }), {
    default: 8 * MiB,
    restart: false,
    description:
      "Most bytes received from a connection and not yet stored. Then the broker stops reading from it.",
  }),
  httpBodyBytesMax: key(bytes({ min: KiB, max: 32 * MiB }), {
    default: 256 * KiB,
    restart: false,
    description: "Largest request body on the HTTP port.",
  }),
};

/** Limits on queries. */
export const queryKeys: Keys<BrokerConfig["query"]> = {
  samplesMax: key(integer({ min: 1_000, max: 10_000_000_000 }), {
    default: 50_000_000,
    restart: false,
    description: "Most samples that a query may read.",
  }),
  concurrencyMax: key(integer({ min: 1, max: 256 }), {
    default: 8,
    restart: false,
    description:
      "Most queries at a time. Up to 1,024 more wait until their timeout. Rules do not wait for them.",
  }),
  timeoutMs: key(duration({ min: 100, max: 10 * minute }), {
    default: 30 * second,
    restart: false,
    description: "How long a query may take.",
  }),
  cacheBytesMax: key(bytes({ min: 0, max: GiB }), {
    default: 64 * MiB,
    restart: false,
    description: "Results of range queries that are kept for the next ones; 0 keeps none.",
  }),
};
