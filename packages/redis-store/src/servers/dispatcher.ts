import { setTimeout as delay } from "node:timers/promises";
import { backoffMs } from "@mon/base/internal";
import { decodeCommands, encodeCommands } from "../wire/command-parts.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { ServerAddress } from "../wire/link.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";
import { copiesNeeded, copiesOn } from "./copies.ts";
import { absentCode, guarded } from "./key-guard.ts";
import type { Lane } from "./lane.ts";
import { describeReply, redirectionOf, type StateError, stateErrorIn } from "./reply-faults.ts";
import { waitRemedy } from "./required-commands.ts";
import type { Script } from "./script.ts";
import type { Command } from "./server-commands.ts";
import { ServerError } from "./server-error.ts";
import type { ServerLinks } from "./server-links.ts";
import type { SlotBatch, SlotOutcome } from "./servers.ts";
import type { StrandedSlots } from "./stranded-slots.ts";

/** The dispatcher's access to the topology and the connections. */
export interface DispatcherDeps {
  /** Returns the server that owns a slot in the known topology, or undefined if none does. */
  readonly ownerOf: (slot: number) => ServerLinks | undefined;
  readonly isCluster: boolean;
  readonly stranded: StrandedSlots;
  readonly scripts: readonly Script[];
  /** Returns the links to a server that a redirection named, and creates them if necessary. */
  readonly serverAt: (address: ServerAddress) => ServerLinks;
  /** Called when a server replies with MOVED. */
  readonly onMoved: (slot: number, address: ServerAddress) => void;
  /** Called when the known topology may be out of date. */
  readonly onStale: () => void;
  /** Returns the error to report for a failure, which may be that of a primary that has been replaced. */
  readonly explain: (error: ServerError) => ServerError;
  /** Called when a supposed primary replies that it is a replica. */
  readonly onDemoted: (server: ServerLinks) => void;
  /** Loads the Lua scripts into a server. */
  readonly loadScripts: (server: ServerLinks, lane: Lane) => Promise<void>;
}

export interface DispatcherOptions {
  /** How many times a batch is resent after a redirection, TRYAGAIN or NOSCRIPT. */
  readonly redirectionsMax: number;
  readonly waitTimeoutMs: number;
}

/** Batches that are sent in one socket write, in order. */
interface Group {
  readonly server: ServerLinks;
  readonly lane: Lane;
  /** The indexes of these batches in the caller's list. */
  readonly indices: number[];
}

/** A command that still has to be executed, and the server to send it to. */
interface Pending {
  /** Its place in the batch. */
  readonly index: number;
  readonly server: ServerLinks;
  readonly isAsking: boolean;
  readonly mustLoad: boolean;
  /** Whether a key that this server lacks is known to be on no other. */
  readonly mayBeAbsent: boolean;
}

const signsOfMove: readonly string[] = ["ASK", "TRYAGAIN", absentCode];

/** The range of the exponential backoff before a batch is resent while its slot is migrating. */
const tryAgainDelayMsMin = 5;
const tryAgainDelayMsMax = 100;

/** Sends each batch to the server that owns its slot, and follows redirections. */
export class Dispatcher {
  readonly #deps: DispatcherDeps;
  readonly #options: DispatcherOptions;

  constructor(options: DispatcherOptions, deps: DispatcherDeps) {
    this.#options = options;
    this.#deps = deps;
  }

  /** Returns one outcome for each batch, in order. It never rejects. */
  async dispatch(batches: readonly SlotBatch[]): Promise<SlotOutcome[]> {
    const outcomes = new Array<SlotOutcome>(batches.length);
    const groups = new Map<Lane, Group>();
    for (const [i, { slot, isKeyless }] of batches.entries()) {
      const error = isKeyless ? undefined : this.#deps.stranded.refusalOf(slot);
      if (error !== undefined) {
        outcomes[i] = { error };
        continue;
      }
      const server = this.#deps.ownerOf(slot);
      if (server === undefined) {
        this.#deps.onStale();
        outcomes[i] = { error: unserved(slot) };
        continue;
      }
      const lane = server.laneOf(slot);
      const group = groups.get(lane);
      if (group === undefined) groups.set(lane, { server, lane, indices: [i] });
      else group.indices.push(i);
    }
    await Promise.all(Array.from(groups.values(), (group) => this.#sendGroup(group, batches, outcomes)));
    for (const [i, { error }] of outcomes.entries())
      if (error !== undefined) outcomes[i] = { error: this.#deps.explain(error) };
    return outcomes;
  }

  async #sendGroup(
    { server, lane, indices }: Group,
    batches: readonly SlotBatch[],
    outcomes: SlotOutcome[],
  ): Promise<void> {
    const members = indices.map((i) => batches[i]!);
    const copies = copiesOf(members, server);
    let count = copies > 1 ? 1 : 0;
    for (const batch of members) count += batch.count;
    const { scripts } = this.#deps;
    const sent = members.map((batch) =>
      this.#needsGuard(batch)
        ? { commands: encodeCommands(commandsIn(batch).map((command) => guarded(command, scripts))) }
        : batch,
    );
    const commands = joined(sent, copies > 1 ? this.#waitFor(copies) : undefined);
    let replies: readonly Reply[];
    try {
      const isTransient = members.every((batch) => batch.isTransient === true);
      replies = await server.exchange(lane, commands, count, isTransient);
    } catch (error) {
      // `exchange` throws only ServerError.
      for (const i of indices) outcomes[i] = { error: error as ServerError };
      this.#deps.onStale();
      return;
    }
    const reached = copies > 1 ? copiesFrom(replies.at(-1)!) : 1;
    let at = 0;
    const unfinished: Promise<void>[] = [];
    for (const [nth, i] of indices.entries()) {
      const batch = members[nth]!;
      const end = at + batch.count;
      const found = stateErrorIn(replies, at, end);
      const own = replies.slice(at, end);
      at = end;
      const pending =
        found === undefined
          ? this.#answer(batch, own, reached, server, copies)
          : this.#redirect(batch, own, reached, server, found);
      if (!(pending instanceof Promise)) {
        outcomes[i] = pending;
        continue;
      }
      unfinished.push(
        pending.then((outcome) => {
          outcomes[i] = outcome;
        }),
      );
    }
    await Promise.all(unfinished);
  }

  #needsGuard({ slot, expectsKeys = false }: SlotBatch): boolean {
    return this.#deps.isCluster && (expectsKeys || this.#deps.stranded.isMoving(slot));
  }

  /** @param awaited - the copies that WAIT has asked for. A replica that has come into sync since then is not needed. */
  #answer(
    batch: SlotBatch,
    replies: readonly Reply[],
    reached: number | ReplyError,
    server: ServerLinks,
    awaited = Number.POSITIVE_INFINITY,
  ): SlotOutcome | Promise<SlotOutcome> {
    const { copies = 1 } = batch;
    if (copies === 1) return { replies, copies: 1 };
    const wanted = Math.min(awaited, copiesOn(server.name, copies));
    if (typeof reached !== "number") return this.#tooFew(server, reached, wanted);
    const answer = { replies, copies: reached };
    if (reached >= wanted) return answer;
    return copiesNeeded(server.name, copies, reached).then((needed) =>
      reached >= needed ? answer : this.#tooFew(server, reached, needed),
    );
  }

  #tooFew(server: ServerLinks, reached: number | ReplyError, copies: number): SlotOutcome {
    const what =
      typeof reached === "number"
        ? `${reached} of ${copies} copies were made within ${this.#options.waitTimeoutMs} ms`
        : reached.message + waitRemedy(reached.message);
    if (typeof reached !== "number") this.#deps.onStale();
    const facts = {
      fault: "too-few-copies",
      isRetryable: true,
      isInDoubt: true,
      retryDelayMs: 500,
    } as const;
    return { error: new ServerError("STORE_UNAVAILABLE", `redis at ${server.name}: ${what}`, facts) };
  }

  /**
   * Completes a batch that the server did not fully execute. Only the commands that failed are resent. If one that succeeded on
   * the old server of a migrating slot were resent, it would create its key on the new server too, and the migration of that key
   * would conflict.
   */
  async #redirect(
    batch: SlotBatch,
    firstReplies: readonly Reply[],
    firstReached: number | ReplyError,
    firstServer: ServerLinks,
    firstError: StateError,
  ): Promise<SlotOutcome> {
    const replies = [...firstReplies];
    const { slot } = batch;
    const { stranded } = this.#deps;
    const commands = commandsIn(batch);
    const reached = commands.map(() => firstReached);
    let last = firstError;
    let sent: readonly Pending[] = commands.map((_, index) => ({
      index,
      server: firstServer,
      isAsking: false,
      mustLoad: false,
      mayBeAbsent: false,
    }));
    for (let round = 0; ; round++) {
      const next: Pending[] = [];
      let mustWait = false;
      let mustCheck = false;
      for (const pending of sent) {
        const { index, server } = pending;
        const found = stateErrorIn(replies, index, index + 1);
        if (found === undefined) continue;
        const { code } = found.error;
        if (signsOfMove.includes(code)) stranded.noteMove(slot);
        if (batch.acceptsSplit && code === "TRYAGAIN") continue;
        last = found;
        if (found.fault.fault === "read-only") this.#deps.onDemoted(server);
        if (found.fault.isStale) this.#deps.onStale();
        const { treatment } = found.fault;
        if (treatment === "refuse") return { error: refusal(server, found, commands.length > 1) };
        if (treatment !== "follow") {
          mustCheck ||= treatment === "check";
          next.push({ ...pending, mustLoad: treatment === "reload", mayBeAbsent: treatment === "check" });
          continue;
        }
        mustWait ||= code === "TRYAGAIN" || round > 1;
        const target = this.#targetOf(found.error, slot, server);
        // No server has the slot at the moment: ask for the topology again.
        if (target === undefined) mustWait = true;
        next.push({ ...pending, mustLoad: false, mayBeAbsent: false, ...target });
      }
      if (next.length === 0) return this.#answer(batch, replies, fewest(reached), sent[0]!.server);
      if (round >= this.#options.redirectionsMax) {
        const error = refusal(sent[0]!.server, last, true);
        return {
          error: signsOfMove.includes(last.error.code) ? duringMove(error, slot) : error,
        };
      }
      if (mustWait) await delay(backoffMs(round, tryAgainDelayMsMin, tryAgainDelayMsMax));
      if (mustCheck) await stranded.checkMoves();
      for (const group of byServer(next)) {
        const error = await this.#resend(group, batch, commands, replies, reached);
        if (error !== undefined) return { error: group[0]!.isAsking ? duringMove(error, slot) : error };
      }
      sent = next;
    }
  }

  /** Returns the server to which a redirected command must be sent. */
  #targetOf(
    error: ReplyError,
    slot: number,
    asked: ServerLinks,
  ): Pick<Pending, "server" | "isAsking"> | undefined {
    const redirection = redirectionOf(error, asked.address.host);
    if (redirection !== undefined) {
      const { host, port } = redirection;
      if (error.code === "MOVED") this.#deps.onMoved(slot, { host, port });
      return { server: this.#deps.serverAt({ host, port }), isAsking: error.code === "ASK" };
    }
    const owner = this.#deps.ownerOf(slot);
    return owner === undefined ? undefined : { server: owner, isAsking: false };
  }

  /** Sends some commands of a batch to one server, and stores their replies and copies at their places. */
  async #resend(
    group: readonly Pending[],
    batch: SlotBatch,
    commands: readonly Command[],
    replies: Reply[],
    reached: (number | ReplyError)[],
  ): Promise<ServerError | undefined> {
    const [{ server, isAsking, mustLoad }] = group as [Pending, ...Pending[]];
    const { slot, copies: wanted } = batch;
    const lane = server.laneOf(slot);
    await lane.attempt;
    const { stranded, scripts } = this.#deps;
    const refused = stranded.refusalOf(slot);
    if (refused !== undefined) return refused.inDoubt();
    const copies = copiesOn(server.name, wanted);
    const sent = group.flatMap(({ index, mayBeAbsent }): Command[] => {
      const needsGuard = !mayBeAbsent && (isAsking || this.#needsGuard(batch));
      const command = needsGuard ? guarded(commands[index]!, scripts) : commands[index]!;
      return isAsking ? [["ASKING"], command] : [command];
    });
    try {
      if (mustLoad) await this.#deps.loadScripts(server, lane);
      const wait = copies > 1 ? this.#waitFor(copies) : undefined;
      const bytes = joined([{ commands: encodeCommands(sent) }], wait);
      const answers = await server.exchange(lane, bytes, sent.length + (wait === undefined ? 0 : 1));
      const copiesNow = wait === undefined ? 1 : copiesFrom(answers.at(-1)!);
      for (const [nth, { index }] of group.entries()) {
        replies[index] = answers[isAsking ? 2 * nth + 1 : nth]!;
        reached[index] = copiesNow;
      }
      return undefined;
    } catch (error) {
      this.#deps.onStale();
      // `exchange` throws only ServerError. Other commands of the batch may already have been executed.
      return (error as ServerError).inDoubt();
    }
  }

  #waitFor(copies: number): Uint8Array {
    const writer = new CommandWriter()
      .begin(3)
      .text("WAIT")
      .integer(copies - 1);
    return writer.integer(this.#options.waitTimeoutMs).take();
  }
}

function copiesOf(batches: readonly SlotBatch[], server: ServerLinks): number {
  let most = 1;
  for (const { copies } of batches) most = Math.max(most, copiesOn(server.name, copies));
  return most;
}

/** Converts the reply to WAIT to the number of servers that have the write, including the primary. */
function copiesFrom(reply: Reply): number | ReplyError {
  if (typeof reply === "number") return reply + 1;
  return reply instanceof ReplyError ? reply : new ReplyError("ERR expected a number of replicas from WAIT");
}

/** Returns the lowest number of copies that any command reached, or the first error from WAIT. */
function fewest(reached: readonly (number | ReplyError)[]): number | ReplyError {
  const numbers: number[] = [];
  for (const copies of reached) {
    if (typeof copies !== "number") return copies;
    numbers.push(copies);
  }
  return Math.min(...numbers);
}

/** Concatenates encoded commands. It does not copy them if they are adjacent in one buffer. */
function joined(
  parts: readonly { readonly commands: Uint8Array }[],
  last: Uint8Array | undefined,
): Uint8Array {
  const first = parts[0]!.commands;
  let bytes = 0;
  let areAdjacent = last === undefined;
  for (const { commands } of parts) {
    areAdjacent &&= commands.buffer === first.buffer && commands.byteOffset === first.byteOffset + bytes;
    bytes += commands.length;
  }
  if (areAdjacent) return new Uint8Array(first.buffer, first.byteOffset, bytes);
  const whole = Buffer.allocUnsafe(bytes + (last?.length ?? 0));
  let at = 0;
  for (const { commands } of parts) {
    whole.set(commands, at);
    at += commands.length;
  }
  if (last !== undefined) whole.set(last, at);
  return whole;
}

function byServer(pending: readonly Pending[]): Iterable<readonly Pending[]> {
  return Map.groupBy(pending, (one) => `${one.server.name} ${one.isAsking} ${one.mustLoad}`).values();
}

function commandsIn({ commands }: SlotBatch): Command[] {
  return decodeCommands(commands).map(([name, ...args]) => [String(name), ...args]);
}

/** Returns the error for a command that the server refused because of its state. Other commands may have been executed. */
function refusal(server: ServerLinks, { error, fault }: StateError, isInDoubt: boolean): ServerError {
  const facts = { fault: fault.fault, isRetryable: true, isInDoubt, retryDelayMs: fault.retryDelayMs };
  return new ServerError("STORE_UNAVAILABLE", `redis at ${server.name}: ${describeReply(error)}`, facts);
}

/** Adds to an error that its slot is migrating. Redis leaves a slot in that state when a reshard is interrupted. */
function duringMove(error: ServerError, slot: number): ServerError {
  const move = `slot ${slot} is being moved: if that was interrupted, run redis-cli --cluster fix`;
  return new ServerError(error.code, `${error.message} (${move})`, error, { cause: error });
}

function unserved(slot: number): ServerError {
  const facts = { fault: "unserved", isRetryable: true, isInDoubt: false, retryDelayMs: 500 } as const;
  return new ServerError("STORE_UNAVAILABLE", `no server has slot ${slot}`, facts);
}
