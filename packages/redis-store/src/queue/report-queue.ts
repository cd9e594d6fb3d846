import { type Fragment, StoreError, type WriteFate } from "@mon/store";
import { given } from "../given.ts";
import { isHostId, type KeySpace, queuePartitions } from "../keys/key-space.ts";
import { bytesOf, numberOf, textOf } from "../read/ask.ts";
import type { Script } from "../servers/script.ts";
import { ServerError } from "../servers/server-error.ts";
import type { Servers, SlotBatch, SlotOutcome } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";
import { decodeItem, encodeItem, queuedBytesOf } from "./queue-item.ts";
import * as scripts from "./queue-scripts.ts";

/** Bounds of a queue. */
export interface ReportQueueOptions {
  /** Bytes that each of the 16 partitions may hold, 16 MiB; beyond, reports are refused. */
  readonly partitionBytesMax?: number;
  /** Age of the oldest report from which on more are refused, 900,000 ms (15 minutes): the queue is not being drained. */
  readonly ageMsMax?: number;
  /**
   * How long an unused partition is kept, 3,600,000 ms (an hour), after the last report was added or a consumer was at work. A
   * function is called each time.
   */
  readonly ttlMs?: number | (() => number);
  /** How long a consumer may need for what it has taken before others get it, 30,000 ms. */
  readonly leaseMs?: number;
  /** How long reports rest that the store has refused for now, 10,000 ms. */
  readonly postponeMs?: number;
  /** Bytes of an item, 128 KiB: reports that are queued, taken and finished together. */
  readonly itemBytesMax?: number;
  /** Bytes that a consumer takes from a partition at a time, 512 KiB. */
  readonly takeBytesMax?: number;
  /** Servers that must have a report before it is acknowledged, the primary among them, 1. */
  readonly copies?: number;
}

export const queueDefaults: Required<ReportQueueOptions> = Object.freeze({
  partitionBytesMax: 16_777_216,
  ageMsMax: 900_000,
  ttlMs: 3_600_000,
  leaseMs: 30_000,
  postponeMs: 10_000,
  itemBytesMax: 131_072,
  takeBytesMax: 524_288,
  copies: 1,
});

/** Items that a consumer takes from a partition at a time, were they small. */
const takeItemsMax = 256;
/** Goes that are asked for at a time, to be put back. */
const overdueMax = 16;

/** Reports that a consumer has taken out of a partition, in one go. */
export interface QueuedReports {
  readonly fragments: readonly Fragment[];
  /** Items that are none, and why: a consumer can only let them go. */
  readonly damage: readonly string[];
  readonly partition: number;
  /** Names the go; used once. */
  readonly taking: string;
}

/** Statistics of the queue. */
export interface QueueStats {
  /** Items that no consumer has taken. */
  readonly items: number;
  /** Bytes of all items, those that are taken among them. */
  readonly bytes: number;
  /** The most that it may hold. */
  readonly bytesMax: number;
  /** Age of the oldest item not taken, in milliseconds; 0 when there is none. */
  readonly ageMs: number;
  /** Goes of consumers that are not finished, and those whose reports rest. */
  readonly takings: number;
  /** Partitions that could not be asked: the numbers are of the others. */
  readonly partitionsUnreachable: number;
}

export interface ReportQueueDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
  /** A name that no other consumer has, or had. */
  readonly consumer: string;
}

/**
 * Reports on their way to the store, in lists on all primaries. Items that a consumer takes move to a separate list until it
 * finishes them; when its lease ends before, another consumer gets them. So each report is delivered at least once; writing a
 * fragment twice changes nothing.
 *
 * A partition holds reports of hosts of all slots. Each is drained separately: when a server fails, only its partitions stop,
 * and reports that the store refuses for its hosts are postponed while the others go on.
 */
export class ReportQueue {
  readonly #deps: ReportQueueDeps;
  readonly #options: Required<ReportQueueOptions>;
  #nextPartition: number;
  #takings = 0;

  constructor(deps: ReportQueueDeps, options: ReportQueueOptions = {}) {
    this.#deps = deps;
    this.#options = { ...queueDefaults, ...given(options) };
    // Brokers begin at different partitions, or all would add to the same.
    this.#nextPartition = slotOf(deps.consumer) % queuePartitions;
  }

  get #ttlMs(): number {
    const { ttlMs } = this.#options;
    return typeof ttlMs === "number" ? ttlMs : ttlMs();
  }

  /** Adds reports, and returns a result for each: queued, to be sent again when there is no room, or rejected. */
  async offer(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    const { servers } = this.#deps;
    const { copies, partitionBytesMax, ageMsMax, itemBytesMax } = this.#options;
    const fates = new Array<WriteFate>(fragments.length);
    const served: number[] = [];
    const unserved: number[] = [];
    for (const [place, { hostId }] of fragments.entries()) {
      if (!isHostId(hostId)) fates[place] = { status: "rejected", reason: "the host id is not valid" };
      else if (servers.incarnation(slotOf(hostId)) === 0) unserved.push(place);
      else served.push(place);
    }
    const sizeOf = (place: number): number => queuedBytesOf(fragments[place]!);
    const itemsOf = (places: readonly number[], bytesMax: number) =>
      split(places, sizeOf, itemBytesMax).map((item) => ({ places: item, bytesMax }));
    // Reports that cannot be stored while a server is gone leave half of the room to those that can.
    const items = [
      ...itemsOf(served, partitionBytesMax),
      ...itemsOf(unserved, Math.floor(partitionBytesMax / 2)),
    ];
    const outcomes = await servers.send(
      items.map(({ places, bytesMax }) => {
        const partition = this.#choosePartition();
        const item = encodeItem(places.map((place) => fragments[place]!));
        const commands = this.#begin(scripts.offerScript, this.#keysOf(partition), 4)
          .integer(bytesMax)
          .integer(ageMsMax)
          .integer(this.#ttlMs)
          .bytes(item);
        return { ...this.#batch(partition, commands), copies };
      }),
    );
    for (const [i, { places }] of items.entries()) {
      const fate = this.#fateOf(outcomes[i]!);
      for (const place of places) fates[place] = fate;
    }
    return fates;
  }

  /**
   * Takes some of what a partition has; undefined when that is nothing. What is taken is this consumer's for `leaseMs`, to be
   * given to {@link finish} or {@link postpone}.
   *
   * @param partition - from 0 to {@link queuePartitions} − 1
   * @throws {StoreError} when it could not be asked; what was taken all the same is put back in time
   */
  async take(partition: number): Promise<QueuedReports | undefined> {
    const { leaseMs, takeBytesMax } = this.#options;
    const taking = `${this.#deps.consumer}:${this.#takings++}`;
    const commands = this.#begin(scripts.takeScript, this.#keysOf(partition, taking), 5)
      .text(taking)
      .integer(leaseMs)
      .integer(this.#ttlMs)
      .integer(takeItemsMax)
      .integer(takeBytesMax);
    const items = bytesOf(await this.#ask(partition, commands));
    return items.length === 0 ? undefined : { partition, taking, ...contentOf(items) };
  }

  /** Removes what it took: all of it is stored, or never will be. @throws {StoreError} */
  async finish({ partition, taking }: QueuedReports): Promise<void> {
    const [, leases, state, taken] = this.#keysOf(partition, taking);
    const commands = this.#begin(scripts.finishScript, [leases!, state!, taken!], 1).text(taking);
    numberOf(await this.#ask(partition, commands));
  }

  /**
   * Finishes what was taken, except for reports that the store refuses for now: these wait for `postponeMs`, in separate items,
   * before {@link reclaim} puts them back. Does nothing when the lease has ended and another consumer has the items.
   *
   * @param refused - some of what was taken, at least one
   * @throws {StoreError}
   */
  async postpone({ partition, taking }: QueuedReports, refused: readonly Fragment[]): Promise<void> {
    const { postponeMs, itemBytesMax } = this.#options;
    const items = split(refused, queuedBytesOf, itemBytesMax);
    const commands = this.#begin(scripts.postponeScript, this.#keysOf(partition, taking), 3 + items.length)
      .text(taking)
      .integer(postponeMs)
      .integer(this.#ttlMs);
    for (const item of items) commands.bytes(encodeItem(item));
    numberOf(await this.#ask(partition, commands));
  }

  /**
   * Puts back into a partition, to the front, what silent consumers have taken out of it, and what has rested.
   *
   * @returns how many items
   * @throws {StoreError}
   */
  async reclaim(partition: number): Promise<number> {
    const { keys } = this.#deps;
    const leases = keys.queueLeases(partition);
    let items = 0;
    let overdue: readonly Uint8Array[];
    // All of them: while a server is gone there are more by the second, and each would expire by itself.
    do {
      const question = this.#begin(scripts.overdueScript, [leases], 1).integer(overdueMax);
      overdue = bytesOf(await this.#ask(partition, question));
      for (const bytes of overdue) {
        const taking = textOf(bytes)!;
        const commands = this.#begin(scripts.reclaimScript, this.#keysOf(partition, taking), 1).text(taking);
        items += numberOf(await this.#ask(partition, commands));
      }
    } while (overdue.length === overdueMax);
    return items;
  }

  /** @throws {StoreError} when no partition can be asked */
  async stats(): Promise<QueueStats> {
    const outcomes = await this.#deps.servers.send(
      Array.from({ length: queuePartitions }, (_, partition) =>
        this.#batch(partition, this.#begin(scripts.statsScript, this.#keysOf(partition), 0)),
      ),
    );
    const bytesMax = queuePartitions * this.#options.partitionBytesMax;
    const stats = { items: 0, bytes: 0, bytesMax, ageMs: 0, takings: 0, partitionsUnreachable: 0 };
    for (const outcome of outcomes) {
      const reply = replyOf(outcome);
      if (reply instanceof StoreError) {
        if (++stats.partitionsUnreachable === queuePartitions) throw reply;
        continue;
      }
      const [items, bytes, ageMs, takings] = (reply as readonly Reply[]).map(numberOf);
      stats.items += items!;
      stats.bytes += bytes!;
      stats.ageMs = Math.max(stats.ageMs, ageMs!);
      stats.takings += takings!;
    }
    return stats;
  }

  /**
   * Whether a report that was queued at least `ageMs` ago may be unfinished: waiting, taken by a consumer, or postponed. After reports
   * were postponed or put back, the result can remain true until their partition has been empty.
   *
   * @throws {StoreError} when a partition cannot be asked
   */
  async holdsOlderThan(ageMs: number): Promise<boolean> {
    const partitions = Array.from({ length: queuePartitions }, (_, partition) => this.#agesIn(partition));
    return (await Promise.all(partitions)).flat().some((itemAgeMs) => itemAgeMs >= ageMs);
  }

  /** Returns ages of which the greatest is at least the age of the partition's oldest item. */
  async #agesIn(partition: number): Promise<number[]> {
    const { keys } = this.#deps;
    const [queue, leases, state] = this.#keysOf(partition) as [string, string, string];
    const agesIn = async (list: string): Promise<number[]> => {
      const reply = await this.#ask(partition, this.#begin(scripts.statsScript, [list, leases, state], 0));
      const [items, , firstAgeMs, , movedAgeMs] = (reply as readonly Reply[]).map(numberOf);
      return [...(items === 0 ? [] : [firstAgeMs!]), ...(movedAgeMs === 0 ? [] : [movedAgeMs!])];
    };
    // The lists are read in the order in which an item passes them. The last read covers items that were put back meanwhile.
    const before = await agesIn(queue);
    const listing = new CommandWriter().begin(4).text("ZRANGE").text(leases).text("0").text("-1");
    const takings = bytesOf(await this.#ask(partition, listing));
    const taken = await Promise.all(takings.map((name) => agesIn(keys.queueTaken(partition, textOf(name)!))));
    return [...before, ...taken.flat(), ...(await agesIn(queue))];
  }

  /** The next one in turn that can be asked; the next one when none can. */
  #choosePartition(): number {
    const { servers } = this.#deps;
    const next = this.#nextPartition;
    let chosen = next;
    for (let i = 0; i < queuePartitions; i++) {
      const partition = (next + i) % queuePartitions;
      if (servers.incarnation(slotOf(String(partition))) === 0) continue;
      chosen = partition;
      break;
    }
    this.#nextPartition = (chosen + 1) % queuePartitions;
    return chosen;
  }

  #keysOf(partition: number, taking?: string): readonly string[] {
    const { keys } = this.#deps;
    const names = [keys.queue(partition), keys.queueLeases(partition), keys.queueState(partition)];
    return taking === undefined ? names : [...names, keys.queueTaken(partition, taking)];
  }

  #begin({ sha }: Script, keys: readonly string[], args: number): CommandWriter {
    const commands = new CommandWriter()
      .begin(3 + keys.length + args)
      .text("EVALSHA")
      .text(sha)
      .integer(keys.length);
    for (const key of keys) commands.text(key);
    return commands;
  }

  #batch(partition: number, commands: CommandWriter): SlotBatch {
    return { slot: slotOf(String(partition)), commands: commands.take(), count: 1 };
  }

  async #ask(partition: number, commands: CommandWriter): Promise<Reply> {
    const [outcome] = await this.#deps.servers.send([this.#batch(partition, commands)]);
    const reply = replyOf(outcome!);
    if (reply instanceof StoreError) throw reply;
    return reply;
  }

  #fateOf(outcome: SlotOutcome): WriteFate {
    const reply = replyOf(outcome);
    if (reply instanceof StoreError) {
      const retryDelayMs = reply instanceof ServerError ? Math.max(reply.retryDelayMs, 1) : 1_000;
      return { status: "retry", reason: reply.message, retryDelayMs };
    }
    if (reply === 1 && outcome.error === undefined)
      return { status: "stored", durability: "queued", copies: outcome.copies };
    const reason =
      reply === 0
        ? "the queue is full"
        : `no broker drains the queue: its oldest report has waited for ${Math.round(-numberOf(reply) / 1_000)} s`;
    return { status: "retry", reason, retryDelayMs: 5_000 };
  }
}

/** The reply to one call, or why there is none. */
function replyOf(outcome: SlotOutcome): Reply | StoreError {
  if (outcome.error !== undefined) return outcome.error;
  const [reply] = outcome.replies;
  if (reply instanceof ReplyError)
    return new StoreError("STORE_UNAVAILABLE", `redis refused a command of the queue: ${reply.message}`);
  return reply!;
}

/** What items hold. */
function contentOf(items: readonly Uint8Array[]): Pick<QueuedReports, "fragments" | "damage"> {
  const fragments: Fragment[] = [];
  const damage: string[] = [];
  for (const item of items) {
    try {
      fragments.push(...decodeItem(item));
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      damage.push(error.message);
    }
  }
  return { fragments, damage };
}

/** Splits a list, in order, into parts of so many bytes at most; one that is larger by itself makes a part. */
function split<T>(all: readonly T[], sizeOf: (one: T) => number, bytesMax: number): T[][] {
  const parts: T[][] = [];
  let bytes = 0;
  for (const one of all) {
    const size = sizeOf(one);
    bytes += size;
    const last = parts.at(-1);
    if (last !== undefined && bytes <= bytesMax) last.push(one);
    else {
      parts.push([one]);
      bytes = size;
    }
  }
  return parts;
}
