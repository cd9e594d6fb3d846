import {
  agreedCommandVersion,
  type ClusterState,
  longTermStorageSince,
  membersWithout,
  nativeHistogramsSince,
} from "@mon/cluster";
import type { ChunkVersion } from "@mon/store";
import { agreedChunkVersion, agreedDirectoryFormat } from "./agreement.ts";

/** The formats that a member may write, because all members read them. */
export class AgreedFormats {
  readonly #state: () => ClusterState;

  constructor(state: () => ClusterState) {
    this.#state = state;
  }

  /** The newest version of chunks that all members read. */
  get chunkVersion(): ChunkVersion {
    return agreedChunkVersion(this.#state());
  }

  /** The newest format of store directories that all members open. */
  get directoryFormat(): 2 | 3 {
    return agreedDirectoryFormat(this.#state());
  }

  /** Whether all members accept fragments with columns, and open journals that have them. */
  get allowsColumns(): boolean {
    return agreedCommandVersion(this.#state()) >= longTermStorageSince;
  }

  /**
   * Whether all members keep the parts of native histograms together, and hide them. It is `pending` if no known member is too old, but
   * this broker has yet to learn that the cluster has agreed on it.
   */
  get allowsHistograms(): boolean | "pending" {
    if (agreedCommandVersion(this.#state()) >= nativeHistogramsSince) return true;
    return membersWithout(nativeHistogramsSince, this.#state()).length === 0 && "pending";
  }
}
