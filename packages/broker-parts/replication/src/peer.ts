import type {
  Fragment,
  HostRuns,
  Matcher,
  Partition,
  Reduction,
  SampleSelector,
  SeriesColumn,
  TimeRange,
  WriteFate,
} from "@mon/store";
import type { Piece } from "@mon/store/driver";
import type { ContentId } from "./content.ts";
import type { Rings } from "./rings.ts";

/** What every request carries (R22). */
export interface OfEpoch {
  /** The epoch of the rings by which it was sent. */
  readonly epoch: number;
}

/** Fragments to be stored by the broker that gets them, which never forwards them (R21). */
export interface WriteRequest extends OfEpoch {
  readonly fragments: readonly Fragment[];
}

/** A stretch of one host; what it covers is bounded by the reader. */
export interface PeerReadRequest extends OfEpoch, TimeRange {
  readonly hostId: string;
  /** Only series that match, so that no others are sent; absent for all. */
  readonly matchers?: readonly Matcher[];
}

/** What one member holds. */
export interface PeerColumns {
  /** Several of one series do not overlap. */
  readonly columns: readonly SeriesColumn[];
  readonly conflicts: number;
  /** What the member knows to be lost, for people. */
  readonly missing: readonly string[];
}

/** A stretch of many hosts; what it covers is bounded by the reader. */
export interface PeerSelectRequest extends OfEpoch, TimeRange {
  readonly hostIds: readonly string[];
  readonly matchers: readonly Matcher[];
  readonly reduction?: Reduction | undefined;
  /** The id of the member that is asked. Given, it reduces only blocks of which it is the first owner, and names the others. */
  readonly owner?: string | undefined;
  /** Aborted when the answer is no longer wanted. */
  readonly signal: AbortSignal;
}

/** All samples of a selector. */
export interface PeerScanRequest extends OfEpoch {
  readonly selector: Omit<SampleSelector, "reduction" | "omits">;
  /** When given, `reduced` has the digests of blocks, and the samples of a block are only sent by one of its owners. */
  readonly digests?: DigestRequest | undefined;
}

/** Which blocks get a digest. The reader sends their samples to itself if it is an owner, and otherwise the first owner does. */
export interface DigestRequest {
  readonly readerId: string;
  /** The member that is asked. */
  readonly nodeId: string;
  /** Only blocks that end at or before this time. */
  readonly endMs: number;
}

/** What one member holds of many hosts. */
export interface PeerRuns {
  /** A host may come several times, and a series of it; their samples do not overlap. */
  readonly hosts: readonly Pick<HostRuns, "hostId" | "runs" | "reduced">[];
  /** What the member knows to be lost, for people. */
  readonly missing: readonly string[];
}

/** Which partitions to list. */
export interface PartitionsRequest extends OfEpoch {
  /** Only those that this member owns by the ring for writes. */
  readonly owner: string;
  /** Only those that end after this instant: what is past retention stays where it is (R26). */
  readonly keptFromMs: number;
  /** Given, only those that end at or before it, with checksums. */
  readonly closedBeforeMs?: number;
  /** Only those after this one. */
  readonly after?: Partition;
  /** At most so many; a reply of fewer is the last. */
  readonly limit: number;
}

/** A partition that a member holds something of. */
export interface HeldPartition extends Partition {
  /** Of what readers see of it, when it was asked for: 16 hexadecimal digits. See `partitionChecksum`. */
  readonly checksum?: string;
}

/** A partition, and pieces of it by name. */
export interface NamedPart {
  readonly partition: Partition;
  readonly ids: readonly ContentId[];
}

/** Names parts of partitions. They are answered in their order: the first always, the others while the message has room. */
export interface PartsRequest extends OfEpoch {
  readonly parts: readonly NamedPart[];
  /** Bytes of pieces that fill a message, whether they are sent or were only read. */
  readonly bytesMax: number;
}

/** What a member has of a partition, apart from what was named. */
export interface PulledPart {
  /** The names of all its pieces. */
  readonly manifest: readonly ContentId[];
  /** Those that were not named; the first of them, when there is no room for all. */
  readonly pieces: readonly Piece[];
}

/** Pieces of a partition, handed over whatever the host's limit of series. */
export interface GiveRequest extends OfEpoch {
  readonly partition: Partition;
  readonly pieces: readonly Piece[];
}

/** Which pieces a member has on disk, of those that were named. */
export interface Receipt {
  readonly held: number;
  /** Sum of the ids of those, modulo 2⁶⁴. */
  readonly sumHigh: number;
  readonly sumLow: number;
  readonly lacking: readonly ContentId[];
}

/** Every reply has the epoch of the broker that replies. */
export type PeerReply<Value> = OfEpoch &
  (
    | { readonly status: "ok"; readonly value: Value }
    /** The request is of an older epoch. Has the current rings, so that the sender can catch up. */
    | { readonly status: "wrongEpoch"; readonly rings: Rings }
    /** Not now. */
    | { readonly status: "unavailable"; readonly reason: string; readonly retryDelayMs: number }
  );

/** A broker as readers see it. Rejects when no reply came. */
export interface ReadPeer {
  read(request: PeerReadRequest): Promise<PeerReply<PeerColumns>>;
  /** The value is undefined when the broker cannot answer such a request, or finds it too large: then `read` is to be used. */
  select?(request: PeerSelectRequest): Promise<PeerReply<PeerRuns | undefined>>;
  /**
   * Batches of whole hosts, in order of id. A reply that is not `ok` is the last. The only value is undefined when the broker cannot
   * answer such a request.
   */
  scan?(request: PeerScanRequest): AsyncIterable<PeerReply<PeerRuns | undefined>>;
}

/**
 * A broker, for writing and copying. Rejects when no reply came; then the request may have been carried out or not, and can be
 * repeated. There is no call that deletes: each broker deletes its own copies only.
 */
export interface Peer {
  /** @returns one fate for each fragment, once it is on disk */
  write(request: WriteRequest): Promise<PeerReply<readonly WriteFate[]>>;
  /** In the order of `comparePartitions`. */
  partitions(request: PartitionsRequest): Promise<PeerReply<readonly HeldPartition[]>>;
  /** Pieces that the caller lacks. It names what it has. */
  pull(request: PartsRequest): Promise<PeerReply<readonly PulledPart[]>>;
  /** Which of the pieces named are on disk. */
  receipts(request: PartsRequest): Promise<PeerReply<readonly Receipt[]>>;
  /** Stores pieces, and answers when they are on disk. */
  give(request: GiveRequest): Promise<PeerReply<Receipt>>;
  /** The partitions that start in these ranges may lack samples. A broker without this call may have lost anything. */
  losses?(request: OfEpoch): Promise<PeerReply<readonly TimeRange[]>>;
}

/** How a broker reaches the others, and itself. */
export type PeersById = (nodeId: string) => Peer;
