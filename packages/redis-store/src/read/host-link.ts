import type { KeySpace } from "../keys/key-space.ts";
import { slotOf } from "../servers/slot.ts";
import type { CommandWriter } from "../wire/command-writer.ts";
import type { Reply } from "../wire/reply.ts";
import { ask, type Question } from "./ask.ts";
import type { JoinedReads } from "./joined-reads.ts";
import type { ReadServers } from "./replica-view.ts";
import type { BucketDeps } from "./stored-fragments.ts";

interface HostLinkDeps extends Pick<BucketDeps, "servers" | "keys"> {
  /** Sends the commands to `servers` together with those of other hosts. */
  readonly joined?: JoinedReads;
}

/** Sends the read commands of one host. */
export class HostLink {
  readonly hostId: string;
  readonly keys: KeySpace;
  readonly servers: ReadServers;
  readonly slot: number;
  /** Await this before a fetch whose size depends on all series of the host. It limits how many such fetches run at once. */
  readonly mayFetchAll: () => Promise<void>;
  readonly #joined: JoinedReads | undefined;
  readonly #signal: AbortSignal | undefined;

  constructor(
    deps: HostLinkDeps,
    hostId: string,
    signal?: AbortSignal,
    mayFetchAll: () => Promise<void> = () => Promise.resolve(),
  ) {
    this.mayFetchAll = mayFetchAll;
    this.hostId = hostId;
    this.keys = deps.keys;
    this.slot = slotOf(hostId);
    this.servers = deps.servers;
    this.#joined = deps.joined;
    this.#signal = signal;
  }

  /**
   * Sends one command for each item, all in one round trip, and returns their replies.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  each<Item>(
    items: readonly Item[],
    encode: (commands: CommandWriter, item: Item) => void,
  ): Promise<readonly Reply[]> {
    if (items.length === 0) return Promise.resolve([]);
    return this.ask((commands) => {
      for (const item of items) encode(commands, item);
    });
  }

  /** Sends commands in one round trip, and returns their replies. @throws {StoreError} STORE_UNAVAILABLE */
  ask(encode: (commands: CommandWriter) => void): Promise<readonly Reply[]> {
    return this.#ask({ slot: this.slot, encode });
  }

  /** As {@link ask}, for commands that must run in order. @throws {ReorderedError} if a redirection has changed it */
  askInOrder(encode: (commands: CommandWriter) => void): Promise<readonly Reply[]> {
    return this.#ask({ slot: this.slot, encode, isOrdered: true });
  }

  #ask(question: Question): Promise<readonly Reply[]> {
    return (
      this.#joined?.ask(question) ??
      ask(this.servers, [question], { signal: this.#signal }).then(([replies]) => replies!)
    );
  }
}

/** Returns the values of a reply to HMGET. Those of fields that do not exist are undefined. */
export function valuesOf(reply: Reply | undefined): (Uint8Array | undefined)[] {
  if (!Array.isArray(reply)) return [];
  return reply.map((value: Reply) => (value instanceof Uint8Array ? value : undefined));
}
