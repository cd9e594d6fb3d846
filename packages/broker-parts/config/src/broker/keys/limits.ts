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
    description: "Maximum size of a message after decompression. Remote write and OTLP accept 32 MiB.",
  }),
  samplesPerMessageMax: key(integer({ min: 1, max: 1_000_000 }), {
    default: 10_000,
    restart: false,
    description: "Maximum number of samples in a message.",
  }),
  seriesPerHostMax: key(integer({ min: 1, max: 10_000_000 }), {
    default: 50_000,
    restart: false,
    description:
      "Maximum number of active series of a host. Samples of additional series are rejected. A series ends with a stale marker or after 4 hours without a sample. Including ended series, a host may have 10 times as many.",
  }),
  seriesPerSourceMax: key(integer({ min: 1, max: 10_000_000 }), {
    default: 1_000_000,
    restart: false,
    description:
      "Replaces `limits.seriesPerHostMax` for series with an `instance` label, such as those of remote write and OTLP, because one exporter may report for a whole cluster.",
  }),
  labelsMax: key(integer({ min: 1, max: 256 }), {
    default: 128,
    restart: false,
    description: "Maximum number of labels of a series.",
  }),
  nameBytesMax: key(bytes({ min: 16, max: 64 * KiB }), {
    default: KiB,
    restart: false,
    description: "Maximum length of a metric name or label name.",
  }),
  labelValueBytesMax: key(bytes({ min: 16, max: 64 * KiB }), {
    default: 16 * KiB,
    restart: false,
    description: "Maximum length of a label value.",
  }),
  histogramBucketsMax: key(integer({ min: 1, max: 8_192 }), {
    default: 1_024,
    restart: false,
    description:
      "Maximum number of buckets of a native histogram. Each populated bucket also counts as a series.",
  }),
  streamsPerConnectionMax: key(integer({ min: 1, max: 10_000 }), {
    default: 64,
    restart: false,
    description: "Maximum number of concurrent streams on one connection.",
  }),
  connectionsPerAddressMax: key(integer({ min: 1, max: 100_000 }), {
    default: 1_024,
    restart: false,
    description:
      "Maximum number of connections from one IP address to each port. Close to it, queries and then writes are refused.",
  }),
  connectionsMax: key(integer({ min: 1, max: 1_000_000 }), {
    default: 4_096,
    restart: false,
    description:
      "Maximum number of connections to each port. Close to it, queries and then writes are refused.",
  }),
  httpIdleTimeoutMs: key(duration({ min: second, max: 60 * minute }), {
    default: 2 * minute,
    restart: false,
    description:
      "How long an HTTP/1.1 connection stays open between requests. Keep it above the idle timeout of a load balancer, or that returns sporadic 502s.",
  }),
  connectionBytesInFlightMax: key(bytes({ min: 64 * KiB, max: GiB }), {
    default: 8 * MiB,
    restart: false,
    description:
      "Maximum size of the reports that are received from one connection but not yet stored. At this limit the broker stops reading from the connection.",
  }),
  httpBodyBytesMax: key(bytes({ min: KiB, max: 32 * MiB }), {
    default: 4 * MiB,
    restart: false,
    description:
      "Maximum size of a request body of mon's own API on the HTTP port. Prometheus's query API accepts 10 MiB.",
  }),
};

/** The default of `query.samplesMax`. No query can read this many samples before its timeout. */
export const unlimitedSamples = 1_000_000_000_000;

/** Limits on queries. */
export const queryKeys: Keys<BrokerConfig["query"]> = {
  samplesMax: key(integer({ min: 1_000, max: unlimitedSamples }), {
    default: unlimitedSamples,
    restart: false,
    description:
      'Maximum number of samples that a query may read. By default only memory and time limit a query, except that "What changed?", remote read, rule replays and the alert history read at most 50 million.',
  }),
  memoryBytesMax: key(bytes({ min: 8 * MiB, max: 64 * GiB }), {
    default: GiB,
    restart: false,
    description:
      "Maximum memory that all queries, lists of labels and exports together may hold. One query may hold three quarters of it. With less than 4 GiB of memory, the default is a quarter of that.",
  }),
  workersMax: key(integer({ min: 0, max: 256 }), {
    default: 32,
    restart: false,
    description:
      "Maximum number of threads that evaluate PromQL. There is at most one for each core and, by default, for each GiB of memory. Rules have one more. With 0, the main thread evaluates everything.",
  }),
  concurrencyMax: key(integer({ min: 1, max: 256 }), {
    default: 8,
    restart: false,
    description:
      "Maximum number of concurrent queries. Up to 1,024 more wait until their timeout. Rules and short queries do not wait for them.",
  }),
  timeoutMs: key(duration({ min: 100, max: 10 * minute }), {
    default: 30 * second,
    restart: false,
    description: "How long a query may take.",
  }),
  cacheBytesMax: key(bytes({ min: 0, max: GiB }), {
    default: 64 * MiB,
    restart: false,
    description: "Size of the cache for results of range queries. 0 turns it off.",
  }),
};
