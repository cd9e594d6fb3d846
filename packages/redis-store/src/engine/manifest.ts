import { randomUUID } from "node:crypto";
import { StoreError } from "@mon/store";
import type { MarkFile } from "@mon/store-engine/internal";
import { Script } from "../servers/script.ts";
import type { Reply } from "../wire/reply.ts";
import { type Argument, type BinaryCommands, evaluate, textOf } from "./binary-commands.ts";
import { type EngineKeys, manifestTag } from "./engine-keys.ts";

/** Begins each script that changes the manifest's slot. Its first key is the manifest, and its first argument the caller's opening. */
export const fence = `if redis.call('HGET', KEYS[1], 'opening') ~= ARGV[1] then
  return redis.error_reply('FENCED the store has been opened again, or has lost its manifest')
end`;

/** Arguments: the new opening, and the beginnings of the openings that it may replace. Without those, it replaces any. */
const claimScript = new Script(`local former = redis.call('HGET', KEYS[1], 'opening') or ''
local isAllowed = former == '' or #ARGV == 1
for i = 2, #ARGV do isAllowed = isAllowed or string.sub(former, 1, #ARGV[i]) == ARGV[i] end
if not isAllowed then return false end
redis.call('HSET', KEYS[1], 'opening', ARGV[1])
return {former, tonumber(redis.call('HGET', KEYS[1], 'batches') or '0')}`);

/** Runs one command on the second key. */
const changeScript = new Script(`${fence}
return redis.call(ARGV[2], KEYS[2], unpack(ARGV, 3))`);

export const manifestScripts: readonly Script[] = [claimScript, changeScript];

/**
 * Gives one process the use of a store. Each opening has an id, and the manifest's slot takes changes only from the last one. That
 * also keeps out a command of an earlier opening that arrives late.
 */
export class Manifest {
  readonly #commands: BinaryCommands;
  readonly #keys: EngineKeys;
  readonly #process = randomUUID();
  #openings = 0;
  /** The openings that this process may replace: its own, and the one before, which a failover may bring back. */
  #replaceable: readonly string[] = [];
  #marks: Uint8Array | undefined;

  /** The marks are also kept in memory, because a server that loses the end of a log usually loses the marks with it. */
  readonly marks: MarkFile = {
    read: async () => {
      if (this.#marks !== undefined) return this.#marks;
      const [stored] = await this.#commands.read(manifestTag, ["HGET", this.#keys.manifest, "marks"]);
      return stored instanceof Uint8Array ? stored : new Uint8Array();
    },
    write: async (bytes) => {
      this.#marks = bytes;
      await this.change("HSET", this.#keys.manifest, "marks", bytes);
    },
    sync: async () => {},
  };

  constructor(commands: BinaryCommands, keys: EngineKeys) {
    this.#commands = commands;
    this.#keys = keys;
  }

  /**
   * Begins an opening. The first takes the store from any other process.
   *
   * @returns the number of batches that the records have had
   * @throws {StoreError} STORE_LOCKED if another process has opened the store since this one did
   */
  async claim(): Promise<number> {
    this.#openings++;
    const command = evaluate(claimScript, [this.#keys.manifest], [this.#opening, ...this.#replaceable]);
    const [reply] = await this.#commands.send(manifestTag, command);
    if (reply === null) throw new StoreError("STORE_LOCKED", "another process has the store open");
    const [former, batches] = reply as [Uint8Array, number];
    if (this.#replaceable.length === 0)
      this.#replaceable = [this.#process, textOf(former)].filter((id) => id !== "");
    return batches;
  }

  /** Throws unless the manifest's server takes writes. */
  async probe(): Promise<void> {
    await this.#commands.send(manifestTag, ["HSET", this.#keys.manifest, "probe", ""]);
  }

  /** Runs a command on a key of the manifest's slot. */
  async change(command: string, key: string, ...args: readonly Argument[]): Promise<void> {
    await this.run(changeScript, [key], [command, ...args]);
  }

  /** Runs a script that begins with {@link fence}. */
  async run(script: Script, keys: readonly string[], args: readonly Argument[]): Promise<Reply> {
    const command = evaluate(script, [this.#keys.manifest, ...keys], [this.#opening, ...args]);
    return (await this.#commands.send(manifestTag, command))[0]!;
  }

  get #opening(): string {
    return `${this.#process}:${this.#openings}`;
  }
}

/** What the journals, the blobs and the records of a store share. */
export interface StoreAccess {
  readonly commands: BinaryCommands;
  readonly keys: EngineKeys;
  readonly manifest: Manifest;
}
