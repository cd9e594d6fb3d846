import type { Heartbeat, StoredRoster } from "@mon/store-engine/internal";
import { evenWhenFull, Script } from "../servers/script.ts";
import type { Reply } from "../wire/reply.ts";
import { type Argument, type BinaryCommands, evaluate, textOf } from "./binary-commands.ts";
import { type EngineKeys, manifestTag } from "./engine-keys.ts";

/** The keys of both scripts are the manifest, the members and the former members. A member's value is its serial, a space and its state. */
const freeLock = `local function free(field)
  if redis.call('HGET', KEYS[1], field) == ARGV[1] then redis.call('HDEL', KEYS[1], field) end
end`;

/** Arguments: the fields of a `Heartbeat`. */
const beatScript = new Script(`${freeLock}
${evenWhenFull("KEYS[2]")}
local last = redis.call('HGET', KEYS[2], ARGV[1])
local isNext = last and tonumber(string.match(last, '^%d+')) < tonumber(ARGV[2])
if isNext or (not last and ARGV[2] == '1' and redis.call('HEXISTS', KEYS[3], ARGV[1]) == 0) then
  redis.call('HSET', KEYS[2], ARGV[1], ARGV[2] .. ' ' .. ARGV[3])
  if ARGV[4] ~= 'keep' then free('holder') end
  if ARGV[4] == 'free' then free('next') end
  if ARGV[4] == 'take' then
    redis.call('HSETNX', KEYS[1], 'next', ARGV[1])
    if redis.call('HGET', KEYS[1], 'next') == ARGV[1] and redis.call('HSETNX', KEYS[1], 'holder', ARGV[1]) == 1 then
      redis.call('HSET', KEYS[1], 'batch', ARGV[5] + 1)
      free('next')
    end
  end
end
for _, field in ipairs({'holder', 'next'}) do
  local member = redis.call('HGET', KEYS[1], field)
  if member and redis.call('HEXISTS', KEYS[2], member) == 0 then redis.call('HDEL', KEYS[1], field) end
end
return {redis.call('HGETALL', KEYS[2]), redis.call('HGETALL', KEYS[3]), redis.call('HMGET', KEYS[1], 'holder', 'next')}`);

/** Arguments: a member, and its last serial or else its last state. */
const leaveScript = new Script(`${freeLock}
local state = ARGV[3]
if not state then
  local serial
  serial, state = string.match(redis.call('HGET', KEYS[2], ARGV[1]) or '', '^(%d+) (.*)')
  if serial ~= ARGV[2] then return 0 end
end
redis.call('HDEL', KEYS[2], ARGV[1])
redis.call('HSET', KEYS[3], ARGV[1], state)
free('holder')
free('next')
return 1`);

export const manifestScripts: readonly Script[] = [beatScript, leaveScript];

/** The members of a store and its lock. They are in the slot of the records, so one script can check the lock and change those. */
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
    await this.#commands.send(manifestTag, [command, key, ...args]);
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
    return fieldsOf((await this.#commands.read(manifestTag, ["HGETALL", this.#keys.formerMembers]))[0]!);
  }

  async #run(script: Script, args: readonly Argument[]): Promise<Reply> {
    const { manifest, members, formerMembers } = this.#keys;
    return (
      await this.#commands.send(manifestTag, evaluate(script, [manifest, members, formerMembers], args))
    )[0]!;
  }
}

/** Converts a reply to HGETALL whose fields and values are ASCII. */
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
