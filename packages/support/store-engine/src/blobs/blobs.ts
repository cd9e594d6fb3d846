import { nextTick } from "node:process";

export interface ReadableFile extends AsyncDisposable {
  /** How many reads should be in flight, if that is more than for a disk. */
  readonly readsAtOnce?: number;
  /** May read fewer bytes than `length`. It reads none at the end of the file, or where the bytes are lost. */
  read(bytes: Uint8Array, offset: number, length: number, position: number): Promise<{ bytesRead: number }>;
}

/** A blob that is written from front to back. Disposing of it removes it, unless it was finished. */
export interface NewBlob extends Disposable {
  /** The caller may reuse the bytes afterwards. */
  write(bytes: Uint8Array): void;
  finish(): void;
}

/** Reads blobs: the named, immutable files that hold segments. */
export interface BlobReader {
  /** @returns undefined if the blob is known to be missing */
  open(name: string): Promise<ReadableFile | undefined>;
}

/** What a worker thread does with blobs. */
export interface WorkerBlobs extends BlobReader {
  create(name: string): NewBlob;
  /** Makes the finished blobs durable. */
  sync(): Promise<void>;
}

/** Tells a worker thread how to reach blobs. */
export type BlobAddress = { readonly folder: string } | ServerAddress;

/** The address of a `BlobServer`. */
export interface ServerAddress {
  readonly channel: string;
  readonly partBytes: number;
  /** Shared memory. Its only element is not 0 once the server has closed. */
  readonly closed: Int32Array;
}

/** The blobs of a store, in the thread that has opened it. */
export interface Blobs extends BlobReader {
  readonly address: BlobAddress;
  /** The size above which merges make no segment. */
  readonly bytesMax: number;
  /** Returns the names of all blobs, also of unfinished ones. */
  list(): Promise<readonly string[]>;
  /** @throws if the blob is missing */
  stat(name: string): Promise<{ readonly bytes: number; readonly modifiedMs: number }>;
  /** Returns the digits that begin the names of one job's blobs. @param ordinal - is above the digits of all listed blobs */
  jobName(ordinal: number): string;
  /** Whether a blob can be read now, if some may be out of reach while others are not. */
  isReachable?(name: string): boolean;
  /** Called before the first blob is written. */
  prepare(): Promise<void>;
  /** Does nothing if the blob is missing. */
  remove(name: string): Promise<void>;
  freeBytes(): Promise<number>;
}

export interface BlobRange {
  readonly position: number;
  readonly length: number;
}

/** The number of ranges that one reader may fetch in a round trip. */
const rangesAtOnce = 32;

/** Makes a file of a function that fetches ranges of a blob. Reads that begin in the same turn of the event loop share one call. */
export function fileOfRanges(
  fetch: (ranges: readonly BlobRange[]) => Promise<readonly Uint8Array[]>,
): ReadableFile {
  let next: { readonly ranges: BlobRange[]; readonly fetched: Promise<readonly Uint8Array[]> } | undefined;
  const begin = (): NonNullable<typeof next> => {
    const ranges: BlobRange[] = [];
    const fetched = new Promise((resolve) => nextTick(resolve)).then(() => {
      next = undefined;
      return fetch(ranges);
    });
    return { ranges, fetched };
  };
  return {
    readsAtOnce: rangesAtOnce,
    async read(bytes, offset, length, position) {
      next ??= begin();
      const index = next.ranges.push({ position, length }) - 1;
      const fetched = (await next.fetched)[index]!;
      bytes.set(fetched, offset);
      return { bytesRead: fetched.length };
    },
    [Symbol.asyncDispose]: async () => {},
  };
}
