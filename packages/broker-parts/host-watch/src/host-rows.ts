import type { Host } from "@mon/hostmgr/hosts";
import type { HostEntry } from "@mon/store";

/** A host as `/api/v1/hosts` shows it. */
export interface HostRow {
  /** Its id; until that is known, its address in brackets. */
  readonly hostId: string;
  /** The time of its newest stored report; 0 without any. */
  readonly lastSeenMs: number;
  readonly series: number;
  readonly metadata: Readonly<Record<string, string>>;
  /** This and the fields below are set for hosts that are watched. */
  readonly state?: Host["state"];
  readonly stateSinceMs?: number;
  readonly stateReason?: string;
  readonly addresses?: readonly string[];
  readonly labels?: Readonly<Record<string, string>>;
  readonly sources?: readonly string[];
}

/** Which hosts to list: the same request that the store got. */
export interface HostRowsRequest {
  readonly prefix: string;
  readonly after?: string;
  readonly limit: number;
}

/**
 * A page of hosts by id: those in the store, and watched hosts that have not reported. O(watched).
 *
 * @param stored - the store's answer to the same request
 * @returns at most `limit` rows, and `after` for the next page
 */
export function hostRows(
  stored: readonly HostEntry[],
  watched: Iterable<Host>,
  { prefix, after = "", limit }: HostRowsRequest,
): { readonly rows: readonly HostRow[]; readonly next: string | null } {
  const rows = new Map<string, HostRow>(stored.map((entry) => [entry.hostId, entry]));
  // After a full page of the store there may be more stored hosts: watched hosts beyond it belong to the next page.
  const last = stored.length === limit ? stored.at(-1)!.hostId : undefined;
  const inRange: Host[] = [];
  for (const host of watched) {
    const { key } = host;
    if (key.startsWith(prefix) && key > after && (last === undefined || key <= last)) inRange.push(host);
  }
  for (const host of inRange.sort((a, b) => (a.key < b.key ? -1 : 1)).slice(0, limit + 1)) {
    const { key } = host;
    const entry = rows.get(key) ?? { hostId: key, lastSeenMs: 0, series: 0, metadata: {} };
    rows.set(key, { ...entry, ...watchedPart(host) });
  }
  const sorted = [...rows.values()].sort((a, b) => (a.hostId < b.hostId ? -1 : 1));
  const page = sorted.slice(0, limit);
  const isMore = sorted.length > limit || last !== undefined;
  return { rows: page, next: isMore ? page.at(-1)!.hostId : null };
}

function watchedPart({ state, sinceMs, transitions, addresses, labels, sources }: Host): Partial<HostRow> {
  return {
    state,
    stateSinceMs: sinceMs,
    stateReason: transitions.at(-1)?.reason ?? "",
    addresses,
    labels: Object.fromEntries(labels),
    sources: [...sources.keys()],
  };
}
