import type { Host, HostSource, HostState, Maintenance } from "./host.ts";
import { recordLabelsOf } from "./host-profile.ts";

/** The replicated record of a host: its identity and state. Only its owner knows results of checks and times of reports. */
export interface HostRecord {
  readonly key: string;
  readonly hostId: string | undefined;
  readonly addresses: readonly string[];
  /** Includes the profile of the host as a reserved label. */
  readonly labels: ReadonlyMap<string, string>;
  /**
   * The host's sources, sorted, with the duration of their leases. Only the owner knows when a lease began, so a renewal needs no
   * Raft write.
   */
  readonly sources: readonly { readonly source: HostSource; readonly leaseMs: number | undefined }[];
  readonly agentVersion: string | undefined;
  readonly state: HostState;
  readonly sinceMs: number;
  /** Why the host is in this state. */
  readonly reason: string;
  /** Whether the host sends heartbeats. Only then do missing heartbeats count as a failure. */
  readonly isBeating: boolean;
  /** Whether its state changes too often to be replicated, see `FlapDamping`. */
  readonly isFlapping: boolean;
  readonly maintenance: Maintenance | undefined;
}

export function recordOf(host: Host, isFlapping = false): HostRecord {
  const { key, hostId, addresses, agentVersion, state, sinceMs, maintenance } = host;
  const labels = recordLabelsOf(host);
  const reason = (host.transitions.at(-1)?.reason ?? "").slice(0, reasonMax);
  const isBeating = host.lastHeartbeatMs !== undefined;
  const sources = [...host.sources]
    .map(([source, { leaseMs }]) => ({ source, leaseMs }))
    .sort((a, b) => (a.source < b.source ? -1 : 1));
  const how = { state, sinceMs, reason, isBeating, isFlapping, maintenance };
  return { key, hostId, addresses, labels, sources, agentVersion, ...how };
}

/** Whether two records of a host have the same row. */
export function isSameRecord(a: HostRecord, b: HostRecord): boolean {
  if (a.sinceMs !== b.sinceMs || a.state !== b.state || a.labels.size !== b.labels.size) return false;
  for (const [name, value] of a.labels) if (b.labels.get(name) !== value) return false;
  return (
    a.hostId === b.hostId &&
    a.agentVersion === b.agentVersion &&
    a.reason === b.reason &&
    a.isBeating === b.isBeating &&
    a.isFlapping === b.isFlapping &&
    a.maintenance?.untilMs === b.maintenance?.untilMs &&
    a.maintenance?.by === b.maintenance?.by &&
    a.maintenance?.reason === b.maintenance?.reason &&
    a.addresses.length === b.addresses.length &&
    a.addresses.every((address, i) => address === b.addresses[i]) &&
    a.sources.length === b.sources.length &&
    a.sources.every(
      ({ source, leaseMs = 0 }, i) =>
        source === b.sources[i]!.source && leaseMs === (b.sources[i]!.leaseMs ?? 0),
    )
  );
}

/** Longer reasons are cut. */
const reasonMax = 200;

/** A record as a JSON array. This form is compact, which matters with many records. */
export type RecordRow = readonly [
  key: string,
  hostId: string | null,
  addresses: readonly string[],
  labels: readonly (readonly [string, string])[],
  /** 0 for no lease. */
  sources: readonly (readonly [HostSource, leaseMs: number])[],
  agentVersion: string | null,
  state: HostState,
  sinceMs: number,
  reason: string,
  /** 1 for {@link HostRecord.isBeating}, 2 for {@link HostRecord.isFlapping}, or their sum. */
  flags: 0 | 1 | 2 | 3,
  maintenance: readonly [untilMs: number | null, by: string, reason: string] | null,
];

/** Encodes a record as a row. The encoding is canonical: equal records give equal rows. */
export function rowOf(record: HostRecord): RecordRow {
  const { key, hostId, addresses, labels, sources, agentVersion, maintenance } = record;
  const { state, sinceMs, reason, isBeating, isFlapping } = record;
  return [
    key,
    hostId ?? null,
    addresses,
    [...labels].sort(([a], [b]) => (a < b ? -1 : 1)),
    sources.map(({ source, leaseMs = 0 }) => [source, leaseMs]),
    agentVersion ?? null,
    state,
    sinceMs,
    reason,
    isBeating ? (isFlapping ? 3 : 1) : isFlapping ? 2 : 0,
    maintenance === undefined ? null : [maintenance.untilMs ?? null, maintenance.by, maintenance.reason],
  ];
}

const states: ReadonlySet<unknown> = new Set<HostState>([
  "discovered",
  "identified",
  "registered",
  "healthy",
  "degraded",
  "suspect",
  "down",
  "forgotten",
]);
const sourceNames: ReadonlySet<unknown> = new Set<HostSource>(["scan", "multicast", "file", "api", "report"]);

const isText = (value: unknown, max: number): value is string =>
  typeof value === "string" && value.length <= max;
const isTime = (value: unknown): value is number => Number.isSafeInteger(value);
const isList = (value: unknown, max: number): value is unknown[] =>
  Array.isArray(value) && value.length <= max;
const isPair = (value: unknown): value is [unknown, unknown] => Array.isArray(value) && value.length === 2;

/** The record of a row by {@link rowOf}; undefined for an invalid row. */
export function recordOfRow(row: unknown): HostRecord | undefined {
  if (!Array.isArray(row) || row.length !== 11) return undefined;
  const [key, hostId, addresses, labels, sources, agentVersion, state, sinceMs, reason, flags, maintenance] =
    row;
  const isFine =
    isText(key, 320) &&
    key !== "" &&
    (hostId === null || isText(hostId, 128)) &&
    isList(addresses, 8) &&
    addresses.every((each) => isText(each, 320)) &&
    isList(labels, 64) &&
    labels.every((each) => isPair(each) && isText(each[0], 1_024) && isText(each[1], 2_048)) &&
    isList(sources, 5) &&
    sources.every((each) => isPair(each) && sourceNames.has(each[0]) && isTime(each[1]) && each[1] >= 0) &&
    (agentVersion === null || isText(agentVersion, 128)) &&
    states.has(state) &&
    isTime(sinceMs) &&
    isText(reason, reasonMax) &&
    (flags === 0 || flags === 1 || flags === 2 || flags === 3) &&
    (maintenance === null ||
      (isList(maintenance, 3) &&
        (maintenance[0] === null || isTime(maintenance[0])) &&
        isText(maintenance[1], 128) &&
        isText(maintenance[2], 1_024)));
  if (!isFine) return undefined;
  // Each field was checked above.
  const known = row as unknown as RecordRow;
  const maintained = known[10];
  return {
    key: known[0],
    hostId: known[1] ?? undefined,
    addresses: known[2],
    labels: new Map(known[3]),
    sources: known[4].map(([source, leaseMs]) => ({ source, leaseMs: leaseMs || undefined })),
    agentVersion: known[5] ?? undefined,
    state: known[6],
    sinceMs: known[7],
    reason: known[8],
    isBeating: (known[9] & 1) !== 0,
    isFlapping: (known[9] & 2) !== 0,
    maintenance:
      maintained === null
        ? undefined
        : { untilMs: maintained[0] ?? undefined, by: maintained[1], reason: maintained[2] },
  };
}
