import { type Clock, sleep } from "@mon/base";
import type { Partition } from "@mon/store";
import { isIntact, type Piece } from "@mon/store/driver";
import { callWithin, valueIn } from "./call.ts";
import { type ContentId, contentIdOf, contentKey, Sum64, sumOf } from "./content.ts";
import { ReplicationError } from "./errors.ts";
import { OwnPart } from "./own-part.ts";
import type { NamedPart, Peer, PeerReply, PeersById, PulledPart, Receipt } from "./peer.ts";
import { type ReplicaStore, readablePart } from "./replica-store.ts";
import type { RingView } from "./ring-view.ts";
import type { TokenBucket } from "./token-bucket.ts";

export interface CopierDeps {
  readonly store: ReplicaStore;
  readonly book: RingView;
  readonly peers: PeersById;
  readonly clock: Clock;
  /** Shared by all copying of this broker, so that it keeps the rate in total. */
  readonly throttle: TokenBucket;
}

export interface CopierOptions {
  /** How long to wait for a peer, in milliseconds. Default 30,000: one that reads much from a busy disk is slow, not gone. */
  readonly timeoutMs?: number;
  /** Bytes of pieces after which a message ends. Default 1 MiB. */
  readonly batchBytesMax?: number;
}

/** What a message brought. */
export interface Copied {
  /** Partitions that are whole with it. */
  readonly partitions: number;
  readonly pieces: number;
  readonly bytes: number;
}

/** Options of one copy. */
export interface CopyOptions {
  /** The epoch under which it is. */
  readonly epoch: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Copies pieces of partitions between this broker and others, by name. Only missing pieces are sent, so an interrupted copy continues
 * where it was. A copy counts when each piece of the manifest was acknowledged on disk (R24). Most partitions are small, so a message
 * has many.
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

  /** Asks a peer, within the time. @throws {ReplicationError} when it does not give a value */
  async ask<Value>(nodeId: string, call: (peer: Peer) => Promise<PeerReply<Value>>): Promise<Value> {
    const { clock, peers, book } = this.#deps;
    return valueIn(await callWithin(clock, this.#timeoutMs, () => call(peers(nodeId))), book);
  }

  /** What can be read of partitions here: where to begin to {@link pull}. */
  async own(partitions: readonly Partition[]): Promise<OwnPart[]> {
    const { store, book } = this.#deps;
    this.#assertSameDeletes(book.epoch);
    return await Promise.all(
      partitions.map((partition) => OwnPart.of(partition, readablePart(store, partition))),
    );
  }

  /**
   * Gets what a source has of partitions and this broker has not. Yields after each message.
   *
   * @param parts - what this broker has, which grows: the next source is asked for the rest only
   * @throws {ReplicationError} when not all of it came; what did stays
   */
  async *pull(source: string, parts: readonly OwnPart[], options: CopyOptions): AsyncGenerator<Copied> {
    const { epoch, signal } = options;
    const bytesMax = this.#batchBytesMax;
    for (let wanted = parts; wanted.length > 0; ) {
      await this.#takeTurn(signal);
      const pulled = await this.ask(source, (peer) => peer.pull({ epoch, parts: wanted, bytesMax }));
      const pieces = pulled.flatMap((each) => each.pieces);
      const bytes = this.#count(pieces);
      await Promise.all(pulled.map((each, i) => this.#keep(wanted[i]!, each, source, epoch)));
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
   * Gives a target what it lacks.
   *
   * @param known - its receipt for the part
   * @throws {ReplicationError} when it has not acknowledged all then
   */
  async give(target: string, part: NamedPart, known: Receipt, options: CopyOptions): Promise<void> {
    const { partition, ids } = part;
    const { epoch, signal } = options;
    const acknowledged = new Sum64();
    addReceipt(acknowledged, known);
    this.#assertSameDeletes(epoch);
    for await (const pieces of this.#batches(partition, known.lacking)) {
      await this.#takeTurn(signal);
      this.#count(pieces);
      addReceipt(acknowledged, await this.ask(target, (peer) => peer.give({ epoch, partition, pieces })));
    }
    if (acknowledged.equals(sumOf(ids))) return;
    throw differs(`${target} acknowledged ${acknowledged.count} pieces, or others, of ${ids.length}`);
  }

  /** Stores the pieces of a partition that came. @throws {ReplicationError} when one does not match its name; then none is stored */
  async #keep(part: OwnPart, { manifest, pieces }: PulledPart, source: string, epoch: number): Promise<void> {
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

  /** @throws {ReplicationError} when a copy under an epoch would bring deleted samples back, or would be deleted though it is newer */
  #assertSameDeletes(epoch: number): void {
    if (!this.#deps.book.agreesOnDeletes(epoch))
      throw new ReplicationError(
        "REPLICATION_WRONG_EPOCH",
        "samples are being deleted, so the copy has to wait",
      );
  }

  /** Own pieces that are named, in messages. */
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

  /** Waits until the rate allows more. */
  async #takeTurn(signal: AbortSignal | undefined): Promise<void> {
    const { throttle, clock } = this.#deps;
    signal?.throwIfAborted();
    const delayMs = throttle.take(0, clock.now());
    if (delayMs > 0) await sleep(clock, delayMs, signal);
  }

  /** Counts what is copied towards the rate. @returns its bytes */
  #count(pieces: readonly Piece[]): number {
    const { throttle, clock } = this.#deps;
    const bytes = pieces.reduce((sum, piece) => sum + piece.bytes.length, 0);
    throttle.take(bytes, clock.now());
    return bytes;
  }
}

/** Adds what a receipt acknowledges. */
function addReceipt(sum: Sum64, { held, sumHigh, sumLow }: Receipt): void {
  sum.add(sumHigh, sumLow);
  sum.count += held - 1;
}

function differs(reason: string): ReplicationError {
  return new ReplicationError("REPLICATION_COPY_DIFFERS", reason);
}
