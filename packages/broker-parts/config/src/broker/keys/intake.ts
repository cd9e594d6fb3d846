import { key } from "../../key.ts";
import type { Keys } from "../../schema.ts";
import { day, GiB, KiB, MiB, minute, second } from "../../units.ts";
import { boolean, bytes, duration, integer, list, oneOf, text } from "../../value-type.ts";
import type { BrokerConfig } from "../config.ts";
import {
  attributeName,
  histogramRangeRule,
  labelName,
  policy,
  rangeRule,
  streamLabel,
  unitRule,
} from "../values.ts";

/** How reports are validated and batched. */
export const intakeKeys: Keys<BrokerConfig["intake"]> = {
  batchReportsMax: key(integer({ min: 1, max: 100_000 }), {
    default: 500,
    restart: false,
    description: "Maximum number of reports in one write to the store.",
  }),
  batchBytesMax: key(bytes({ min: 4 * KiB, max: 64 * MiB }), {
    default: MiB,
    restart: false,
    description: "Maximum size of one write to the store. A larger report is written alone.",
  }),
  flushesInFlightMax: key(integer({ min: 1, max: 64 }), {
    default: 2,
    restart: false,
    description:
      "Maximum number of concurrent writes to the store. Reports that arrive meanwhile form the next batch.",
  }),
  lingerMs: key(duration({ min: 0, max: minute }), {
    default: 0,
    restart: false,
    description:
      "How long a batch waits for more reports before it is written. This delays each acknowledgement.",
  }),
  flushTimeoutMs: key(duration({ min: 100, max: 5 * minute }), {
    default: 5 * second,
    restart: false,
    description:
      "How long a report may wait for its write, and how long the write may take, before the sender is asked to retry.",
  }),
  bytesInFlightMax: key(bytes({ min: 0, max: 1_024 * GiB }), {
    default: 0,
    restart: false,
    description:
      "Maximum size of the reports that are received but not yet stored, over all connections. 0 means a quarter of the heap.",
  }),
  aheadMs: key(duration({ min: 0, max: day }), {
    default: 10 * minute,
    restart: false,
    description: "How far a report's timestamp may be ahead of the broker's clock.",
  }),
  names: key(oneOf("translate", "reject"), {
    default: "translate",
    restart: false,
    description:
      "Whether OpenTelemetry's names are translated (`system.cpu.utilization` to `system_cpu_utilization_ratio`) or rejected.",
  }),
  keepNames: key(boolean(), {
    default: false,
    restart: false,
    description:
      "Whether every metric and label name is stored as it is sent, by every protocol. `intake.names` is then ignored.",
  }),
  units: key(list(unitRule, { of: "unit rules", itemsMax: 1_000 }), {
    default: [],
    restart: false,
    description:
      'Units to append to translated names: `{ metric, unit }`, where `metric` may contain `*` and `?`, and `unit` is a UCUM unit such as `By`, `s` or `"1"`. The units of OpenTelemetry\'s system metrics are built in.',
  }),
  nan: key(policy, {
    default: "reject",
    restart: false,
    description: "What happens to samples that are NaN. Remote write, OTLP and scrapes always keep them.",
  }),
  infinite: key(policy, {
    default: "reject",
    restart: false,
    description: "What happens to infinite samples. Remote write, OTLP and scrapes always keep them.",
  }),
  dedupBytesMax: key(bytes({ min: 64 * KiB, max: 16 * GiB }), {
    default: 32 * MiB,
    restart: true,
    description: "Memory for recognising repeated reports. With less, more duplicates reach the store.",
  }),
  ranges: key(list(rangeRule, { of: "range rules", itemsMax: 1_000 }), {
    default: [],
    restart: false,
    description:
      "Valid ranges of values: `{ metric, min, max, action }`, where `metric` may contain `*` and `?`. A sample outside its range is dropped (`action: drop`) or marked as an outlier (`action: mark`).",
  }),
};

/** How OpenTelemetry's metrics are converted. */
export const otlpKeys: Keys<NonNullable<BrokerConfig["otlp"]>> = {
  promoteResourceAttributes: key(list(attributeName, { of: "attribute names", itemsMax: 64 }), {
    default: [],
    restart: false,
    description:
      "Resource attributes that become labels of every series of their resource, such as `service.version`. Without `service.instance.id`, those that identify a process, container or pod always do.",
  }),
  histogramRanges: key(list(histogramRangeRule, { of: "histogram ranges", itemsMax: 1_000 }), {
    default: [],
    restart: false,
    description:
      "Ranges in which exponential histograms get classic buckets: `{ metric, min, max }`, where `metric` is the name as sent and may contain `*` and `?`. The default range depends on the unit.",
  }),
  nativeHistograms: key(boolean(), {
    optional: "true, with two exceptions",
    restart: false,
    description:
      "Stores exponential histograms as native histograms, instead of converting them to classic buckets. If it is unset, the classic form applies with `otlp.histogramRanges`, and in a store that had such series when it was upgraded to 0.6.0.",
  }),
  nativeDeltas: key(boolean(), {
    default: false,
    restart: false,
    description:
      "Stores data points with delta temporality as they are, instead of rejecting them. Query them with `sum_over_time`.",
  }),
  streamLabels: key(list(streamLabel, { of: "parts of a stream's identity", itemsMax: 4 }), {
    optional: "the labels that keep senders apart",
    restart: false,
    description:
      "Replaces the [default labels of streams](integrations.md#labels-that-keep-streams-apart) with some of `scope`, `unit`, `type`, and `start_time` for senders without `service.instance.id`. A change starts new series.",
  }),
};

/** How one replica of each HA pair of Prometheus servers is elected. */
export const haKeys: Keys<NonNullable<BrokerConfig["ha"]>> = {
  replicaLabel: key(
    text({
      what: "a label name other than __name__,",
      lengthMax: 128,
      accepts: (name) => labelName.safeParse(name).success,
    }),
    {
      optional: "`__replica__` and `prometheus_replica`",
      restart: false,
      description:
        "External label that distinguishes the replicas of an [HA pair](ha-pairs.md). Remote write keeps one replica of each series, and drops this label. To store all replicas, name a label that no sender has.",
    },
  ),
  groupLabels: key(list(labelName, { of: "label names", itemsMax: 8 }), {
    default: ["cluster", "prometheus"],
    restart: false,
    description:
      "External labels that identify a group of replicas. With an explicit `ha.replicaLabel`, a series that has none of them is stored as it is sent. With an empty list, all replicas form one group.",
  }),
  failoverTimeoutMs: key(duration({ min: 5 * second, max: 30 * minute }), {
    default: 30 * second,
    restart: false,
    description:
      "How long the elected replica may be silent before another is elected. It must exceed the time between a replica's writes.",
  }),
};
