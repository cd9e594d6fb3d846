import type { Outage } from "@mon/hostmgr/hosts";

/** The hosts whose reports have stopped. */
export interface HostSilence {
  /** Hosts that fell silent together, the most first. */
  readonly outages: readonly Outage[];
  /** Since when nearly none of this broker's hosts has reported; then none is called silent, as the broker may be cut off. */
  readonly unheardSinceMs: number | undefined;
  /** The ids under which several machines report. The silence of one of them goes unnoticed. */
  readonly mixed?: readonly string[];
}
