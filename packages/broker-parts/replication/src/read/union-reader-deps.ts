import type { SeriesSelector } from "@mon/store";
import type { LostData } from "../lost-data.ts";
import type { ReadPeer } from "../peer.ts";
import type { RingView } from "../ring-view.ts";
import type { CopyDivision } from "../shares/copy-shares.ts";
import type { RelianceDeps } from "./reliance.ts";

/** The dependencies that all reads from several members share. */
export interface UnionReaderDeps extends RelianceDeps {
  readonly book: RingView;
  readonly peers: (nodeId: string) => ReadPeer;
  /** Returns the members from which alone the hosts of a large selection can be read. By default all copies are read. */
  readonly divide?: ((selector: SeriesSelector) => Promise<CopyDivision | undefined>) | undefined;
  /** A scan names these losses, whichever members respond. */
  readonly lostData?: LostData | undefined;
}
