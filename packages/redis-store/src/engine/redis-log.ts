import { randomBytes } from "node:crypto";
import type { LogAppend, LogBreak, LogCursor, LogEntry, Operation } from "@mon/store-engine/internal";
import { Script } from "../servers/script.ts";
import type { Reply } from "../wire/reply.ts";
import { type Argument, type BinaryCommand, evaluate, textOf } from "./binary-commands.ts";
import { manifestTag } from "./engine-keys.ts";
import type { StoreAccess } from "./manifest.ts";
import { changeRecords, pairsOf } from "./redis-records.ts";

/** Each entry begins with its id, in this many hexadecimal digits. */
const idLength = 16;
/** A process that falls further behind has to open the store again. */
const entriesMax = 16_384;
const entriesPerPage = 128;

/** The keys of all scripts are the manifest, the log and the members. Those of the records follow, where they are changed. */
const checkCursor = `local first = tonumber(redis.call('HGET', KEYS[1], 'first'))
if not first then return 'lost' end
local at = ARGV[1] - first
if at < 0 then return 'dropped' end
if string.sub(redis.call('LINDEX', KEYS[2], at) or '', 1, ${idLength}) ~= ARGV[2] then return 'lost' end`;

const lastScript = new Script(`local first = redis.call('HGET', KEYS[1], 'first')
local entry = redis.call('LINDEX', KEYS[2], -1)
return first and entry and {first + redis.call('LLEN', KEYS[2]) - 1, string.sub(entry, 1, ${idLength})}`);

/** Arguments: the id of the first entry, and the records. */
const createScript = new Script(`${changeRecords(4)}
if redis.call('HEXISTS', KEYS[1], 'first') == 1 and redis.call('EXISTS', KEYS[2]) == 1 then return 0 end
redis.call('HSET', KEYS[1], 'first', 0)
redis.call('UNLINK', KEYS[2])
redis.call('RPUSH', KEYS[2], ARGV[1])
changeRecords(2)
return 1`);

/** Arguments: a cursor. */
const readScript = new Script(`${checkCursor}
return redis.call('LRANGE', KEYS[2], at + 1, at + ${entriesPerPage})`);

/** Arguments: a cursor, the member, the number of its batch or '', the entry, and the records. Returns the index of the entry. */
const appendScript = new Script(`${changeRecords(4)}
${checkCursor}
if redis.call('HEXISTS', KEYS[3], ARGV[3]) == 0 then return 'refused' end
if ARGV[4] ~= '' then
  local lock = redis.call('HMGET', KEYS[1], 'holder', 'batch')
  if lock[1] ~= ARGV[3] or tonumber(lock[2]) > tonumber(ARGV[4]) then return 'refused' end
  redis.call('HSET', KEYS[1], 'batch', ARGV[4])
end
local length = redis.call('RPUSH', KEYS[2], ARGV[5])
changeRecords(6)
if length > ${entriesMax} then
  redis.call('LTRIM', KEYS[2], 1, -1)
  redis.call('HINCRBY', KEYS[1], 'first', 1)
end
return first + length - 1`);

export const logScripts: readonly Script[] = [lastScript, createScript, readScript, appendScript];

/** The log of changes, which is written together with the records; see `SharedStorage`. */
export class RedisLog {
  readonly #access: StoreAccess;

  constructor(access: StoreAccess) {
    this.#access = access;
  }

  async lastEntry(): Promise<LogCursor | undefined> {
    const reply = await this.#read(lastScript, []);
    if (reply === null) return undefined;
    const [index, id] = reply as readonly [number, Uint8Array];
    return { index, id: textOf(id) };
  }

  async create(operations: readonly Operation[]): Promise<void> {
    await this.#write(createScript, [newId(), ...pairsOf(operations)]);
  }

  async entriesAfter({
    index,
    id,
  }: LogCursor): Promise<{ entries: LogEntry[]; hasMore: boolean } | LogBreak> {
    const reply = await this.#read(readScript, [index, id]);
    if (reply instanceof Uint8Array) return textOf(reply) as LogBreak;
    const entries = (reply as readonly Uint8Array[]).map((bytes, i): LogEntry => {
      const text = Buffer.from(bytes).toString();
      return { index: index + 1 + i, id: text.slice(0, idLength), text: text.slice(idLength) };
    });
    return { entries, hasMore: entries.length === entriesPerPage };
  }

  async append({
    memberId,
    after,
    batch,
    operations,
    text,
  }: LogAppend): Promise<LogCursor | LogBreak | "refused"> {
    const id = newId();
    const args = [
      after.index,
      after.id,
      memberId,
      batch ?? "",
      Buffer.from(id + text),
      ...pairsOf(operations),
    ];
    const reply = await this.#write(appendScript, args);
    return typeof reply === "number" ? { index: reply, id } : (textOf(reply) as LogBreak | "refused");
  }

  async #read(script: Script, args: readonly Argument[]): Promise<Reply> {
    const { commands, keys } = this.#access;
    return (await commands.read(manifestTag, evaluate(script, [keys.manifest, keys.log], args)))[0]!;
  }

  async #write(script: Script, args: readonly Argument[]): Promise<Reply> {
    const { commands, keys } = this.#access;
    const command: BinaryCommand = evaluate(
      script,
      [keys.manifest, keys.log, keys.members, ...keys.records],
      args,
    );
    return (await commands.send(manifestTag, command))[0]!;
  }
}

function newId(): string {
  return randomBytes(idLength / 2).toString("hex");
}
