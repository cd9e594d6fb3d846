import { encodeCommands } from "../wire/command-parts.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";
import type { Copies } from "./copies.ts";
import { ServerError } from "./server-error.ts";
import type { CallOptions, Primary, ReadOutcome, Servers, SlotBatch, SlotOutcome } from "./servers.ts";
import { slotOf } from "./slot.ts";

/** A Redis command with its arguments. */
export type Command = readonly [name: string, ...args: (string | number | Buffer)[]];

/**
 * Runs commands on the primary that owns a hash tag. The parts that both layouts share need nothing else of a connection.
 *
 * Replies are strings, numbers, null, or arrays of these. `send` and `read` throw a {@link ServerError} when the server cannot be
 * reached or rejects any of the commands.
 */
export interface ServerCommands {
  primaries(): readonly Primary[];
  /** Uses the connection for writes. */
  send(tag: string, commands: readonly Command[], options?: CallOptions): Promise<readonly unknown[]>;
  /** Uses the connection for reads. */
  read(tag: string, commands: readonly Command[], options?: CallOptions): Promise<readonly unknown[]>;
  /** The event `changed` means that a connection or a primary has been replaced. */
  on(event: "changed", listener: () => void): unknown;
  off(event: "changed", listener: () => void): unknown;
}

/** Returns the {@link ServerCommands} of the packed layout's connections. @param copies - the servers that must have a write */
export function commandsOf(servers: Servers, copies: Copies = 1): ServerCommands {
  return {
    primaries: () => servers.primaries(),
    send: async (tag, commands, options) =>
      repliesOf(await servers.send([{ ...batchOf(tag, commands), copies }], options)),
    read: async (tag, commands, options) => repliesOf(await servers.read([batchOf(tag, commands)], options)),
    on: (event, listener) => servers.on(event, listener),
    off: (event, listener) => servers.off(event, listener),
  };
}

/** Encodes commands for the slot of a tag. */
export function batchOf(tag: string, commands: readonly Command[]): SlotBatch {
  return {
    slot: slotOf(tag),
    commands: encodeCommands(commands),
    count: commands.length,
    isKeyless: areKeyless(commands),
  };
}

/** Whether commands only ask a server about itself. */
export function areKeyless(commands: readonly Command[]): boolean {
  return commands.every(([name]) => name === "INFO" || name === "CLUSTER");
}

/** Decodes the replies of the first outcome. @throws {ServerError} if it, or any of its commands, has failed */
export function repliesOf([outcome]: readonly (SlotOutcome | ReadOutcome)[]): unknown[] {
  if (outcome!.error !== undefined) throw outcome!.error;
  return outcome!.replies.map(decoded);
}

function decoded(reply: Reply): unknown {
  if (reply instanceof ReplyError) {
    const facts = { fault: "unexpected", isRetryable: true, isInDoubt: true, retryDelayMs: 1_000 } as const;
    throw new ServerError("STORE_UNAVAILABLE", `redis rejected a command: ${reply.message}`, facts);
  }
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString();
  return Array.isArray(reply) ? reply.map(decoded) : reply;
}

/** Converts a reply that alternates names and values, as that of HGETALL does, to pairs. */
export function pairsOf(reply: unknown): [name: string, value: string][] {
  const list = reply as readonly string[];
  return Array.from({ length: list.length / 2 }, (_, i) => [list[2 * i]!, list[2 * i + 1]!]);
}
