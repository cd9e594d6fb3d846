import { StoreError } from "@mon/store";
import type { Copies } from "../servers/copies.ts";
import type { Script } from "../servers/script.ts";
import type { ReadOutcome, Servers, SlotBatch, SlotOutcome } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { hasSlot } from "../servers/topology.ts";
import { decodeCommands } from "../wire/command-parts.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";

/** A pair of byte arrays is sent as one argument. */
export type Argument = string | number | Uint8Array | readonly [Uint8Array, Uint8Array];
export type BinaryCommand = readonly Argument[];

const severalKeys = { acceptsSplit: true, expectsKeys: true } as const;

/**
 * Runs commands on the primary of a hash tag, and returns bulk strings as bytes. A tag may also be a part of a key, with the tag in
 * braces. Every failure is a {@link StoreError}.
 */
export class BinaryCommands {
  readonly #servers: Servers;
  readonly #copies: Copies;
  readonly #onFull: () => void;
  /** It is reused, because a new one would have to grow for each record of a journal. */
  readonly #writer = new CommandWriter();

  /** The number of finished writes, and that of the last one that reached each number of copies. */
  #writes = 0;
  readonly #lastWrites = new Map<number, number>();

  constructor(servers: Servers, copies: Copies, onFull: () => void = () => {}) {
    this.#onFull = onFull;
    this.#servers = servers;
    this.#copies = copies;
  }

  /**
   * Copies the arguments before it returns, and waits for the replicas. The commands may exceed `maxmemory`, because a full server must
   * still flush and delete. New reports have to be refused before they get here.
   */
  async send(tag: string, ...commands: readonly BinaryCommand[]): Promise<readonly Reply[]> {
    return repliesOf(await this.#send(tag, commands, {}));
  }

  /** As {@link send}, for a key that must not be created again while it is on another server. */
  async sendToKnown(tag: string, command: BinaryCommand): Promise<Reply> {
    return repliesOf(await this.#send(tag, [command], { expectsKeys: true }))[0]!;
  }

  /** Sends a command on several keys. @returns undefined if it was not run, because their slot is half moved */
  async sendUnlessSplit(tag: string, command: BinaryCommand): Promise<Reply | undefined> {
    return replyUnlessSplit(await this.#send(tag, [command], severalKeys));
  }

  async #send(
    tag: string,
    commands: readonly BinaryCommand[],
    keys: Pick<SlotBatch, "acceptsSplit" | "expectsKeys">,
  ): Promise<readonly SlotOutcome[]> {
    const batch = { ...this.#batchOf(tag, commands), copies: this.#copies, ...keys };
    let [outcome] = await this.#servers.send([batch]);
    if (outcome!.error?.fault === "out-of-memory") {
      this.#onFull();
      [outcome] = await this.#servers.send([{ ...batch, ...this.#batchOf(tag, evenWhenFull(batch)) }]);
    }
    if (outcome!.error === undefined) this.#lastWrites.set(outcome!.copies, ++this.#writes);
    return [outcome!];
  }

  /** Returns a function that gives the fewest copies that any write has reached since this call, or infinity if none has finished. */
  countCopies(): () => number {
    const before = this.#writes;
    return () =>
      Math.min(
        ...Array.from(this.#lastWrites, ([copies, last]) =>
          last > before ? copies : Number.POSITIVE_INFINITY,
        ),
      );
  }

  /** Reads from a replica that has responded within some time. It returns undefined if there is none, or if the read fails. */
  async readReplica(
    tag: string,
    silentMsMax: number,
    ...commands: readonly BinaryCommand[]
  ): Promise<readonly Reply[] | undefined> {
    const [outcome] = await this.#servers.read([this.#batchOf(tag, commands)], {
      from: "replica",
      silentMsMax,
    });
    if (outcome!.error !== undefined || outcome!.replies.some((reply) => reply instanceof ReplyError))
      return undefined;
    return outcome!.replies;
  }

  /** The replies may be views of a larger buffer. */
  async read(tag: string, ...commands: readonly BinaryCommand[]): Promise<readonly Reply[]> {
    return repliesOf(await this.#servers.read([{ ...this.#batchOf(tag, commands), isTransient: true }]));
  }

  /**
   * As {@link read}, for keys that should exist. If the replies show that one does not, it asks again, and then fails if a repair of the slot
   * hides that key. The first read has no such check, because the check would copy each value through a script.
   */
  async readKnown(
    tag: string,
    commands: readonly BinaryCommand[],
    isComplete: (replies: readonly Reply[]) => boolean,
  ): Promise<readonly Reply[]> {
    const replies = await this.read(tag, ...commands);
    if (isComplete(replies)) return replies;
    const batch = { ...this.#batchOf(tag, commands), isTransient: true, expectsKeys: true };
    return repliesOf(await this.#servers.read([batch]));
  }

  /** As {@link sendUnlessSplit}, for a command that only reads. */
  async readUnlessSplit(tag: string, command: BinaryCommand): Promise<Reply | undefined> {
    const batch = { ...this.#batchOf(tag, [command]), isTransient: true, ...severalKeys };
    return replyUnlessSplit(await this.#servers.read([batch]));
  }

  /** Returns the name of the primary. */
  primaryOf(tag: string): string | undefined {
    const slot = slotOfPlace(tag);
    return this.#servers.primaries().find(({ slots }) => hasSlot(slots, slot))?.name;
  }

  /** Whether there is an open connection to the primary. */
  isReachable(tag: string): boolean {
    return this.#servers.isConnected(slotOfPlace(tag));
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
    return { slot: slotOfPlace(tag), commands: writer.take(), count: commands.length };
  }
}

function slotOfPlace(tag: string): number {
  return slotOf(/\{(.+?)\}/.exec(tag)?.[1] ?? tag);
}

/** The source of each script that was used, by its hash. */
const sources = new Map<string, string>();

/** Redis checks its memory only at the first write of a script, and always allows a removal. This one removes nothing from any type of key. */
const passMemoryCheck = "redis.pcall('HDEL', KEYS[1], '')";

/** Turns each command of a batch into a script that a full server runs. It decodes them, because their arguments may have been reused. */
function evenWhenFull({ commands }: SlotBatch): BinaryCommand[] {
  return decodeCommands(commands).map(([name, first, ...rest]) =>
    textOf(name) === "EVALSHA"
      ? ["EVAL", `${passMemoryCheck}\n${sources.get(textOf(first))}`, ...rest]
      : [
          "EVAL",
          `${passMemoryCheck} return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))`,
          1,
          first!,
          name!,
          ...rest,
        ],
  );
}

export function evaluate(
  { sha, source }: Script,
  keys: readonly string[],
  args: readonly Argument[],
): BinaryCommand {
  sources.set(sha, source);
  return ["EVALSHA", sha, keys.length, ...keys, ...args];
}

/** Returns the command that makes a key expire after some time, or never. */
export function prolong(key: string, lifetimeMs: number): BinaryCommand {
  return Number.isFinite(lifetimeMs) ? ["PEXPIRE", key, lifetimeMs] : ["PERSIST", key];
}

export function textOf(reply: Reply | undefined): string {
  return reply instanceof Uint8Array ? Buffer.from(reply).toString("latin1") : "";
}

function replyUnlessSplit(outcomes: readonly (SlotOutcome | ReadOutcome)[]): Reply | undefined {
  const [outcome] = outcomes;
  const reply = outcome!.error === undefined ? outcome!.replies[0] : undefined;
  return reply instanceof ReplyError && reply.code === "TRYAGAIN" ? undefined : repliesOf(outcomes)[0];
}

function repliesOf([outcome]: readonly (SlotOutcome | ReadOutcome)[]): readonly Reply[] {
  if (outcome!.error !== undefined) throw outcome!.error;
  const error = outcome!.replies.find((reply) => reply instanceof ReplyError);
  if (error === undefined) return outcome!.replies;
  throw new StoreError("STORE_UNAVAILABLE", `redis rejected a command: ${error.message}`);
}
