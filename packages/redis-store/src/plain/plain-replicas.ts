import type { ServersOptions } from "../options.ts";
import { openServers } from "../servers/redis-servers.ts";
import { batchOf, type Command, repliesOf } from "../servers/server-commands.ts";
import type { ReadOutcome, Servers } from "../servers/servers.ts";
import type { PlainKeys } from "./plain-keys.ts";

/** The replies of replicas, and an upper bound on their lag; 0 if primaries have responded instead. */
export interface ReplicaReplies {
  /** One reply for each command. It is undefined if the command has to be sent to the primary. */
  readonly replies: readonly unknown[];
  readonly ageMs: number;
}

/** How long primaries are used after the connections have failed to open, in milliseconds. */
const retryDelayMs = 10_000;

/**
 * Reads from replicas, over the connections of the packed layout, which find the replicas and measure their lag. They are opened by
 * the first read.
 */
export class PlainReplicas {
  readonly #options: ServersOptions;
  readonly #keys: PlainKeys;
  readonly #now: () => number;
  #servers: Promise<Servers | undefined> | undefined;
  #failedAtMs: number | undefined;
  #isClosed = false;

  constructor(options: ServersOptions, keys: PlainKeys, now: () => number) {
    this.#options = options;
    this.#keys = keys;
    this.#now = now;
  }

  /** Runs commands on keys of a host. It never rejects: the caller asks the primaries, and reports their errors. */
  async read(hostId: string, commands: readonly Command[], ageMsMax: number): Promise<ReplicaReplies> {
    const batches = commands.map((command) =>
      batchOf(this.#keys.untaggedKeyOf(command) ?? hostId, [command]),
    );
    const servers = await this.#open();
    const outcomes = await servers
      ?.read(batches, { from: "replica", silentMsMax: ageMsMax })
      .catch(() => undefined);
    let ageMs = 0;
    const replies = commands.map((_, i) => {
      const outcome = outcomes?.[i];
      if (outcome === undefined || outcome.error !== undefined || outcome.ageMs > ageMsMax) return undefined;
      ageMs = Math.max(ageMs, outcome.ageMs);
      return replyOf(outcome);
    });
    return { replies, ageMs };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await (await this.#servers)?.close();
  }

  async #open(): Promise<Servers | undefined> {
    if (this.#isClosed) return undefined;
    if (this.#failedAtMs !== undefined && Math.abs(this.#now() - this.#failedAtMs) >= retryDelayMs) {
      this.#failedAtMs = undefined;
      this.#servers = undefined;
    }
    this.#servers ??= openServers(this.#options, { now: this.#now }).catch(() => {
      this.#failedAtMs = this.#now();
      return undefined;
    });
    return await this.#servers;
  }
}

/** Returns undefined if the replica has rejected the command. */
function replyOf(outcome: ReadOutcome): unknown {
  try {
    return repliesOf([outcome])[0];
  } catch {
    return undefined;
  }
}
