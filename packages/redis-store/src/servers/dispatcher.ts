import { setTimeout as delay } from "node:timers/promises";
import { backoffMs } from "@mon/base/internal";
import { type CommandUnit, commandUnits } from "../wire/command-units.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { ServerAddress } from "../wire/link.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";
import { copiesNeeded, copiesOn } from "./copies.ts";
import type { Lane } from "./lane.ts";
import { redirectionOf, type StateError, stateErrorIn } from "./reply-faults.ts";
import { waitRemedy } from "./required-commands.ts";
import { ServerError } from "./server-error.ts";
import type { ServerLinks } from "./server-links.ts";
import type { SlotBatch, SlotOutcome } from "./servers.ts";

/** The dispatcher's access to the topology and the connections. */
export interface DispatcherDeps {
  /** Returns the server that owns a slot in the known topology, or undefined if none does. */
  readonly ownerOf: (slot: number) => ServerLinks | undefined;
  /** Returns an error if no command may be sent for the keys of a slot. */
  readonly refusalOf: (slot: number) => ServerError | undefined;
  /** Returns the links to a server that a redirection named, and creates them if necessary. */
  readonly serverAt: (address: ServerAddress) => ServerLinks;
  /** Called when a server replies with MOVED. */
  readonly onMoved: (slot: number, address: ServerAddress) => void;
  /** Called when the known topology may be out of date. */
  readonly onStale: () => void;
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

/** A unit that still has to be executed, and the server to send it to. */
interface Pending {
  readonly unit: CommandUnit;
  readonly server: ServerLinks;
  readonly isAsking: boolean;
  readonly mustLoad: boolean;
}

const asking = new CommandWriter().begin(1).text("ASKING").take();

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
      const error = isKeyless ? undefined : this.#deps.refusalOf(slot);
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
    const commands = joined(members, copies > 1 ? this.#waitFor(copies) : undefined);
    let exchange: Awaited<ReturnType<ServerLinks["exchange"]>>;
    try {
      const isTransient = members.every((batch) => batch.isTransient === true);
      exchange = await server.exchange(lane, commands, count, isTransient);
    } catch (error) {
      // `exchange` throws only ServerError.
      for (const i of indices) outcomes[i] = { error: error as ServerError };
      this.#deps.onStale();
      return;
    }
    const { replies, incarnation } = exchange;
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
          ? this.#answer(batch, own, reached, incarnation, server, copies)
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

  /** @param awaited - the copies that WAIT has asked for. A replica that has come into sync since then is not needed. */
  #answer(
    batch: SlotBatch,
    replies: readonly Reply[],
    reached: number | ReplyError,
    incarnation: number,
    server: ServerLinks,
    awaited = Number.POSITIVE_INFINITY,
  ): SlotOutcome | Promise<SlotOutcome> {
    const { copies = 1 } = batch;
    if (copies === 1) return { replies, copies: 1, incarnation };
    const wanted = Math.min(awaited, copiesOn(server.name, copies));
    if (typeof reached !== "number") return this.#tooFew(server, reached, wanted);
    const answer = { replies, copies: reached, incarnation };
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
   * Completes a batch that the server did not fully execute. Only the units that failed are resent. If a unit that succeeded on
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
    const units = commandUnits(batch.commands);
    const reached = new Map(units.map((unit) => [unit, firstReached]));
    let last = firstError;
    let sent: readonly Pending[] = units.map((unit) => ({
      unit,
      server: firstServer,
      isAsking: false,
      mustLoad: false,
    }));
    for (let round = 0; ; round++) {
      const next: Pending[] = [];
      let mustWait = false;
      for (const { unit, server, isAsking } of sent) {
        const found = stateErrorIn(replies, unit.first, unit.first + unit.count);
        if (found === undefined || (batch.acceptsSplit && found.error.code === "TRYAGAIN")) continue;
        last = found;
        if (found.fault.fault === "read-only") this.#deps.onDemoted(server);
        if (found.fault.isStale) this.#deps.onStale();
        const { treatment } = found.fault;
        if (treatment !== "follow" && treatment !== "reload")
          return { error: refusal(server, found, units.length > 1) };
        if (treatment === "reload") {
          next.push({ unit, server, isAsking, mustLoad: true });
          continue;
        }
        mustWait ||= found.error.code === "TRYAGAIN" || round > 1;
        const target = this.#targetOf(found.error, slot, server);
        // No server has the slot at the moment: ask for the topology again.
        if (target === undefined) mustWait = true;
        next.push({ unit, server, isAsking, mustLoad: false, ...target });
      }
      if (next.length === 0)
        return this.#answer(batch, replies, fewest([...reached.values()]), 0, sent[0]!.server);
      if (round >= this.#options.redirectionsMax) {
        const error = refusal(sent[0]!.server, last, true);
        return { error: ["TRYAGAIN", "ASK"].includes(last.error.code) ? duringMove(error, slot) : error };
      }
      if (mustWait) await delay(backoffMs(round, tryAgainDelayMsMin, tryAgainDelayMsMax));
      for (const group of byServer(next)) {
        const error = await this.#resend(group, batch, replies, reached);
        if (error !== undefined) return { error: group[0]!.isAsking ? duringMove(error, slot) : error };
      }
      sent = next;
    }
  }

  /** Returns the server to which a redirected unit must be sent. */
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

  /** Sends units to one server, and stores their replies at the units' positions in `replies`. */
  async #resend(
    group: readonly Pending[],
    { commands, slot, copies: wanted }: SlotBatch,
    replies: Reply[],
    reached: Map<CommandUnit, number | ReplyError>,
  ): Promise<ServerError | undefined> {
    const [{ server, isAsking, mustLoad }] = group as [Pending, ...Pending[]];
    const lane = server.laneOf(slot);
    await lane.attempt;
    const refused = this.#deps.refusalOf(slot);
    if (refused !== undefined) return refused.inDoubt();
    const copies = copiesOn(server.name, wanted);
    const parts: { commands: Uint8Array }[] = [];
    let count = 0;
    for (const { unit } of group) {
      if (isAsking) parts.push({ commands: asking });
      parts.push({ commands: commands.subarray(unit.start, unit.end) });
      count += unit.count + (isAsking ? 1 : 0);
    }
    try {
      if (mustLoad) await this.#deps.loadScripts(server, lane);
      const wait = copies > 1 ? this.#waitFor(copies) : undefined;
      const exchange = await server.exchange(lane, joined(parts, wait), count + (wait === undefined ? 0 : 1));
      let at = 0;
      for (const { unit } of group) {
        if (isAsking) at++;
        for (let i = 0; i < unit.count; i++) replies[unit.first + i] = exchange.replies[at++]!;
      }
      const copiesNow = wait === undefined ? 1 : copiesFrom(exchange.replies[at]!);
      for (const { unit } of group) reached.set(unit, copiesNow);
      return undefined;
    } catch (error) {
      this.#deps.onStale();
      // `exchange` throws only ServerError. Other units of the batch may already have been executed.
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

/** Returns the lowest number of copies that any unit reached, or the first error from WAIT. */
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

function byServer(pending: readonly Pending[]): readonly (readonly Pending[])[] {
  const groups = new Map<string, Pending[]>();
  for (const one of pending) {
    const key = `${one.server.name} ${one.isAsking} ${one.mustLoad}`;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [one]);
    else group.push(one);
  }
  return [...groups.values()];
}

/** Returns the error for a command that the server refused because of its state. Other commands may have been executed. */
function refusal(server: ServerLinks, { error, fault }: StateError, isInDoubt: boolean): ServerError {
  const facts = { fault: fault.fault, isRetryable: true, isInDoubt, retryDelayMs: fault.retryDelayMs };
  return new ServerError("STORE_UNAVAILABLE", `redis at ${server.name}: ${error.message}`, facts);
}

/** Adds to an error that its slot is migrating. Redis leaves a slot in that state when a reshard is interrupted. */
function duringMove(error: ServerError, slot: number): ServerError {
  const move = `slot ${slot} is being moved: if that was interrupted, stop the brokers and run redis-cli --cluster fix`;
  return new ServerError(error.code, `${error.message} (${move})`, error, { cause: error });
}

function unserved(slot: number): ServerError {
  const facts = { fault: "unserved", isRetryable: true, isInDoubt: false, retryDelayMs: 500 } as const;
  return new ServerError("STORE_UNAVAILABLE", `no server has slot ${slot}`, facts);
}
