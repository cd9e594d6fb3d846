import { hash } from "node:crypto";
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
import type { Reply } from "../wire/reply.ts";
import { type Argument, type BinaryCommand, evaluate, textOf } from "./binary-commands.ts";
import { manifestTag } from "./engine-keys.ts";
import type { StoreAccess } from "./manifest.ts";

/** Begins the field of a pending record in the manifest. The field `pending` counts them. */
const pendingPrefix = "record:";
/** The number of pending records that one change moves to their place. */
const settledMax = 4_096;

/** The keys of a script are the manifest, the sorted set of keys, and the hashes of values. */
const prelude = `local pending = tonumber(redis.call('HGET', KEYS[1], 'pending') or 0)
local function hashOf(key)
  return KEYS[3 + tonumber(string.sub(redis.sha1hex(key), 1, 1), 16)]
end
local function pendingKeys()
  local keys = {}
  for _, field in ipairs(pending > 0 and redis.call('HKEYS', KEYS[1]) or {}) do
    if string.sub(field, 1, ${pendingPrefix.length}) == '${pendingPrefix}' then keys[#keys + 1] = string.sub(field, ${pendingPrefix.length + 1}) end
  end
  return keys
end`;

/**
 * Defines a Lua function that applies the result of {@link pairsOf}, from an index of the arguments on.
 *
 * While the slot is half moved, a script can have only the manifest as its key. The records then stay there as pending ones, which take
 * precedence over the others. The field `.` keeps a hash from disappearing, after which a script in a moving slot could not use it.
 */
export const changeRecords: string = `${prelude}
local function change(key, value)
  if #KEYS == 1 then
    pending = pending + redis.call('HSET', KEYS[1], '${pendingPrefix}' .. key, value)
    return
  end
  if pending > 0 then pending = pending - redis.call('HDEL', KEYS[1], '${pendingPrefix}' .. key) end
  local hash = hashOf(key)
  if #value == 0 then
    redis.call('ZREM', KEYS[2], key)
    redis.call('HSET', hash, '.', '')
    redis.call('HDEL', hash, key)
  else
    redis.call('ZADD', KEYS[2], 0, key)
    redis.call('HSET', hash, key, value)
  end
end
local function changeRecords(from)
  for i, key in ipairs(#KEYS > 1 and pendingKeys() or {}) do
    if i > ${settledMax} then break end
    change(key, redis.call('HGET', KEYS[1], '${pendingPrefix}' .. key))
  end
  for i = from, #ARGV, 2 do change(ARGV[i], ARGV[i + 1]) end
  redis.call('HSET', KEYS[1], 'pending', pending)
end`;

/** Returns pairs of a key and its value. An empty value deletes the key. */
export function pairsOf(operations: readonly Operation[]): Argument[] {
  return operations.flatMap((one): Argument[] => [one.key, one.type === "put" ? encoded(one.value) : ""]);
}

/** Arguments: a limit in bytes, and keys. Returns the values of the first keys: nil without a record, and '' if only the value is lost. */
const readScript = new Script(`${prelude}
local values, bytes = {}, 0
for i = 2, #ARGV do
  local value = pending > 0 and redis.call('HGET', KEYS[1], '${pendingPrefix}' .. ARGV[i])
  if not value then value = redis.call('HGET', hashOf(ARGV[i]), ARGV[i]) or (redis.call('ZSCORE', KEYS[2], ARGV[i]) and '')
  elseif value == '' then value = false end
  values[i - 1] = value
  bytes = bytes + #(value or '')
  if bytes >= tonumber(ARGV[1]) then break end
end
return values`);

/** Arguments: the bounds of a key's first byte. Returns the pending keys, each with 1, or with 0 if its record is deleted. */
const pendingScript = new Script(`${prelude}
local found = {}
for _, key in ipairs(pendingKeys()) do
  if string.byte(key) >= tonumber(ARGV[1]) and string.byte(key) <= tonumber(ARGV[2]) then
    found[#found + 1] = {key, math.min(1, #redis.call('HGET', KEYS[1], '${pendingPrefix}' .. key))}
  end
end
return found`);

export const recordScripts: readonly Script[] = [readScript, pendingScript];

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
    for await (const keys of this.#keysIn(range, pageKeys[page]))
      yield* this.#entriesOf(keys, (reason) => (damage = reason));
    if (damage === undefined) return;
    if (onDamage === undefined) throw new StoreError("STORE_CORRUPT", damage);
    onDamage(damage);
  }

  /** Yields the readable records of some keys, and no empty page. */
  async *#entriesOf(
    keys: readonly Uint8Array[],
    onDamage: (reason: string) => void,
  ): AsyncGenerator<Entry[]> {
    const { commands, keys: names } = this.#access;
    const { manifest, records } = names;
    for (let next = 0; next < keys.length; ) {
      const wanted = keys.slice(next, next + pageKeys.long);
      const reply = await commands.readUnlessSplit(
        manifestTag,
        evaluate(readScript, [manifest, ...records], [replyBytes, ...wanted]),
      );
      const values =
        (reply as readonly (Uint8Array | null)[] | undefined) ??
        (await this.#readSingly(wanted.slice(0, pageKeys.short)));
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

  /** Does what the script for reads does, with one key for each command. Pending records come first, because they may move meanwhile. */
  async #readSingly(wanted: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    const { commands, keys } = this.#access;
    const prefix = Buffer.from(pendingPrefix);
    const fields = wanted.map((key): Argument => [prefix, key]);
    const [reply] = await commands.read(manifestTag, ["HMGET", keys.manifest, ...fields]);
    const pending = (reply as readonly (Uint8Array | null)[]).map((value) => value && Uint8Array.from(value));
    const replies = await commands.read(
      manifestTag,
      ...wanted.flatMap((key): BinaryCommand[] => [
        ["HGET", keys.records[1 + Number.parseInt(hash("sha1", key)[0]!, 16)]!, key],
        ["ZSCORE", keys.records[0]!, key],
      ]),
    );
    return pending.map((value, i) => {
      if (value !== null) return value.length === 0 ? null : value;
      if (replies[2 * i] !== null || replies[2 * i + 1] === null) return replies[2 * i] as Uint8Array | null;
      // The record is damaged, or was added between the two commands.
      throw new StoreError(
        "STORE_UNAVAILABLE",
        `${keys.records[0]}: a record cannot be read while its slot moves`,
      );
    });
  }

  /** Yields the keys of a range in order, in pages that may be empty. */
  async *#keysIn({ gte, lt }: KeyRange, count: number): AsyncGenerator<Uint8Array[]> {
    const { commands, keys } = this.#access;
    const [reply] = await commands.read(
      manifestTag,
      evaluate(pendingScript, [keys.manifest], [gte[0] ?? 0, lt[0] ?? 0]),
    );
    const pending = (reply as readonly (readonly [Uint8Array, Reply])[]).map(([key, exists]) => ({
      key: Uint8Array.from(key),
      exists: exists === 1,
    }));
    const overridden = new Set(pending.map(({ key }) => textOf(key)));
    for (let from = gte; from !== lt; ) {
      const [found] = await commands.read(manifestTag, [
        "ZRANGEBYLEX",
        keys.records[0]!,
        ...boundsOf({ gte: from, lt }),
        "LIMIT",
        0,
        count,
      ]);
      const page: Uint8Array[] = (found as readonly Uint8Array[]).map((key) => key.slice());
      const end = page.length < count ? lt : Buffer.concat([page.at(-1)!, Uint8Array.of(0)]);
      const added = pending
        .filter(({ key, exists }) => exists && Buffer.compare(key, from) >= 0 && Buffer.compare(key, end) < 0)
        .map(({ key }) => key);
      yield pending.length === 0
        ? page
        : [...page.filter((key) => !overridden.has(textOf(key))), ...added].sort(Buffer.compare);
      from = end;
    }
  }

  async firstKey(range: KeyRange): Promise<Uint8Array | undefined> {
    return (await this.firstKeys(range, 1))[0];
  }

  async firstKeys(range: KeyRange, count: number): Promise<Uint8Array[]> {
    let found: Uint8Array[] = [];
    for await (const page of this.#keysIn(range, count)) {
      found = found.concat(page);
      if (found.length >= count) break;
    }
    return found.slice(0, count);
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
