import { Script } from "../servers/script.ts";
import { slotCount } from "../servers/servers.ts";
import { tagOf } from "../servers/slot.ts";
import { evaluate, textOf } from "./binary-commands.ts";
import type { StoreAccess } from "./manifest.ts";

/** The notices are in this many slots, evenly spaced. The slots are fixed, so that resharding keeps any two majorities overlapping. */
const noticeSlots = 9;
const majority = 5;

/** Arguments: the time of a delete, and how long the notice lasts, or 0 for ever. */
const postScript = new Script(`local known = redis.call('GET', KEYS[1])
redis.call('SET', KEYS[1], known and tonumber(known) > tonumber(ARGV[1]) and known or ARGV[1])
if ARGV[2] ~= '0' then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
return 0`);

export const noticeScripts: readonly Script[] = [postScript];

/**
 * Keeps the time of the last delete on all shards of a cluster. A process that cannot reach the manifest cannot tell whether the others
 * can. The notices tell it whether its memory has samples that they have deleted (P9).
 */
export class DeleteNotices {
  readonly #access: StoreAccess;
  readonly #lifetimeMs: () => number;

  /** @param lifetimeMs - returns how long a notice must last, or infinity */
  constructor(access: StoreAccess, lifetimeMs: () => number) {
    this.#access = access;
    this.#lifetimeMs = lifetimeMs;
  }

  /** @throws {StoreError} STORE_UNAVAILABLE unless most slots have taken the notice */
  async post(deletedMs: number): Promise<void> {
    const { commands, keys } = this.#access;
    const lifetimeMs = this.#lifetimeMs();
    const args = [deletedMs, Number.isFinite(lifetimeMs) ? lifetimeMs : 0];
    await ofMajority((tag) => commands.send(tag, evaluate(postScript, [keys.deleteNotice(tag)], args)));
  }

  /** Returns the time of the last delete that was posted. @throws {StoreError} STORE_UNAVAILABLE unless most slots respond */
  async lastMs(): Promise<number> {
    const { commands, keys } = this.#access;
    const times = await ofMajority(async (tag) => {
      const [reply] = await commands.read(tag, ["GET", keys.deleteNotice(tag)]);
      return reply === null ? Number.NEGATIVE_INFINITY : Number(textOf(reply));
    });
    return Math.max(...times);
  }
}

async function ofMajority<T>(ask: (tag: string) => Promise<T>): Promise<T[]> {
  const outcomes = await Promise.allSettled(
    Array.from({ length: noticeSlots }, (_, i) =>
      ask(tagOf(Math.floor(((i + 0.5) * slotCount) / noticeSlots))),
    ),
  );
  const results = outcomes.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  if (results.length >= majority) return results;
  throw outcomes.find((one) => one.status === "rejected")!.reason;
}
