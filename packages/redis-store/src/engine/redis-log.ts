import { randomBytes } from "node:crypto";
import type { LogAppend, LogBreak, LogCursor, LogEntry, Operation } from "@mon/store-engine/internal";
import { Script } from "../servers/script.ts";
import type { Reply } from "../wire/reply.ts";
import { type Argument, evaluate, textOf } from "./binary-commands.ts";
import { manifestTag } from "./engine-keys.ts";
import type { StoreAccess } from "./manifest.ts";
import { changeRecords, pairsOf } from "./redis-records.ts";

/** Each entry begins with its id, in this many hexadecimal digits. */
const idLength = 16;
/** A process that falls further behind has to open the store again. */
const entriesMax = 16_384;
const entriesPerPage = 128;

/** The first key of all scripts is the manifest. Its fields `first` and `last` are the indexes of the entries at the ends of the log. */
const prelude = `local first, last = unpack(redis.call('HMGET', KEYS[1], 'first', 'last'))
first, last = tonumber(first), tonumber(last)
local function entryAt(index) return redis.call('HGET', KEYS[1], 'log:' .. index) end`;

const checkCursor = `${prelude}
if not first then return 'lost' end
if tonumber(ARGV[1]) < first then return 'dropped' end
if string.sub(entryAt(ARGV[1]) or '', 1, ${idLength}) ~= ARGV[2] then return 'lost' end`;

const lastScript = new Script(`${prelude}
return last and {last, string.sub(entryAt(last), 1, ${idLength})} or false`);

/** Arguments: the id of the first entry, and the records. */
const createScript = new Script(`${changeRecords}
${prelude}
if first then return 0 end
redis.call('HSET', KEYS[1], 'first', 0, 'last', 0, 'log:0', ARGV[1])
for i = 3, #KEYS do redis.call('HSET', KEYS[i], '.', '') end
changeRecords(2)
return 1`);

/** Arguments: a cursor. */
const readScript = new Script(`${checkCursor}
local entries = {}
for index = ARGV[1] + 1, math.min(last, ARGV[1] + ${entriesPerPage}) do entries[#entries + 1] = entryAt(index) end
return entries`);

/** Arguments: a cursor, the member, the number of its batch or '', the entry, and the records. Returns the index of the entry. */
const appendScript = new Script(`${changeRecords}
${checkCursor}
if redis.call('HEXISTS', KEYS[1], 'members:' .. ARGV[3]) == 0 then return 'refused' end
if ARGV[4] ~= '' then
  local lock = redis.call('HMGET', KEYS[1], 'holder', 'batch')
  if lock[1] ~= ARGV[3] or tonumber(lock[2]) > tonumber(ARGV[4]) then return 'refused' end
  redis.call('HSET', KEYS[1], 'batch', ARGV[4])
end
last = last + 1
redis.call('HSET', KEYS[1], 'last', last, 'log:' .. last, ARGV[5])
changeRecords(6)
if last - first >= ${entriesMax} then
  redis.call('HDEL', KEYS[1], 'log:' .. first)
  redis.call('HSET', KEYS[1], 'first', first + 1)
end
return last`);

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
    return (await commands.read(manifestTag, evaluate(script, [keys.manifest], args)))[0]!;
  }

  async #write(script: Script, args: readonly Argument[]): Promise<Reply> {
    const { commands, keys } = this.#access;
    const reply = await commands.sendUnlessSplit(
      manifestTag,
      evaluate(script, [keys.manifest, ...keys.records], args),
    );
    return reply ?? (await commands.sendToKnown(manifestTag, evaluate(script, [keys.manifest], args)));
  }
}

function newId(): string {
  return randomBytes(idLength / 2).toString("hex");
}
