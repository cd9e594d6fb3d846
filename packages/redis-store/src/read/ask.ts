import { StoreError } from "@mon/store";
import type { ReadBatch } from "../servers/servers.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";
import type { ReadServers } from "./replica-view.ts";

/** A request of read-only commands on keys of one slot. */
export interface Question {
  readonly slot: number;
  /** Encodes the commands. */
  readonly encode: (commands: CommandWriter) => void;
  /** Whether the commands must run in order on one server. If a redirection prevents that, the result is a {@link ReorderedError}. */
  readonly isOrdered?: boolean | undefined;
}

/** The commands of a request have not run in order, because their slot is migrating or has moved. */
export class ReorderedError extends StoreError {
  constructor() {
    super("STORE_UNAVAILABLE", "redis redirected a part of a read");
  }
}

export interface AskOptions {
  /** Whether the replies may be views of a receive buffer, because the caller copies what it keeps. */
  readonly isTransient?: boolean;
  readonly signal?: AbortSignal | undefined;
}

/** Requests for several hosts share a batch until it has this many commands. */
const batchCommandsMax = 512;

/** The replies to one request, or its error. */
export type Answer =
  | { readonly replies: readonly Reply[]; readonly error?: undefined }
  | { readonly replies?: undefined; readonly error: StoreError };

/**
 * Sends all requests in one round trip to each server, and returns their replies.
 *
 * @throws {StoreError} the error of the first request that failed
 * @throws the signal's reason when it aborts
 */
export async function ask(
  servers: ReadServers,
  questions: readonly Question[],
  options: AskOptions = {},
): Promise<readonly (readonly Reply[])[]> {
  const answers = await askEach(servers, questions, options);
  return answers.map((answer) => {
    if (answer.error === undefined) return answer.replies;
    options.signal?.throwIfAborted();
    throw answer.error;
  });
}

/**
 * Like {@link ask}, but returns a result for each request, because some servers may respond while others fail.
 *
 * @throws the signal's reason if it was aborted before the call
 */
export async function askEach(
  servers: ReadServers,
  questions: readonly Question[],
  { isTransient = false, signal }: AskOptions = {},
): Promise<readonly Answer[]> {
  signal?.throwIfAborted();
  // A batch is sent on the link of its first slot, and each request must use its own link (R15).
  const linkOf = (slot: number): number =>
    servers.deployment === "cluster" ? slot : servers.incarnation(slot, "read");
  const commands = new CommandWriter();
  const batches: { slot: number; begin: number; end: number; count: number; questions: number[] }[] = [];
  for (const { slot, encode } of questions) {
    const begin = commands.length;
    const before = commands.commands;
    encode(commands);
    const count = commands.commands - before;
    const last = batches.at(-1);
    if (last !== undefined && last.count < batchCommandsMax && linkOf(last.slot) === linkOf(slot)) {
      last.count += count;
      last.end = commands.length;
      last.questions.push(count);
    } else batches.push({ slot, begin, end: commands.length, count, questions: [count] });
  }
  if (batches.length === 0) return [];
  const bytes = commands.take();
  const outcomes = await servers.read(
    batches.map(
      ({ slot, begin, end, count }): ReadBatch => ({
        slot,
        count,
        commands: bytes.subarray(begin, end),
        isTransient,
      }),
    ),
    signal && { signal },
  );
  const answers: Answer[] = [];
  for (const [i, outcome] of outcomes.entries()) {
    let position = 0;
    for (const count of batches[i]!.questions) {
      if (outcome.error !== undefined) answers.push(outcome);
      else if (outcome.isReordered && questions[answers.length]!.isOrdered)
        answers.push({ error: new ReorderedError() });
      else answers.push(answerOf(outcome.replies.slice(position, position + count)));
      position += count;
    }
  }
  return answers;
}

/** Returns a request's replies, or an error if any of them is an error reply. */
function answerOf(replies: readonly Reply[]): Answer {
  const refusal = replies.find((reply) => reply instanceof ReplyError);
  if (refusal === undefined) return { replies };
  return { error: new StoreError("STORE_UNAVAILABLE", `redis refused a read: ${refusal.message}`) };
}

/** Checks that a reply is an array of bulk strings, as the replies for lists, hashes and sets are. */
export function bytesOf(reply: Reply | undefined): readonly Uint8Array[] {
  if (!Array.isArray(reply) || !reply.every((item) => item instanceof Uint8Array))
    throw new StoreError("STORE_CORRUPT", "the reply is not an array of bulk strings");
  return reply;
}

/** Decodes a bulk string as Latin-1. Returns undefined for any other reply. */
export function textOf(reply: Reply | undefined): string | undefined {
  return reply instanceof Uint8Array
    ? Buffer.from(reply.buffer, reply.byteOffset, reply.length).toString("latin1")
    : undefined;
}

/** Checks that a reply is an integer. */
export function numberOf(reply: Reply | undefined): number {
  if (typeof reply === "number") return reply;
  throw new StoreError("STORE_CORRUPT", `expected an integer, got ${String(reply)}`);
}

/** Parses a bulk string that is a decimal integer, such as a member of an index. */
export function integerOf(digits: Uint8Array): number {
  const isNegative = digits[0] === 0x2d;
  let value = 0;
  for (let i = isNegative ? 1 : 0; i < digits.length; i++) value = 10 * value + (digits[i]! - 0x30);
  return isNegative ? -value : value;
}
