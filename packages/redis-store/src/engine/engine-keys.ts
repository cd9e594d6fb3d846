import { KeySpace } from "../keys/key-space.ts";

/** The hash tag of all keys that describe the store. They share a slot, so that they change and fail over together. */
export const manifestTag = "m";

/** The number of hashes over which the values of records are spread, so that no key gets very large. */
const recordHashes = 16;

/** Every process reads all journals, so they share the manifest's slot. On other primaries, the failure of any would stop all reads. */
export function placeOfJournal(id: string): string {
  return `{${manifestTag}}:${id}`;
}

/** The blobs of one job share a slot, which the digits before the `_` select. */
export function placeOfBlob(name: string): string {
  return name.replace(/^[^_]*/, "{$&}");
}

/** Returns the name of the blob to which a key belongs. */
export function blobOfKey(key: string): string {
  return key.slice(key.lastIndexOf("{") + 1, key.lastIndexOf(":")).replace("}", "");
}

/** Builds the names of the engine's keys. */
export class EngineKeys {
  /** Hash: the log of changes, the members and the lock. They share a key, because a moving slot may have its keys on two servers. */
  readonly manifest: string;
  /** Hash: the size of each blob, by name. */
  readonly blobs: string;
  /** A sorted set with the keys of all records, followed by the hashes with their values. */
  readonly records: readonly string[];
  /** The beginnings of the keys of journals and of blobs. */
  readonly samplePrefixes: readonly string[];
  readonly #prefix: string;

  /** @throws {RangeError} if the prefix is invalid */
  constructor(prefix: string) {
    this.#prefix = new KeySpace(prefix).prefix;
    const named = (name: string): string => `${prefix}:${name}:{${manifestTag}}`;
    this.manifest = named("manifest");
    this.blobs = named("blobs");
    const values = Array.from({ length: recordHashes }, (_, hash) => `${named("records")}:${hash}`);
    this.records = [named("records"), ...values];
    this.samplePrefixes = ["journal", "blob"].map((kind) => `${prefix}:${kind}:{`);
  }

  /** All keys of the manifest's slot. */
  get all(): readonly string[] {
    return [this.manifest, this.blobs, ...this.records];
  }

  /** List: a part of a journal. */
  journalPart(id: string, part: number): string {
    return `${this.#prefix}:journal:${placeOfJournal(id)}:${part}`;
  }

  /** String: the time of the last delete; see `DeleteNotices`. */
  deleteNotice(tag: string): string {
    return `${this.#prefix}:deleted:{${tag}}`;
  }

  /** String: a part of a blob. */
  blobPart(name: string, part: number): string {
    return `${this.#prefix}:blob:${placeOfBlob(name)}:${part}`;
  }
}
