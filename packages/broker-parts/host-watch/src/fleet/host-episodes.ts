import { setImmediate as nextTurn } from "node:timers/promises";
import type { Host, HostState } from "@mon/hostmgr/hosts";
import { type QueryView, queryRange } from "@mon/query";
import { isInternalHost } from "@mon/store/internal";
import { hostStates } from "../host-message.ts";

/** An uninterrupted period in which a host was degraded, suspect or down. */
export interface HostEpisode {
  readonly key: string;
  /** The worst state in the period. */
  readonly state: HostState;
  readonly startMs: number;
  /** Undefined while the episode is ongoing. */
  readonly endMs: number | undefined;
}

/** A change of a host's state. */
export interface StateChange {
  readonly atMs: number;
  readonly to: HostState;
}

/** A range of time, in milliseconds since the Unix epoch. */
interface Range {
  readonly startMs: number;
  readonly endMs: number;
}

/** The unhealthy states, from least to most severe. */
const unhealthy: readonly HostState[] = ["degraded", "suspect", "down"];
/** How far before a range state changes are read. An episode that began even earlier, and has ended since, is not found. */
const lookBackMs = 604_800_000;

export function isUnhealthy(state: HostState): boolean {
  return unhealthy.includes(state);
}

/**
 * Reads the state changes that the brokers have stored, from a week before `startMs` until `endMs`.
 *
 * @returns the changes by host key, unordered
 */
export async function readStateChanges(
  view: QueryView,
  request: Range & { readonly brokerIds: readonly string[]; readonly signal: AbortSignal },
): Promise<Map<string, StateChange[]>> {
  const { startMs, endMs, brokerIds, signal } = request;
  const query = { name: "mon_host_state", startMs: Math.max(0, startMs - lookBackMs), endMs, stepMs: 0 };
  const changes = new Map<string, StateChange[]>();
  for await (const slices of queryRange(view, query, { signal, breathe: nextTurn })) {
    for (const { hostId, series, timestampsMs, values } of slices) {
      const key = series.labels.find(({ name }) => name === "host")?.value;
      // Any sender can write this metric name, so only the series written by brokers are trusted.
      if (key === undefined || !(brokerIds.includes(hostId) || isInternalHost(hostId))) continue;
      const ofHost = changes.get(key) ?? [];
      changes.set(key, ofHost);
      for (const [index, atMs] of timestampsMs.entries()) {
        const to = hostStates.nameOf(values[index]!);
        if (to !== undefined) ofHost.push({ atMs, to });
      }
    }
  }
  return changes;
}

/**
 * Returns the episodes that overlap a range, the latest first.
 *
 * @param stored - the stored changes up to now; those of the last few seconds are not stored yet
 * @param hosts - the current state of the hosts
 */
export function episodesIn(
  { startMs, endMs }: Range,
  stored: ReadonlyMap<string, readonly StateChange[]>,
  hosts: Iterable<Pick<Host, "key" | "state" | "sinceMs">>,
): HostEpisode[] {
  const present = new Map<string, StateChange>();
  for (const { key, state, sinceMs } of hosts)
    if (isUnhealthy(state) || stored.has(key)) present.set(key, { atMs: sinceMs, to: state });
  return [...new Set([...stored.keys(), ...present.keys()])]
    .flatMap((key) => {
      const changes = (stored.get(key) ?? []).toSorted((a, b) => a.atMs - b.atMs);
      // A host that was removed has no final change, so its last episode ends with its last change.
      const last = present.get(key) ?? { atMs: changes.at(-1)?.atMs ?? 0, to: "forgotten" };
      return episodesOf(key, [...changes, last]);
    })
    .filter((episode) => episode.startMs <= endMs && (episode.endMs ?? endMs) >= startMs)
    .sort((a, b) => b.startMs - a.startMs || (a.key < b.key ? -1 : 1));
}

function episodesOf(key: string, changes: readonly StateChange[]): HostEpisode[] {
  const episodes: HostEpisode[] = [];
  let open: HostEpisode | undefined;
  for (const { atMs, to } of changes) {
    if (isUnhealthy(to)) {
      const isWorse = open === undefined || unhealthy.indexOf(to) > unhealthy.indexOf(open.state);
      if (isWorse)
        open = { key, state: to, startMs: Math.min(open?.startMs ?? atMs, atMs), endMs: undefined };
    } else if (open !== undefined) {
      episodes.push({ ...open, endMs: Math.max(atMs, open.startMs) });
      open = undefined;
    }
  }
  return open === undefined ? episodes : [...episodes, open];
}
