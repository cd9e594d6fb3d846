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
import { fence, type StoreAccess } from "./manifest.ts";

/** The keys of each script are the manifest, the sorted set of keys, and the hashes of values. */
const hashOf = `local function hashOf(key)
  return KEYS[3 + tonumber(string.sub(redis.sha1hex(key), 1, 1), 16)]
end`;

/** Arguments: the opening, the number of earlier batches, and pairs of a key and its value. An empty value deletes the key. */
const writeScript = new Script(`${fence}
${hashOf}
if (redis.call('HGET', KEYS[1], 'batches') or '0') ~= ARGV[2] then
  return redis.error_reply('FENCED the server has lost earlier writes')
end
redis.call('HINCRBY', KEYS[1], 'batches', 1)
for i = 3, #ARGV, 2 do
  if #ARGV[i + 1] == 0 then
    redis.call('ZREM', KEYS[2], ARGV[i])
    redis.call('HDEL', hashOf(ARGV[i]), ARGV[i])
  else
    redis.call('ZADD', KEYS[2], 0, ARGV[i])
    redis.call('HSET', hashOf(ARGV[i]), ARGV[i], ARGV[i + 1])
  end
end
return 0`);

/** Arguments: the opening, the bounds of a range, and a limit. Returns the number of deleted keys. */
const clearScript = new Script(`${fence}
${hashOf}
local keys = redis.call('ZRANGEBYLEX', KEYS[2], ARGV[2], ARGV[3], 'LIMIT', 0, ARGV[4])
for _, key in ipairs(keys) do
  redis.call('ZREM', KEYS[2], key)
  redis.call('HDEL', hashOf(key), key)
end
return #keys`);

/** Arguments: a limit in bytes, and keys. Returns the values of the first keys: nil without a record, and '' if only the value is lost. */
const readScript = new Script(`${hashOf}
local values, bytes = {}, 0
for i = 2, #ARGV do
  local value = redis.call('HGET', hashOf(ARGV[i]), ARGV[i]) or (redis.call('ZSCORE', KEYS[2], ARGV[i]) and '')
  values[i - 1] = value
  bytes = bytes + #(value or '')
  if bytes >= tonumber(ARGV[1]) then break end
end
return values`);

export const recordScripts: readonly Script[] = [writeScript, clearScript, readScript];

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

/** The engine's records in the manifest's slot. A batch is applied only if the server has all earlier ones. */
export class RedisRecords implements Database {
  readonly tableLosses: StorageLosses = noLosses;
  readonly unreadable: readonly string[] = [];
  readonly #access: StoreAccess;
  #batches: number;

  /** @param batches - the number of batches that the server has applied */
  constructor(access: StoreAccess, batches: number) {
    this.#access = access;
    this.#batches = batches;
  }

  async write(operations: readonly Operation[]): Promise<void> {
    const { manifest, keys } = this.#access;
    const pairs = operations.flatMap((one): Argument[] => [
      one.key,
      one.type === "put" ? encoded(one.value) : "",
    ]);
    await manifest.run(writeScript, keys.records, [this.#batches++, ...pairs]);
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
      keys: { manifest, records },
    } = this.#access;
    for (let next = 0; next < keys.length; ) {
      const wanted = keys.slice(next, next + pageKeys.long);
      const [reply] = await commands.read(
        manifestTag,
        evaluate(readScript, [manifest, ...records], [replyBytes, ...wanted]),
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

  async clear(range: KeyRange): Promise<void> {
    const { manifest, keys } = this.#access;
    const args = [...boundsOf(range), pageKeys.long];
    while ((await manifest.run(clearScript, keys.records, args)) === pageKeys.long);
  }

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
