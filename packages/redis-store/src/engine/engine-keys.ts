import { escapeGlob } from "../keys/glob.ts";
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
  /** Hash: the index of the log's first entry, and the lock. */
  readonly manifest: string;
  /** List: the last changes of the records. */
  readonly log: string;
  /** Hashes: the states of the processes that have the store open, and the last states of those that had. */
  readonly members: string;
  readonly formerMembers: string;
  /** Hash: the size of each blob, by name. */
  readonly blobs: string;
  /** A sorted set with the keys of all records, followed by the hashes with their values. */
  readonly records: readonly string[];
  /** Patterns for SCAN that match the keys of journals and of blobs. */
  readonly samplePatterns: readonly string[];
  readonly #prefix: string;

  /** @throws {RangeError} if the prefix is invalid */
  constructor(prefix: string) {
    this.#prefix = new KeySpace(prefix).prefix;
    const named = (name: string): string => `${prefix}:${name}:{${manifestTag}}`;
    this.manifest = named("manifest");
    this.log = named("log");
    this.members = named("members");
    this.formerMembers = named("former-members");
    this.blobs = named("blobs");
    const values = Array.from({ length: recordHashes }, (_, hash) => `${named("records")}:${hash}`);
    this.records = [named("records"), ...values];
    this.samplePatterns = ["journal", "blob"].map((kind) => `${escapeGlob(prefix)}:${kind}:{*`);
  }

  /** All keys of the manifest's slot. */
  get all(): readonly string[] {
    return [this.manifest, this.log, this.members, this.formerMembers, this.blobs, ...this.records];
  }

  /** List: the end of a journal, while its writer may append. */
  openJournal(id: string): string {
    return `${this.#prefix}:journal:${placeOfJournal(id)}`;
  }

  /** List: the end of a journal that takes no more records. */
  sealedJournal(id: string): string {
    return `${this.openJournal(id)}:sealed`;
  }

  /** List: an earlier part of a journal. */
  journalPart(id: string, part: number): string {
    return `${this.openJournal(id)}:${part}`;
  }

  /** String: a part of a blob. */
  blobPart(name: string, part: number): string {
    return `${this.#prefix}:blob:${placeOfBlob(name)}:${part}`;
  }
}
