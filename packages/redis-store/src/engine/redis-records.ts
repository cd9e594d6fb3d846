import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { StoreError } from "@mon/store";
import type {
  Database,
  Entry,
  KeyRange,
  Operation,
  ScanOptions,
  Snapshot,
  StorageLosses,
} from "@mon/store-engine/internal";
import { Script } from "../servers/script.ts";
import { type Argument, evaluate } from "./binary-commands.ts";
import { manifestTag } from "./engine-keys.ts";
import type { StoreAccess } from "./manifest.ts";

/** @param first - the index among a script's keys of the sorted set of keys, which the hashes of values follow */
function hashOf(first: number): string {
  return `local function hashOf(key)
  return KEYS[${first + 1} + tonumber(string.sub(redis.sha1hex(key), 1, 1), 16)]
end`;
}

/** Defines a Lua function that applies the result of {@link pairsOf}, from an index of the arguments on. See {@link hashOf} for `first`. */
export function changeRecords(first: number): string {
  return `${hashOf(first)}
local function changeRecords(from)
  for i = from, #ARGV, 2 do
    if #ARGV[i + 1] == 0 then
      redis.call('ZREM', KEYS[${first}], ARGV[i])
      redis.call('HDEL', hashOf(ARGV[i]), ARGV[i])
    else
      redis.call('ZADD', KEYS[${first}], 0, ARGV[i])
      redis.call('HSET', hashOf(ARGV[i]), ARGV[i], ARGV[i + 1])
    end
  end
end`;
}

/** Returns pairs of a key and its value. An empty value deletes the key. */
export function pairsOf(operations: readonly Operation[]): Argument[] {
  return operations.flatMap((one): Argument[] => [one.key, one.type === "put" ? encoded(one.value) : ""]);
}

/** Arguments: a limit in bytes, and keys. Returns the values of the first keys: nil without a record, and '' if only the value is lost. */
const readScript = new Script(`${hashOf(1)}
local values, bytes = {}, 0
for i = 2, #ARGV do
  local value = redis.call('HGET', hashOf(ARGV[i]), ARGV[i]) or (redis.call('ZSCORE', KEYS[1], ARGV[i]) and '')
  values[i - 1] = value
  bytes = bytes + #(value or '')
  if bytes >= tonumber(ARGV[1]) then break end
end
return values`);

export const recordScripts: readonly Script[] = [readScript];

/** The number of keys in one step of a scan. */
const pageKeys = { long: 1_000, short: 64 } as const;
/** One reply ends with the value that exceeds this size, so that neither the server nor the event loop is blocked. */
const replyBytes = 64 * 1024;
/** The records of hosts are rewritten by each flush, and shrink to a fraction. Short ones are not worth the time. */
const compressedBytesMin = 1_024;
const compression = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };
/** The first byte of a stored value. */
const encodings = { plain: Uint8Array.of(0), zstd: Uint8Array.of(1) } as const;
const [inclusive, exclusive] = [Buffer.from("["), Buffer.from("(")];

const noLosses: StorageLosses = {
  all: [],
  areNew: false,
  markCompleted: async () => {},
  remove: async () => {},
  trim: async () => {},
};

/** Reads the engine's records in the manifest's slot. They are written through the `RedisLog`. */
export class RedisRecords implements Database {
  readonly tableLosses: StorageLosses = noLosses;
  readonly unreadable: readonly string[] = [];
  readonly #access: StoreAccess;

  constructor(access: StoreAccess) {
    this.#access = access;
  }

  write(): Promise<void> {
    return Promise.reject(new Error("the records of a shared store change only through its log"));
  }

  async entriesOf(keys: readonly Uint8Array[], onDamage: (reason: string) => void): Promise<Entry[]> {
    const found: Entry[] = [];
    let damage: string | undefined;
    for await (const entries of this.#entriesOf(keys, (reason) => (damage = reason))) found.push(...entries);
    if (damage === undefined) return found;
    onDamage(damage);
    return [];
  }

  /** A store in Redis has no chunks, so nothing needs a snapshot. */
  snapshot(): Snapshot {
    return { close: async () => {}, [Symbol.asyncDispose]: async () => {} };
  }

  async *scan(range: KeyRange, { onDamage, page = "long" }: ScanOptions = {}): AsyncGenerator<Entry[]> {
    let damage: string | undefined;
    for (let { gte } = range; ; ) {
      const keys = await this.firstKeys({ ...range, gte }, pageKeys[page]);
      yield* this.#entriesOf(keys, (reason) => (damage = reason));
      if (keys.length < pageKeys[page]) break;
      gte = Buffer.concat([keys.at(-1)!, Uint8Array.of(0)]);
    }
    if (damage === undefined) return;
    if (onDamage === undefined) throw new StoreError("STORE_CORRUPT", damage);
    onDamage(damage);
  }

  /** Yields the readable records of some keys, and no empty page. */
  async *#entriesOf(
    keys: readonly Uint8Array[],
    onDamage: (reason: string) => void,
  ): AsyncGenerator<Entry[]> {
    const {
      commands,
      keys: { records },
    } = this.#access;
    for (let next = 0; next < keys.length; ) {
      const wanted = keys.slice(next, next + pageKeys.long);
      const [reply] = await commands.read(
        manifestTag,
        evaluate(readScript, records, [replyBytes, ...wanted]),
      );
      const values = reply as readonly (Uint8Array | null)[];
      const entries = values.flatMap((stored, i): Entry[] => {
        if (stored === null) return [];
        const value = decoded(stored);
        if (value !== undefined) return [[wanted[i]!, value]];
        onDamage(`${records[0]}: the value of a record is lost or damaged`);
        return [];
      });
      next += values.length;
      if (entries.length > 0) yield entries;
    }
  }

  async firstKey(range: KeyRange): Promise<Uint8Array | undefined> {
    return (await this.firstKeys(range, 1))[0];
  }

  async firstKeys(range: KeyRange, count: number): Promise<Uint8Array[]> {
    const { commands, keys } = this.#access;
    const [found] = await commands.read(manifestTag, [
      "ZRANGEBYLEX",
      keys.records[0]!,
      ...boundsOf(range),
      "LIMIT",
      0,
      count,
    ]);
    return (found as readonly Uint8Array[]).map((key) => key.slice());
  }

  async *hop(range: KeyRange, next: (key: Uint8Array) => Uint8Array): AsyncGenerator<Uint8Array> {
    for (
      let key = await this.firstKey(range);
      key !== undefined;
      key = await this.firstKey({ ...range, gte: next(key) })
    )
      yield key;
  }

  /** Only ranges of chunks and of sequence records are cleared. */
  async clear(): Promise<void> {}

  /** Only chunks are measured. */
  async sizeOf(): Promise<number> {
    return 0;
  }

  async compact(): Promise<void> {}

  async close(): Promise<void> {}
}

function boundsOf({ gte, lt }: KeyRange): Argument[] {
  return [
    [inclusive, gte],
    [exclusive, lt],
  ];
}

function encoded(value: Uint8Array): Argument {
  return value.length < compressedBytesMin
    ? [encodings.plain, value]
    : [encodings.zstd, zstdCompressSync(value, compression)];
}

/** @returns bytes that do not share the reply's buffer; undefined if the value is damaged */
function decoded(stored: Uint8Array): Uint8Array | undefined {
  if (stored[0] === encodings.plain[0]) return stored.slice(1);
  if (stored[0] !== encodings.zstd[0]) return undefined;
  try {
    return zstdDecompressSync(stored.subarray(1));
  } catch {
    return undefined;
  }
}
