import type { KeySpace } from "../keys/key-space.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { Reply } from "../wire/reply.ts";
import { answerOf } from "./ask.ts";
import type { BucketDeps } from "./stored-fragments.ts";

/** Sends the read commands of one host. */
export class HostLink {
  readonly hostId: string;
  readonly keys: KeySpace;
  readonly slot: number;
  /** Await this before a fetch whose size depends on all series of the host. It limits how many such fetches run at once. */
  readonly mayFetchAll: () => Promise<void>;
  readonly #deps: Pick<BucketDeps, "servers">;
  readonly #signal: AbortSignal | undefined;

  constructor(
    deps: Pick<BucketDeps, "servers" | "keys">,
    hostId: string,
    signal?: AbortSignal,
    mayFetchAll: () => Promise<void> = () => Promise.resolve(),
  ) {
    this.mayFetchAll = mayFetchAll;
    this.hostId = hostId;
    this.keys = deps.keys;
    this.slot = slotOf(hostId);
    this.#deps = deps;
    this.#signal = signal;
  }

  /**
   * Sends one command for each item, all in one round trip, and returns their replies.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  async each<Item>(
    items: readonly Item[],
    encode: (commands: CommandWriter, item: Item) => void,
  ): Promise<readonly Reply[]> {
    if (items.length === 0) return [];
    const signal = this.#signal;
    signal?.throwIfAborted();
    const commands = new CommandWriter();
    for (const item of items) encode(commands, item);
    const batch = { slot: this.slot, count: commands.commands, commands: commands.take() };
    const outcome = (await this.#deps.servers.read([batch], signal && { signal }))[0]!;
    const answer = outcome.error === undefined ? answerOf(outcome.replies) : outcome;
    if (answer.error === undefined) return answer.replies;
    signal?.throwIfAborted();
    throw answer.error;
  }
}

/** Returns the values of a reply to HMGET. Those of fields that do not exist are undefined. */
export function valuesOf(reply: Reply | undefined): (Uint8Array | undefined)[] {
  if (!Array.isArray(reply)) return [];
  return reply.map((value: Reply) => (value instanceof Uint8Array ? value : undefined));
}
