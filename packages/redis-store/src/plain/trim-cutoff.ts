import { allTime } from "@mon/store/internal";
import { evenWhenFull } from "../servers/script.ts";
import type { ServerCommands } from "../servers/server-commands.ts";

/** The hash tag of the key. */
const tag = "0";

const raiseScript = `${evenWhenFull("KEYS[1]")}
local known = tonumber(redis.call('HGET', KEYS[1], 'beforeMs'))
if not known or known < tonumber(ARGV[1]) then redis.call('HSET', KEYS[1], 'beforeMs', ARGV[1]) end`;

/**
 * The latest cutoff of any trim. A trim removes the series that end before it, but keeps their samples in a block that ends after it.
 * A delete cannot find those samples by their series, so it examines all data before the cutoff.
 */
export class TrimCutoff {
  readonly #servers: ServerCommands;
  readonly #key: string;

  constructor(servers: ServerCommands, key: string) {
    this.#servers = servers;
    this.#key = key;
  }

  /** Call it before the trim removes anything. @throws {StoreError} STORE_UNAVAILABLE */
  async raise(beforeMs: number): Promise<void> {
    // A cutoff outside of all time divides no block.
    if (beforeMs > allTime.startMs && beforeMs <= allTime.endMs)
      await this.#servers.send(tag, [["EVAL", raiseScript, 1, this.#key, Math.ceil(beforeMs)]]);
  }

  /** @returns minus infinity if the store was never trimmed. @throws {StoreError} STORE_UNAVAILABLE */
  async read(): Promise<number> {
    const [beforeMs] = await this.#servers.read(tag, [["HGET", this.#key, "beforeMs"]]);
    return Number(beforeMs ?? Number.NEGATIVE_INFINITY);
  }
}
