import type { HostLatest, HostResources, LatestValue, WatchedHost } from "@mon/proto";
import type { Labels } from "../charts/vital.ts";
import { type Freshness, freshnessOf } from "../common/freshness.ts";

/** Last values of a host's vitals; what it does not report is missing. */
export type VitalValues = Readonly<Pick<HostResources, "cpu" | "memory" | "disk" | "load">>;

/** One metric of a host that has no vitals. */
export interface RecentMetric {
  readonly name: string;
  readonly value: number;
}

/** A host as the page knows it. */
export interface HostRow {
  /** Its id; until that is known, its address in brackets. */
  readonly id: string;
  /** Its state, by the broker. */
  readonly watched: WatchedHost;
  /** Its newest instant; 0 when it has never reported. */
  readonly lastSeenMs: number;
  /** The least distance of two newest instants that the page has seen; null before the second. */
  readonly intervalMs: number | null;
  readonly freshness: Freshness;
  readonly vitals: VitalValues;
  /** Its newest metrics, for a host without vitals. */
  readonly recent: readonly RecentMetric[];
}

/** What a row is made from. */
export interface HostRowParts {
  readonly watched: WatchedHost;
  /** Undefined for a host without vitals. */
  readonly resources?: HostResources | undefined;
  /** Its last values; undefined when none were read. */
  readonly latest: HostLatest | undefined;
  /** The row that it had; undefined for a newcomer. */
  readonly before: HostRow | undefined;
  /** The broker's clock when all of this was read. */
  readonly asOfMs: number;
}

/** The most recent metrics that are kept of a host without vitals. */
const RECENT_MAX = 3;

/** Labels as a map. */
export function labelsOf(labels: readonly { name: string; value: string }[]): Labels {
  return new Map(labels.map(({ name, value }) => [name, value]));
}

/** A host's row from the broker's present answer and earlier ones. */
export function hostRow({ watched, resources, latest, before, asOfMs }: HostRowParts): HostRow {
  const lastSeenMs = Math.max(
    before?.lastSeenMs ?? 0,
    Number(resources?.lastSeenMs ?? latest?.lastSeenMs ?? watched.lastReportMs),
  );
  const intervalMs = intervalAfter(before, lastSeenMs);
  return {
    id: watched.key,
    watched,
    lastSeenMs,
    intervalMs,
    vitals: resources ?? {},
    freshness: freshnessOf(lastSeenMs, asOfMs, intervalMs),
    recent: newestOf(latest?.values ?? []),
  };
}

function intervalAfter(before: HostRow | undefined, lastSeenMs: number): number | null {
  if (before === undefined || before.lastSeenMs === 0 || lastSeenMs === before.lastSeenMs)
    return before?.intervalMs ?? null;
  return Math.min(lastSeenMs - before.lastSeenMs, before.intervalMs ?? Number.POSITIVE_INFINITY);
}

function newestOf(values: readonly LatestValue[]): RecentMetric[] {
  return values
    .filter((value) => value.sample !== undefined)
    .sort((a, b) => Number(b.timestampMs - a.timestampMs))
    .slice(0, RECENT_MAX)
    .map(({ sample }) => ({ name: sample!.name, value: sample!.value }));
}
