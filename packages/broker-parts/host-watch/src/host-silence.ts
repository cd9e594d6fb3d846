import type { Outage } from "@mon/hostmgr/hosts";

/** The hosts whose reports have stopped. */
export interface HostSilence {
  /** Groups of hosts that stopped reporting together, the largest group first. */
  readonly outages: readonly Outage[];
  /** The hosts that are overdue but not down yet, sorted. Those in maintenance are left out. */
  readonly suspect?: readonly string[];
  /** Since when almost none of a standalone broker's hosts has reported. It is set for as long as they are only suspect. */
  readonly unheardSinceMs: number | undefined;
  /** Since when this member of a cluster has reached neither peers nor hosts. */
  readonly isolatedSinceMs?: number | undefined;
  /** Host ids that several machines report under. If only one of those machines stops, that goes unnoticed. */
  readonly mixed?: readonly string[];
}
