import type { Clock } from "@mon/base";
import type { ReadPeer } from "./peer.ts";
import type { RingView } from "./ring-view.ts";

/** What reads from several members work with. */
export interface UnionReaderDeps {
  readonly book: RingView;
  readonly peers: (nodeId: string) => ReadPeer;
  readonly clock: Clock;
}
