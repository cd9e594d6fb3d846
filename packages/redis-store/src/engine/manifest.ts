import type { Heartbeat, StoredRoster } from "@mon/store-engine/internal";
import { evenWhenFull, Script } from "../servers/script.ts";
import type { Reply } from "../wire/reply.ts";
import { type Argument, type BinaryCommands, evaluate, textOf } from "./binary-commands.ts";
import { type EngineKeys, manifestTag } from "./engine-keys.ts";

/**
 * The key of all scripts is the manifest. Its fields `members` and `former` list ids, each of which has a field of its own. A member's
 * value is its serial, a space and its state.
 */
const prelude = `local function get(field) return redis.call('HGET', KEYS[1], field) end
local function put(list, id, value)
  if redis.call('HSET', KEYS[1], list .. ':' .. id, value) == 1 then redis.call('HSET', KEYS[1], list, (get(list) or '') .. ' ' .. id) end
end
local function remove(list, id)
  if redis.call('HDEL', KEYS[1], list .. ':' .. id) == 0 then return end
  local rest = string.gsub(get(list), ' (%S+)', {[id] = ''})
  redis.call('HSET', KEYS[1], list, rest)
end
local function all(list)
  local found = {}
  for id in string.gmatch(get(list) or '', '%S+') do
    found[#found + 1] = id
    found[#found + 1] = get(list .. ':' .. id)
  end
  return found
end
local function free(field)
  if get(field) == ARGV[1] then redis.call('HDEL', KEYS[1], field) end
end`;

/** Arguments: the fields of a `Heartbeat`. */
const beatScript = new Script(`${prelude}
${evenWhenFull("KEYS[1]")}
local last = get('members:' .. ARGV[1])
local isNext = last and tonumber(string.match(last, '^%d+')) < tonumber(ARGV[2])
if isNext or (not last and ARGV[2] == '1' and not get('former:' .. ARGV[1])) then
  put('members', ARGV[1], ARGV[2] .. ' ' .. ARGV[3])
  if ARGV[4] ~= 'keep' then free('holder') end
  if ARGV[4] == 'free' then free('next') end
  if ARGV[4] == 'take' then
    redis.call('HSETNX', KEYS[1], 'next', ARGV[1])
    if get('next') == ARGV[1] and redis.call('HSETNX', KEYS[1], 'holder', ARGV[1]) == 1 then
      redis.call('HSET', KEYS[1], 'batch', ARGV[5] + 1)
      free('next')
    end
  end
end
return {all('members'), all('former'), redis.call('HMGET', KEYS[1], 'holder', 'next')}`);

/** Arguments: a member, and its last serial or else its last state. */
const leaveScript = new Script(`${prelude}
local state = ARGV[3]
if not state then
  local serial
  serial, state = string.match(get('members:' .. ARGV[1]) or '', '^(%d+) (.*)')
  if serial ~= ARGV[2] then return 0 end
end
remove('members', ARGV[1])
put('former', ARGV[1], state)
free('holder')
free('next')
return 1`);

const formerScript = new Script(`${prelude}
return all('former')`);

/** Arguments: former members. */
const forgetScript = new Script(`${prelude}
for _, id in ipairs(ARGV) do remove('former', id) end
return 0`);

export const manifestScripts: readonly Script[] = [beatScript, leaveScript, formerScript, forgetScript];

/** The members of a store and its lock. They are in the key of the log, so one script can check the lock and append. */
export class Manifest {
  readonly #commands: BinaryCommands;
  readonly #keys: EngineKeys;

  constructor(commands: BinaryCommands, keys: EngineKeys) {
    this.#commands = commands;
    this.#keys = keys;
  }

  /** Throws unless the manifest's server takes writes. */
  async probe(): Promise<void> {
    await this.change("HSET", this.#keys.manifest, "probe", "");
  }

  /** Runs a command on a key of the manifest's slot. */
  async change(command: string, key: string, ...args: readonly Argument[]): Promise<void> {
    await this.#commands.sendToKnown(manifestTag, [command, key, ...args]);
  }

  async beat({ memberId, serial, state, lock, batch }: Heartbeat): Promise<StoredRoster> {
    const reply = await this.#run(beatScript, [memberId, serial, state, lock, batch]);
    const [members, former, [holder, next]] = reply as readonly [Reply, Reply, readonly Reply[]];
    const memberOf = (text: string): Pick<Heartbeat, "serial" | "state"> => ({
      serial: Number.parseInt(text, 10),
      state: text.slice(text.indexOf(" ") + 1),
    });
    return {
      members: new Map(Array.from(fieldsOf(members), ([id, text]) => [id, memberOf(text)])),
      former: fieldsOf(former),
      holderId: holder === null ? undefined : textOf(holder),
      isLockAwaited: next !== null,
    };
  }

  async expel(memberId: string, serial: number): Promise<void> {
    await this.#run(leaveScript, [memberId, serial]);
  }

  async leave(memberId: string, state: string): Promise<void> {
    await this.#run(leaveScript, [memberId, "", state]);
  }

  async formerStates(): Promise<StoredRoster["former"]> {
    const command = evaluate(formerScript, [this.#keys.manifest], []);
    return fieldsOf((await this.#commands.read(manifestTag, command))[0]!);
  }

  async forget(memberIds: readonly string[]): Promise<void> {
    await this.#run(forgetScript, memberIds);
  }

  async #run(script: Script, args: readonly Argument[]): Promise<Reply> {
    return await this.#commands.sendToKnown(manifestTag, evaluate(script, [this.#keys.manifest], args));
  }
}

/** Converts a flat list of fields and values in ASCII. */
function fieldsOf(reply: Reply): Map<string, string> {
  const texts = (reply as readonly Reply[]).map(textOf);
  return new Map(texts.flatMap((text, i) => (i % 2 === 0 ? [[text, texts[i + 1]!] as const] : [])));
}

/** What the journals, the blobs and the records of a store share. */
export interface StoreAccess {
  readonly commands: BinaryCommands;
  readonly keys: EngineKeys;
  readonly manifest: Manifest;
}
