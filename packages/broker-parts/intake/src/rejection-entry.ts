import type { Fragment } from "@mon/store";

/** Where a write comes from. */
export interface Sender {
  /** `mon`, `remote_write`, `otlp` or `import`; `unknown` if the write failed before that was clear. */
  readonly protocol: string;
  /** The address without its port; absent or empty if it is not known. */
  readonly address?: string;
}

/** One call of a program that may forward the reports of several hosts. The object identifies the call. */
export interface SenderLink {
  /** The program and its address, such as `Prometheus at 10.0.0.5`. Several programs may have the same. */
  readonly name: string;
  /** Identifies the call's connection, unless a proxy may share that between senders. */
  readonly connection: object | undefined;
  /** Whether the call lasts as long as its sender is connected. */
  readonly isStream?: boolean;
  /** Whether the protocol is that of scrapers, which report a dead host with an `up` of 0. */
  readonly isScraper?: boolean;
  /** Some of the sender's hosts, if brokers get only the series of those that they own. */
  readonly hostIds?: readonly string[];
  /** Whether the whole call has several hosts, of which this broker may get only one. */
  readonly hasSeveralHosts?: boolean;
}

/** A sender, and how its samples are compared with those that are stored for the same timestamps. */
export type CheckedSender = Sender &
  Pick<Fragment, "conflictCheck"> & { readonly link?: SenderLink | undefined };

/** What is known of a write that was refused, rejected or marked. */
export interface RejectionDetail extends Pick<Sender, "address"> {
  /** Absent or empty if the write was not read that far. */
  readonly hostId?: string;
  /** The metric name; absent or empty for whole reports and requests. */
  readonly name?: string;
  readonly message: string;
}

/** Similar rejections, with the address and the message of the last one. */
export interface RejectionEntry extends Required<Sender & RejectionDetail> {
  /** A `Reason`, or another cause such as `unauthenticated` or `outlier`. */
  readonly cause: string;
  /** The number of samples, reports, requests or connections, whichever was turned away as a whole. */
  readonly count: number;
  /** Milliseconds since the Unix epoch. */
  readonly firstMs: number;
  readonly lastMs: number;
}

/** An entry is forgotten this long after its last rejection. */
const keptMs = 3_600_000;
/** Entries that are further in the future are from before the clock was set back, and would look current for that long. */
const aheadMsMax = 60_000;

/** Returns the entries that have not expired. */
export function stillKept(entries: readonly RejectionEntry[], nowMs: number): RejectionEntry[] {
  return entries.filter(({ lastMs }) => nowMs - lastMs < keptMs && lastMs - nowMs < aheadMsMax);
}

/** Identifies the sender of an entry: by its host if that is known, and otherwise by its address. */
export function senderOf({ hostId, address }: Pick<RejectionEntry, "hostId" | "address">): string {
  return hostId || address;
}

/** Adds a later entry to the one at `index`, or appends it if `index` is −1. */
export function addAt(entries: RejectionEntry[], index: number, later: RejectionEntry): void {
  const earlier = entries[index];
  if (earlier === undefined) entries.push(later);
  else entries[index] = { ...later, firstMs: earlier.firstMs, count: earlier.count + later.count };
}
