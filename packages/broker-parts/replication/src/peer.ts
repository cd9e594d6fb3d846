import type { Fragment, HostRuns, Partition, SampleSelector, TimeRange, WriteFate } from "@mon/store";
import type { Piece, Reduction } from "@mon/store/internal";
import type { ContentId } from "./content.ts";
import type { HourChecksum } from "./hour-checksums.ts";
import type { Rings } from "./rings.ts";

/** What every request carries (R22). */
export interface OfEpoch {
  /** The sender's epoch. */
  readonly epoch: number;
}

/** Fragments for the receiver to store. The receiver never forwards them (R21). */
export interface WriteRequest extends OfEpoch {
  readonly fragments: readonly Fragment[];
}

/** Requests all samples that match a selector. */
export interface PeerScanRequest extends OfEpoch {
  readonly selector: Omit<SampleSelector, "reduction" | "omits">;
  /** If set, the reply holds the digests of blocks, and only one owner of a block sends its samples. */
  readonly digests?: DigestRequest | undefined;
  /** Allows the member to report a host as {@link PeerRuns.largeHost} instead of sending more than this many of its samples, or too many series. */
  readonly hostSamplesMax?: number | undefined;
}

/** Selects the blocks that get a digest. Their samples come from the reader if it is an owner, and otherwise from the first owner. */
export interface DigestRequest {
  readonly readerId: string;
  /** The member that is asked. */
  readonly nodeId: string;
  /** Members that are not expected to respond. The next owner sends their blocks. */
  readonly absentIds?: readonly string[] | undefined;
  /** Only blocks that end at or before this time get a digest. */
  readonly endMs: number;
  /** Lets the member reduce the samples of the blocks that get a digest. The digests still cover all samples. */
  readonly reduction?: Reduction | undefined;
}

/** The samples that one member holds of many hosts. */
export interface PeerRuns {
  /** A host, and a series of a host, may appear several times. Their samples do not overlap. */
  readonly hosts: readonly (Pick<HostRuns, "hostId" | "runs"> & {
    /**
     * In a scan with digests, four signed 32-bit integers for each block, in order of time: the hour since the Unix epoch in which it
     * starts, the two halves of its digest, and 1 if its samples are omitted or else 0.
     */
    readonly digests?: readonly number[];
  })[];
  /** In a scan, a host that follows `hosts` and is too large to be sent, with the number of shards in which to request it. */
  readonly largeHost?: { readonly hostId: string; readonly shards: number } | undefined;
  /** In the first batch of a scan, the targets of all batches, if the member knows them. */
  readonly targets?: HostRuns["targets"];
  /** Human-readable descriptions of data that the member knows to be lost. */
  readonly missing: readonly string[];
}

/** Requests a page of the partitions that a member holds. */
export interface PartitionsRequest extends OfEpoch {
  /** Lists only partitions that this member owns under the ring for writes. */
  readonly owner: string;
  /** Lists only partitions that end after this time, so that expired data is not copied (R26). */
  readonly keptFromMs: number;
  /** If set, lists only partitions that end at or before this time, and adds their checksums. Only 0.5.0 sets it. */
  readonly closedBeforeMs?: number;
  /** The pagination cursor: the page starts after this partition. */
  readonly after?: Partition;
  /** The page size. A shorter page is the last one. */
  readonly limit: number;
}

/** Requests the checksums of the partitions that start in a range, and that a member owns under the ring for writes. */
export interface HourChecksumsRequest extends OfEpoch, TimeRange {
  readonly owner: string;
}

/** Requests one checksum for each of some partitions. */
export interface ChecksumsRequest extends OfEpoch {
  /** In the order of `comparePartitions`. */
  readonly partitions: readonly Partition[];
  /** Asks for `partitionChecksum`, which decodes the samples. The stored checksums cost far less, but can differ between equal copies. */
  readonly isFolded: boolean;
}

/** A partition of which a member holds data. */
export interface HeldPartition extends Partition {
  /** The result of `partitionChecksum`, if it was requested: 16 hexadecimal digits. */
  readonly checksum?: string;
}

/** A partition and the content ids of some of its pieces. */
export interface NamedPart {
  readonly partition: Partition;
  readonly ids: readonly ContentId[];
}

/** A request about several partitions. They are answered in order: the first always, and the others while the reply has room. */
export interface PartsRequest extends OfEpoch {
  readonly parts: readonly NamedPart[];
  /** The reply is full once this many bytes of pieces have been read, whether or not they are sent. */
  readonly bytesMax: number;
}

/** The reply to a pull, for one partition. */
export interface PulledPart {
  /** The content ids of all pieces that the member holds. */
  readonly manifest: readonly ContentId[];
  /** The pieces that the request did not list, as far as they fit into the reply. */
  readonly pieces: readonly Piece[];
}

/** Some pieces of a partition. */
export interface GivenPart {
  readonly partition: Partition;
  readonly pieces: readonly Piece[];
}

/** Pieces for the receiver to store, regardless of the host's series limit. */
export interface GiveRequest extends OfEpoch {
  /** At least one, and each of another partition. */
  readonly parts: readonly GivenPart[];
}

/** Confirms which of the listed pieces a member has on disk. */
export interface Receipt {
  readonly held: number;
  /** The sum of the ids of the held pieces, modulo 2⁶⁴. */
  readonly sumHigh: number;
  readonly sumLow: number;
  readonly lacking: readonly ContentId[];
}

/** Every reply has the epoch of the broker that replies. */
export type PeerReply<Value> = OfEpoch &
  (
    | { readonly status: "ok"; readonly value: Value }
    /** The request had an older epoch. The reply carries the current rings, so that the sender can catch up. */
    | { readonly status: "wrongEpoch"; readonly rings: Rings }
    /** The broker cannot serve the request now, and the sender may retry. */
    | { readonly status: "unavailable"; readonly reason: string; readonly retryDelayMs: number }
  );

/** The read call of a broker. It rejects if no reply arrives. */
export interface ReadPeer {
  /**
   * Streams batches of whole hosts, in order of id. A reply that is not `ok` ends the stream. The samples of a batch are valid only until
   * the next batch is requested.
   */
  scan(request: PeerScanRequest): AsyncIterable<PeerReply<PeerRuns>>;
}

/**
 * The write and copy calls of a broker. A call rejects if no reply arrives. The request may or may not have been executed then,
 * and is safe to retry. No call deletes data: each broker deletes only its own copies.
 */
export interface Peer {
  /** @returns one result for each fragment, once it is on disk */
  write(request: WriteRequest): Promise<PeerReply<readonly WriteFate[]>>;
  /** Lists partitions in the order of `comparePartitions`. */
  partitions(request: PartitionsRequest): Promise<PeerReply<readonly HeldPartition[]>>;
  /** Lists the first hours of the range that have such partitions. The value is undefined if its store keeps no checksums. */
  hourChecksums(request: HourChecksumsRequest): Promise<PeerReply<readonly HourChecksum[] | undefined>>;
  /** The value is undefined if the member is of a release without this call. */
  checksums(request: ChecksumsRequest): Promise<PeerReply<readonly bigint[] | undefined>>;
  /** Returns the pieces that the caller lacks. The request lists those that it has. */
  pull(request: PartsRequest): Promise<PeerReply<readonly PulledPart[]>>;
  /** Returns which of the listed pieces are on disk. */
  receipts(request: PartsRequest): Promise<PeerReply<readonly Receipt[]>>;
  /**
   * Stores pieces, and answers when they are on disk. A part that could not be stored has an empty receipt, unless all have failed.
   * A member of 0.5.0 answers only for the first part.
   */
  give(request: GiveRequest): Promise<PeerReply<readonly Receipt[]>>;
  /** Lists time ranges in which partitions may lack samples. */
  losses(request: OfEpoch): Promise<PeerReply<readonly TimeRange[]>>;
}

/** Returns the peer for a member, which may be this broker. */
export type PeersById = (nodeId: string) => Peer;
