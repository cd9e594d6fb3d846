import { type Clock, sleep, type TokenBucket } from "@mon/base/internal";
import type { Partition } from "@mon/store";
import { isIntact, type Piece } from "@mon/store/internal";
import { callWithin, valueIn } from "./call.ts";
import { type ContentId, contentIdOf, contentKey, Sum64, sumOf } from "./content.ts";
import { ReplicationError } from "./errors.ts";
import { OwnPart } from "./own-part.ts";
import type { NamedPart, Peer, PeerReply, PeersById, PulledPart, Receipt } from "./peer.ts";
import { type ReplicaStore, readablePart } from "./replica-store.ts";
import type { RingView } from "./ring-view.ts";

export interface CopierDeps {
  readonly store: ReplicaStore;
  readonly book: RingView;
  readonly peers: PeersById;
  readonly clock: Clock;
  /** The rate limit that all copying on this broker shares. */
  readonly throttle: TokenBucket;
}

export interface CopierOptions {
  /** How long to wait for a peer, in milliseconds. Default 30,000, because a healthy peer can be slow to read from a busy disk. */
  readonly timeoutMs?: number;
  /** A message is sent once its pieces reach this many bytes. Default 1 MiB. */
  readonly batchBytesMax?: number;
}

/** What one message transferred. */
export interface Copied {
  /** The number of partitions that this message completed. */
  readonly partitions: number;
  readonly pieces: number;
  readonly bytes: number;
}

/** Options of one copy. */
export interface CopyOptions {
  /** The epoch that the requests carry. */
  readonly epoch: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Copies pieces of partitions between this broker and others, by content id. Only missing pieces are sent, so an interrupted copy
 * resumes where it stopped. A copy is complete when every piece of the manifest has been acknowledged as on disk (R24). Most
 * partitions are small, so one message carries many.
 */
export class Copier {
  readonly #deps: CopierDeps;
  readonly #timeoutMs: number;
  readonly #batchBytesMax: number;

  constructor(deps: CopierDeps, options: CopierOptions = {}) {
    this.#deps = deps;
    this.#timeoutMs = options.timeoutMs ?? 30_000;
    this.#batchBytesMax = options.batchBytesMax ?? 1024 * 1024;
  }

  /** Calls a peer with a timeout. @throws {ReplicationError} if the peer does not return a value */
  async ask<Value>(nodeId: string, call: (peer: Peer) => Promise<PeerReply<Value>>): Promise<Value> {
    const { clock, peers, book } = this.#deps;
    return valueIn(await callWithin(clock, this.#timeoutMs, () => call(peers(nodeId))), book);
  }

  /** Lists the readable local pieces of partitions, as the starting point for {@link pull}. */
  async own(partitions: readonly Partition[]): Promise<OwnPart[]> {
    const { store, book } = this.#deps;
    this.#assertSameDeletes(book.epoch);
    // Reading a partition mostly takes processor time. Concurrent reads would all run in one turn of the event loop.
    const parts: OwnPart[] = [];
    for (const partition of partitions)
      parts.push(await OwnPart.of(partition, readablePart(store, partition)));
    return parts;
  }

  /**
   * Fetches the pieces that a source has and this broker lacks. Yields after each message.
   *
   * @param parts - the local pieces; fetched pieces are added, so the next source is asked only for the rest
   * @throws {ReplicationError} if the copy is incomplete; the pieces that did arrive stay stored
   */
  async *pull(source: string, parts: readonly OwnPart[], options: CopyOptions): AsyncGenerator<Copied> {
    const { epoch, signal } = options;
    const bytesMax = this.#batchBytesMax;
    for (let wanted = parts; wanted.length > 0; ) {
      await this.#waitForThrottle(signal);
      const pulled = await this.ask(source, (peer) => peer.pull({ epoch, parts: wanted, bytesMax }));
      const pieces = pulled.flatMap((each) => each.pieces);
      const bytes = this.#count(pieces);
      await Promise.all(pulled.map((each, i) => this.#storePieces(wanted[i]!, each, source, epoch)));
      const lacking = wanted.filter((part, i) => pulled[i] === undefined || !part.hasAll(pulled[i].manifest));
      if (lacking.length === wanted.length && pieces.length === 0)
        throw differs(`${source} did not send pieces that it had named`);
      yield { partitions: wanted.length - lacking.length, pieces: pieces.length, bytes };
      wanted = lacking;
    }
  }

  /** Asks a target which pieces it has on disk. @returns a receipt for each part */
  async receipts(target: string, parts: readonly NamedPart[], options: CopyOptions): Promise<Receipt[]> {
    const { epoch, signal } = options;
    const bytesMax = this.#batchBytesMax;
    const receipts: Receipt[] = [];
    while (receipts.length < parts.length) {
      signal?.throwIfAborted();
      const left = parts.slice(receipts.length);
      const more = await this.ask(target, (peer) => peer.receipts({ epoch, parts: left, bytesMax }));
      if (more.length === 0) throw differs(`${target} sent no receipts`);
      receipts.push(...more);
    }
    return receipts;
  }

  /**
   * Sends a target the pieces that it lacks.
   *
   * @param known - the target's receipt for the part
   * @throws {ReplicationError} if the target has not acknowledged every piece at the end
   */
  async give(target: string, part: NamedPart, known: Receipt, options: CopyOptions): Promise<void> {
    const { partition, ids } = part;
    const { epoch, signal } = options;
    const acknowledged = new Sum64();
    addReceipt(acknowledged, known);
    this.#assertSameDeletes(epoch);
    for await (const pieces of this.#batches(partition, known.lacking)) {
      await this.#waitForThrottle(signal);
      this.#count(pieces);
      addReceipt(acknowledged, await this.ask(target, (peer) => peer.give({ epoch, partition, pieces })));
    }
    if (acknowledged.equals(sumOf(ids))) return;
    throw differs(
      `${target} did not acknowledge the ${ids.length} pieces of the manifest: its receipts name ${acknowledged.count}`,
    );
  }

  /** Stores received pieces. @throws {ReplicationError} if one does not match its content id; none is stored in that case */
  async #storePieces(
    part: OwnPart,
    { manifest, pieces }: PulledPart,
    source: string,
    epoch: number,
  ): Promise<void> {
    if (pieces.length === 0) return;
    const named = new Set(manifest.map(contentKey));
    for (const piece of pieces) {
      if (!isIntact(piece) || !named.delete(contentKey(piece)))
        throw differs(`${source} sent ${contentKey(piece)}, which is damaged or was not named`);
    }
    const { store, book } = this.#deps;
    this.#assertSameDeletes(epoch);
    await book.underWay.run(epoch, () => store.addPieces(part.partition, pieces));
    for (const piece of pieces) part.add(contentIdOf(piece));
  }

  /**
   * Refuses to copy across a delete. Such a copy could restore deleted samples, or newer samples could be deleted with the old.
   *
   * @throws {ReplicationError} REPLICATION_WRONG_EPOCH
   */
  #assertSameDeletes(epoch: number): void {
    if (!this.#deps.book.agreesOnDeletes(epoch))
      throw new ReplicationError(
        "REPLICATION_WRONG_EPOCH",
        "samples are being deleted, so the copy has to wait",
      );
  }

  /** Reads the local pieces with the given ids, in batches of one message each. */
  async *#batches(partition: Partition, ids: readonly ContentId[]): AsyncGenerator<readonly Piece[]> {
    if (ids.length === 0) return;
    const wanted = new Set(ids.map(contentKey));
    let batch: Piece[] = [];
    let bytes = 0;
    for await (const piece of this.#deps.store.pieces(partition)) {
      if (!wanted.has(contentKey(piece))) continue;
      batch.push(piece);
      bytes += piece.bytes.length;
      if (bytes < this.#batchBytesMax) continue;
      yield batch;
      [batch, bytes] = [[], 0];
    }
    if (batch.length > 0) yield batch;
  }

  /** Waits until the rate limit allows more bytes. */
  async #waitForThrottle(signal: AbortSignal | undefined): Promise<void> {
    const { throttle, clock } = this.#deps;
    signal?.throwIfAborted();
    const delayMs = throttle.take(0, clock.now());
    if (delayMs > 0) await sleep(clock, delayMs, signal);
  }

  /** Charges pieces to the rate limit. @returns their size in bytes */
  #count(pieces: readonly Piece[]): number {
    const { throttle, clock } = this.#deps;
    const bytes = pieces.reduce((sum, piece) => sum + piece.bytes.length, 0);
    throttle.take(bytes, clock.now());
    return bytes;
  }
}

/** Adds the pieces that a receipt acknowledges to a sum. */
function addReceipt(sum: Sum64, { held, sumHigh, sumLow }: Receipt): void {
  sum.add(sumHigh, sumLow);
  sum.count += held - 1;
}

function differs(reason: string): ReplicationError {
  return new ReplicationError("REPLICATION_COPY_DIFFERS", reason);
}
