import type { Outage } from "@mon/hostmgr/hosts";

/** The hosts whose reports have stopped. */
export interface HostSilence {
  /** Groups of hosts that stopped reporting together, the largest group first. */
  readonly outages: readonly Outage[];
  /**
   * Since when almost none of this broker's hosts has reported. While this is set, no host is marked as silent, because the
   * broker itself may be cut off.
   */
  readonly unheardSinceMs: number | undefined;
  /** Host ids that several machines report under. If only one of those machines stops, that goes unnoticed. */
  readonly mixed?: readonly string[];
}
