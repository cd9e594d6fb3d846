import type { HostEntry, HostLatest, HostSeries, Matcher, MetricEntry, SeriesSelector } from "@mon/store";
import type { HostsRequest, LatestControl } from "@mon/store/internal";
import type { OfEpoch, PeerReply } from "./peer.ts";

/** Requests the series that match a selector. */
export interface PeerSeriesRequest extends OfEpoch {
  readonly selector: SeriesSelector;
  /** Lets the member list each target once, as a series without a name, instead of the series of that target. */
  readonly acceptsTargets?: boolean;
  /**
   * The name of a label, or `__name__`. Lets the member list each of its values once, instead of the series that have it: as a series
   * with only that label or name, of a host with an empty id.
   */
  readonly acceptsValuesOf?: string;
}

/** Requests the latest values of some hosts. */
export interface PeerLatestRequest extends OfEpoch {
  readonly hostIds: readonly string[];
  /** Series that do not match may be left out. */
  readonly matchers?: readonly Matcher[];
  /** Older values may be ignored. A member that has not owned a host for a while then need not load it from disk. */
  readonly sinceMs?: number | undefined;
  readonly control?: LatestControl | undefined;
}

/** Requests a page of hosts. */
export interface PeerHostsRequest extends OfEpoch {
  readonly request: HostsRequest;
}

/** A page of the hosts that a member stores. */
export interface HostPage {
  /** Sorted by id. */
  readonly hosts: readonly HostEntry[];
  /** The total number of hosts, on all pages. */
  readonly total: number;
}

/** Queries a broker about its hosts and series. A call rejects if no reply arrives. */
export interface CataloguePeer {
  /** Streams the series host by host, in order of host id. The iteration throws if the stream fails. */
  series(request: PeerSeriesRequest): Promise<PeerReply<AsyncIterable<HostSeries>>>;
  metrics(request: Pick<PeerSeriesRequest, "epoch" | "selector">): Promise<PeerReply<readonly MetricEntry[]>>;
  latest(request: PeerLatestRequest): Promise<PeerReply<readonly HostLatest[]>>;
  hosts(request: PeerHostsRequest): Promise<PeerReply<HostPage>>;
}

/** Returns the catalogue of a member, which may be this broker. */
export type CataloguePeersById = (nodeId: string) => CataloguePeer;
