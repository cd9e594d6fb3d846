import { getHeapStatistics } from "node:v8";
import type { BrokerConfig } from "@mon/config";
import type { BatcherOptions, IntakeOptions, IntakeRules } from "@mon/intake";
import { peerMessageBytesMax } from "@mon/rpc";
import type { Retention } from "@mon/store-node";

/** Derives the intake's batching options and validation rules from the configuration and the store's retention. */
export function intakeOptions(config: BrokerConfig, retention: Retention): IntakeOptions {
  const { dedupBytesMax } = config.intake;
  return {
    ...batcherOptions(config),
    dedupBytesMax,
    layoutBytesMax: layoutBytesMax(),
    rules: intakeRules(config, retention),
  };
}

/** The size of the layout cache of each of the intake's three readers: native reports, other protocols, and rules. */
export function layoutBytesMax(): number {
  return Math.floor(getHeapStatistics().heap_size_limit / 64);
}

/** How reports are gathered into writes. */
export function batcherOptions({ intake }: BrokerConfig): BatcherOptions {
  const { batchReportsMax, batchBytesMax, flushesInFlightMax, lingerMs, flushTimeoutMs } = intake;
  return { batchReportsMax, batchBytesMax, flushesInFlightMax, lingerMs, flushTimeoutMs };
}

/** Returns the limits on report bytes in flight: one for agents, and one for other brokers. */
export function budgetsOf({ intake }: BrokerConfig): { readonly agents: number; readonly peers: number } {
  const agents = intake.bytesInFlightMax || getHeapStatistics().heap_size_limit / 4;
  return { agents, peers: Math.max(peerMessageBytesMax, agents / 4) };
}

/** Derives the validation rules for reports. */
export function intakeRules({ intake, limits }: BrokerConfig, retention: Retention): Partial<IntakeRules> {
  return {
    behindMs: retention.shortestMs,
    ...(retention.hasRules && { behindMsOf: (hostId: string) => retention.of(hostId) }),
    ...(retention.hasSelectors && {
      behindMsOfSeries: (hostId, series) => retention.bySeries.of(hostId, series),
    }),
    aheadMs: intake.aheadMs,
    samplesMax: limits.samplesPerMessageMax,
    labelsMax: limits.labelsMax,
    histogramBucketsMax: limits.histogramBucketsMax,
    nameBytesMax: limits.nameBytesMax,
    labelValueBytesMax: limits.labelValueBytesMax,
    names: intake.keepNames ? "keep" : intake.names,
    units: intake.units,
    nan: intake.nan,
    infinite: intake.infinite,
    ranges: intake.ranges,
  };
}
