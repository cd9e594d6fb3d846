import { assertCommand } from "../arguments.ts";
import type { Entry } from "../entry.ts";
import { type FSM, type FsmSnapshot, isOnDisk } from "../fsm.ts";

/** A part's index ("place") is encoded in one byte. */
const partsMax = 256;
/** Each chunk of a snapshot has a header with the part's index (one byte) and the chunk's length (four bytes). */
const headBytes = 5;

/**
 * Several state machines on one log, with a common order, common snapshots and one quorum. Each part works as it would alone.
 *
 * The first byte of a command is the index of its part, so indexes must never change. Add a new part at the end, and
 * replace a removed one with a state machine that does nothing. A snapshot from before a part existed has no chunks for it,
 * so its `restore` gets an empty stream.
 */
export class FsmParts<Result> implements FSM<Result> {
  readonly #parts: readonly FSM<Result>[];

  /** @throws {RangeError} for no parts, or more than 256; TypeError for a part on disk */
  constructor(parts: readonly FSM<Result>[]) {
    if (parts.length < 1 || parts.length > partsMax)
      throw new RangeError(`expected 1 to ${partsMax} parts, got ${parts.length}`);
    if (parts.some(isOnDisk))
      throw new TypeError(
        "FsmParts cannot have a part with appliedIndex, because each start restores all parts",
      );
    this.#parts = parts;
  }

  /** Encodes a command for a part. */
  static command(place: number, data: Uint8Array): Uint8Array {
    assertCommand(data);
    const command = new Uint8Array(data.length + 1);
    command[0] = place;
    command.set(data, 1);
    return command;
  }

  /** @throws {Error} for a command of an unknown part: a newer version wrote it, and skipping it would make members diverge */
  async apply(entries: readonly Entry[]): Promise<readonly Result[]> {
    const own = this.#parts.map((): Entry[] => []);
    for (const entry of entries) this.#ownOf(own, entry).push({ ...entry, data: entry.data.subarray(1) });
    const results: Iterator<Result>[] = [];
    for (const [place, part] of this.#parts.entries())
      results.push((own[place]!.length === 0 ? [] : await part.apply(own[place]!)).values());
    return entries.map(({ data }) => results[data[0]!]!.next().value);
  }

  async snapshot(): Promise<FsmSnapshot> {
    const snapshots: FsmSnapshot[] = [];
    for (const part of this.#parts) snapshots.push(await part.snapshot());
    return {
      chunks: () => piecesOf(snapshots),
      release: () => {
        for (const snapshot of snapshots) snapshot.release?.();
      },
    };
  }

  /** Reads the whole snapshot before it restores any part, so that a damaged one changes nothing. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts = this.#parts.map((): Uint8Array[] => []);
    let rest: Uint8Array = new Uint8Array();
    for await (const chunk of chunks) {
      rest = rest.length === 0 ? chunk : joined(rest, chunk);
      for (let piece = firstPiece(rest); piece !== undefined; piece = firstPiece(rest)) {
        const pieces = parts[piece.place];
        if (pieces === undefined)
          throw asNewerVersion(
            new RangeError(
              `the snapshot has a part ${piece.place}, and this version has ${parts.length} parts: upgrade this node`,
            ),
          );
        pieces.push(piece.bytes);
        rest = rest.subarray(headBytes + piece.bytes.length);
      }
    }
    if (rest.length > 0)
      throw new RangeError(`the snapshot ends within a chunk, after ${rest.length} bytes of it`);
    for (const [place, part] of this.#parts.entries()) await part.restore(each(parts[place]!));
  }

  /** The hashes of the parts, in order; empty for a part without one. */
  hash(): string {
    return this.#parts.map((part) => part.hash?.() ?? "").join(".");
  }

  #ownOf(own: readonly Entry[][], { data, index }: Entry): Entry[] {
    const entries = own[data[0] ?? -1];
    if (entries !== undefined) return entries;
    throw asNewerVersion(
      new Error(
        `entry ${index} is for part ${data[0]}, and this version has ${own.length} parts: a newer version wrote it, upgrade this node`,
      ),
    );
  }
}

async function* piecesOf(snapshots: readonly FsmSnapshot[]): AsyncGenerator<Uint8Array, void> {
  for (const [place, snapshot] of snapshots.entries()) {
    for await (const chunk of snapshot.chunks()) {
      const head = new Uint8Array(headBytes);
      head[0] = place;
      new DataView(head.buffer).setUint32(1, chunk.length);
      yield head;
      yield chunk;
    }
  }
}

function firstPiece(bytes: Uint8Array): { readonly place: number; readonly bytes: Uint8Array } | undefined {
  if (bytes.length < headBytes) return undefined;
  const end = headBytes + new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
  return bytes.length < end ? undefined : { place: bytes[0]!, bytes: bytes.subarray(headBytes, end) };
}

function joined(a: Uint8Array, b: Uint8Array): Uint8Array {
  const both = new Uint8Array(a.length + b.length);
  both.set(a);
  both.set(b, a.length);
  return both;
}

async function* each(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array, void> {
  yield* chunks;
}

/** Lets callers tell data of a newer version from a bug. This package does not depend on `@mon/base`, which has the same code. */
function asNewerVersion(error: Error): Error {
  return Object.assign(error, { code: "NEWER_VERSION" });
}
