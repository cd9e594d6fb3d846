import { type Clock, sleep, type TokenBucket } from "@mon/base/internal";
import { type Partition, StoreError } from "@mon/store";
import { isIntact, type Piece } from "@mon/store/internal";
import { callWithin, valueIn } from "./call.ts";
import { contentIdOf, contentKey, Sum64, sumOf } from "./content.ts";
import { ReplicationError } from "./errors.ts";
import { OwnPart } from "./own-part.ts";
import type { GivenPart, NamedPart, Peer, PeerReply, PeersById, PulledPart, Receipt } from "./peer.ts";
import type { ReadPart } from "./read-parts.ts";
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

  /** Reads all local pieces of a partition, which {@link give} may send under this epoch. */
  read(partition: Partition, { epoch, signal }: CopyOptions): AsyncIterable<Piece> {
    signal?.throwIfAborted();
    this.#assertSameDeletes(epoch);
    return this.#deps.store.pieces(partition);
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
   * @param known - the target's receipt for each part
   * @returns the parts of which the target has not acknowledged every piece, each with the reason
   * @throws {ReplicationError} if a call fails
   */
  async give(
    target: string,
    parts: readonly ReadPart[],
    known: readonly Receipt[],
    options: CopyOptions,
  ): Promise<Map<ReadPart, Error>> {
    const { epoch, signal } = options;
    const failures = new Map<ReadPart, Error>();
    const acknowledged = new Map(parts.map(({ partition }) => [partition, new Sum64()]));
    for (const [i, { partition }] of parts.entries()) addReceipt(acknowledged.get(partition)!, known[i]!);
    this.#assertSameDeletes(epoch);
    for await (const batch of this.#batches(parts, known, failures)) {
      await this.#waitForThrottle(signal);
      this.#count(batch.flatMap(({ pieces }) => pieces));
      for (let at = 0, count = batch.length; at < batch.length; at += count) {
        const given = batch.slice(at, at + count);
        const receipts = await this.ask(target, (peer) => peer.give({ epoch, parts: given }));
        // A member that answers for fewer parts gets no more than those in a message.
        count = Math.min(receipts.length, given.length);
        if (count === 0) throw differs(`${target} sent no receipts`);
        for (let i = 0; i < count; i++) addReceipt(acknowledged.get(given[i]!.partition)!, receipts[i]!);
      }
    }
    for (const part of parts) {
      const sum = acknowledged.get(part.partition)!;
      if (failures.has(part) || sum.equals(sumOf(part.ids))) continue;
      const reason = `${target} did not acknowledge the ${part.ids.length} pieces of the manifest: its receipts name ${sum.count}`;
      failures.set(part, differs(reason));
    }
    return failures;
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

  /**
   * Yields the local pieces that receipts name as lacking, in batches of one message each.
   *
   * @param failures - receives the parts that cannot be read
   */
  async *#batches(
    parts: readonly ReadPart[],
    receipts: readonly Receipt[],
    failures: Map<ReadPart, Error>,
  ): AsyncGenerator<readonly GivenPart[]> {
    let batch: { readonly partition: Partition; readonly pieces: Piece[] }[] = [];
    let bytes = 0;
    for (const [i, part] of parts.entries()) {
      const { partition } = part;
      const { lacking } = receipts[i]!;
      if (lacking.length === 0) continue;
      const wanted = new Set(lacking.map(contentKey));
      try {
        for await (const piece of part.pieces ?? this.#deps.store.pieces(partition, lacking)) {
          if (!wanted.has(contentKey(piece))) continue;
          if (batch.at(-1)?.partition !== partition) batch.push({ partition, pieces: [] });
          batch.at(-1)!.pieces.push(piece);
          bytes += piece.bytes.length;
          if (bytes < this.#batchBytesMax) continue;
          yield batch;
          [batch, bytes] = [[], 0];
        }
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        failures.set(part, error);
      }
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
