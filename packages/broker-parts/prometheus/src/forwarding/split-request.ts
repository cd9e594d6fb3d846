import { ProtoReader } from "../proto-reader.ts";
import { type WriteVersion, writeTags } from "../series-labels.ts";
import { HostCursor } from "./host-cursor.ts";

/** Returns the broker that should read the series of a host, or the empty string for this one. */
export type ReaderOf = (hostId: string, timestampMs: number | undefined) => string;

/** Views of a request that make a valid request when they are joined. */
export interface Pieces {
  readonly pieces: Buffer[];
  bytes: number;
}

export interface SplitRequest {
  /** What each broker reads. The share of this broker, under the empty string, is one request of any size. */
  readonly shares: ReadonlyMap<string, readonly Pieces[]>;
  /** The first few hosts that are named by a label. */
  readonly hostIds: readonly string[];
}

/** A forwarded part ends at this size, which is a few milliseconds of work. A series of version 2 takes a third of the bytes. */
const partBytesMax = { 1: 245_760, 2: 131_072 } as const;
/** A larger series is history, of which the labels are a small part. */
const seriesBytesMax = 65_536;
/** Each part of version 2 repeats all symbols, so it must not have too many. */
const symbolBytesMax = 1_048_576;
const namedMax = 8;

/** Divides a write request among the brokers that own its hosts, without copying it. @throws {MalformedRequest} */
export function splitRequest(
  bytes: Buffer,
  version: WriteVersion,
  fallbackHost: string,
  readerOf: ReaderOf,
): SplitRequest {
  const tags = writeTags[version];
  const request = new ProtoReader(bytes);
  const series = new ProtoReader(bytes, 0, 0);
  const cursor = new HostCursor(bytes, version, fallbackHost);
  const shares = new Shares(bytes, partBytesMax[version]);
  const hostIds: string[] = [];
  let reader = "";
  while (request.hasMore) {
    const start = request.position;
    const tag = request.varint();
    if (tag === tags.series) {
      if (cursor.moveTo(request.enter(series))) {
        const { hostId } = cursor;
        reader = readerOf(hostId, cursor.timestampMs);
        if (hostIds.length < namedMax && cursor.isNamed && !hostIds.includes(hostId)) hostIds.push(hostId);
      }
      shares.add(request.position - start > seriesBytesMax ? "" : reader, start, request.position);
    } else if (tag === tags.symbol) {
      cursor.readSymbol(request);
      shares.addSymbol(start, request.position);
    } else {
      request.skipField(tag);
      shares.add("", start, request.position);
    }
  }
  return { shares: shares.finish(), hostIds };
}

/** Gathers the consecutive fields that go to one broker into pieces. */
class Shares {
  readonly #request: Buffer;
  readonly #partBytesMax: number;
  readonly #byReader = new Map<string, Pieces[]>();
  /** The symbols are at the start of the request. If they are not, or are too many, it is not divided. */
  #symbolsEnd = 0;
  #isDivisible = true;
  #reader = "";
  #start = 0;
  #end = 0;

  constructor(request: Buffer, partBytesMax: number) {
    this.#request = request;
    this.#partBytesMax = partBytesMax;
  }

  addSymbol(start: number, end: number): void {
    this.#isDivisible &&= start === this.#symbolsEnd && end <= symbolBytesMax;
    this.#symbolsEnd = this.#start = this.#end = end;
  }

  add(reader: string, start: number, end: number): void {
    if (reader !== this.#reader || end - this.#start > this.#partBytesMax) {
      this.#closePiece();
      this.#reader = reader;
      this.#start = start;
    }
    this.#end = end;
  }

  finish(): ReadonlyMap<string, readonly Pieces[]> {
    this.#closePiece();
    return this.#isDivisible
      ? this.#byReader
      : new Map([["", [{ pieces: [this.#request], bytes: this.#request.length }]]]);
  }

  #closePiece(): void {
    const bytes = this.#end - this.#start;
    if (bytes === 0 || !this.#isDivisible) return;
    const parts = this.#byReader.get(this.#reader) ?? [];
    this.#byReader.set(this.#reader, parts);
    let part = parts.at(-1);
    const symbolBytes = this.#symbolsEnd;
    if (
      part === undefined ||
      (this.#reader !== "" && part.bytes + bytes > symbolBytes + this.#partBytesMax)
    ) {
      part = {
        pieces: symbolBytes === 0 ? [] : [this.#request.subarray(0, symbolBytes)],
        bytes: symbolBytes,
      };
      parts.push(part);
    }
    part.pieces.push(this.#request.subarray(this.#start, this.#end));
    part.bytes += bytes;
  }
}
