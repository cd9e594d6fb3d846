import type { HostEntry, HostLatest, HostSeries, HostsRequest, Matcher, SeriesSelector } from "@mon/store";
import type { OfEpoch, PeerReply } from "./peer.ts";

/** Which series a member is asked for. */
export interface PeerSeriesRequest extends OfEpoch {
  readonly selector: SeriesSelector;
}

/** Hosts whose last values are wanted. */
export interface PeerLatestRequest extends OfEpoch {
  readonly hostIds: readonly string[];
  /** Series that do not match may be left out. */
  readonly matchers?: readonly Matcher[];
}

/** Which hosts to list. */
export interface PeerHostsRequest extends OfEpoch {
  readonly request: HostsRequest;
}

/** Hosts that a member has. */
export interface HostPage {
  /** By id. */
  readonly hosts: readonly HostEntry[];
  /** All hosts that it has. */
  readonly total: number;
}

/** A broker, for queries about its hosts and series. Rejects when no reply came. */
export interface CataloguePeer {
  /** Host by host in order of id. A failure while it is consumed ends it with an error. */
  series(request: PeerSeriesRequest): Promise<PeerReply<AsyncIterable<HostSeries>>>;
  latest(request: PeerLatestRequest): Promise<PeerReply<readonly HostLatest[]>>;
  hosts(request: PeerHostsRequest): Promise<PeerReply<HostPage>>;
}

/** How a broker reaches the hosts and series of the others, and its own. */
export type CataloguePeersById = (nodeId: string) => CataloguePeer;
