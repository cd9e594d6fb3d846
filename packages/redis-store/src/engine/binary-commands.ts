import { StoreError } from "@mon/store";
import type { Copies } from "../servers/copies.ts";
import type { Script } from "../servers/script.ts";
import type { ReadOutcome, Servers, SlotBatch, SlotOutcome } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";

/** A pair of byte arrays is sent as one argument. */
export type Argument = string | number | Uint8Array | readonly [Uint8Array, Uint8Array];
export type BinaryCommand = readonly Argument[];

/** Runs commands on the primary of a hash tag, and returns bulk strings as bytes. Every failure is a {@link StoreError}. */
export class BinaryCommands {
  readonly #servers: Servers;
  readonly #copies: Copies;
  /** It is reused, because a new one would have to grow for each record of a journal. */
  readonly #writer = new CommandWriter();

  constructor(servers: Servers, copies: Copies) {
    this.#servers = servers;
    this.#copies = copies;
  }

  /** Copies the arguments before it returns, and waits for the replicas. */
  async send(tag: string, ...commands: readonly BinaryCommand[]): Promise<readonly Reply[]> {
    return repliesOf(await this.#servers.send([{ ...this.#batchOf(tag, commands), copies: this.#copies }]));
  }

  /** The replies may be views of a larger buffer. */
  async read(tag: string, ...commands: readonly BinaryCommand[]): Promise<readonly Reply[]> {
    return repliesOf(await this.#servers.read([{ ...this.#batchOf(tag, commands), isTransient: true }]));
  }

  #batchOf(tag: string, commands: readonly BinaryCommand[]): SlotBatch {
    const writer = this.#writer;
    for (const command of commands) {
      writer.begin(command.length);
      for (const part of command) {
        if (typeof part !== "object") writer.text(String(part));
        else if (part instanceof Uint8Array) writer.bytes(part);
        else writer.joined(...part);
      }
    }
    return { slot: slotOf(tag), commands: writer.take(), count: commands.length };
  }
}

export function evaluate({ sha }: Script, keys: readonly string[], args: readonly Argument[]): BinaryCommand {
  return ["EVALSHA", sha, keys.length, ...keys, ...args];
}

export function textOf(reply: Reply | undefined): string {
  return reply instanceof Uint8Array ? Buffer.from(reply).toString("latin1") : "";
}

function repliesOf([outcome]: readonly (SlotOutcome | ReadOutcome)[]): readonly Reply[] {
  if (outcome!.error !== undefined) throw outcome!.error;
  const error = outcome!.replies.find((reply) => reply instanceof ReplyError);
  if (error === undefined) return outcome!.replies;
  throw new StoreError("STORE_UNAVAILABLE", `redis rejected a command: ${error.message}`);
}
