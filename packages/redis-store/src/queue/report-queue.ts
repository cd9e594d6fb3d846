import { type Fragment, StoreError, type WriteFate } from "@mon/store";
import { given } from "../given.ts";
import { hostIdRule, isHostId, type KeySpace, queuePartitions } from "../keys/key-space.ts";
import type { Script } from "../servers/script.ts";
import { ServerError } from "../servers/server-error.ts";
import type { Servers, SlotBatch, SlotOutcome } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import type { WriteGuard } from "../servers/write-guard.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";
import { decodeItem, encodeItem, queuedBytesOf } from "./queue-item.ts";
import * as scripts from "./queue-scripts.ts";
import { bytesOf, numberOf, textOf } from "./replies.ts";

/** Bounds of a queue. */
export interface ReportQueueOptions {
  /** The size limit of each of the 16 partitions. Default 16 MiB. Further reports are refused. */
  readonly partitionBytesMax?: number;
  /**
   * New reports are refused once the oldest is this old, because the queue is not being drained. Default 900,000 ms (15 minutes).
   */
  readonly ageMsMax?: number;
  /**
   * How long a partition is kept after the last report was added or taken. Default 3,600,000 ms (an hour). A function is called
   * for each use.
   */
  readonly ttlMs?: number | (() => number);
  /** How long a consumer has to finish the reports that it took, before others may take them. Default 30,000 ms. */
  readonly leaseMs?: number;
  /** The delay before reports that the store has temporarily refused are retried. Default 10,000 ms. */
  readonly postponeMs?: number;
  /** The size limit of an item, which is a group of reports that are queued, taken and finished together. Default 128 KiB. */
  readonly itemBytesMax?: number;
  /** The number of bytes that a consumer takes from a partition at a time. Default 512 KiB. */
  readonly takeBytesMax?: number;
  /** The number of servers, primary included, that must have a report before it is acknowledged. By default it is the store's. */
  readonly copies?: number | undefined;
}

export const queueDefaults: Required<ReportQueueOptions> = Object.freeze({
  partitionBytesMax: 16_777_216,
  ageMsMax: 900_000,
  ttlMs: 3_600_000,
  leaseMs: 30_000,
  postponeMs: 10_000,
  itemBytesMax: 131_072,
  takeBytesMax: 524_288,
  copies: undefined,
});

/** The maximum number of items that a consumer takes from a partition at a time. */
const takeItemsMax = 256;
/** The number of expired takings that are fetched in one call. */
const overdueMax = 16;

/** The reports that a consumer has taken from a partition in one call, which is called a taking. */
export interface QueuedReports {
  readonly fragments: readonly Fragment[];
  /** The reason for each malformed item. A consumer can only discard such items. */
  readonly damage: readonly string[];
  readonly partition: number;
  /** The unique name of this taking. */
  readonly taking: string;
}

/** Statistics of the queue. */
export interface QueueStats {
  /** Items that no consumer has taken. */
  readonly items: number;
  /** The size of all items in bytes, including taken ones. */
  readonly bytes: number;
  /** The size limit of all partitions together. */
  readonly bytesMax: number;
  /** Age of the oldest item not taken, in milliseconds; 0 when there is none. */
  readonly ageMs: number;
  /** The number of takings that are unfinished or postponed. */
  readonly takings: number;
  /** The number of partitions that did not respond. The other figures leave them out. */
  readonly partitionsUnreachable: number;
}

export interface ReportQueueDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
  /** A unique name for this consumer, which must never be reused. */
  readonly consumer: string;
  /** The store's conditions for a write. */
  readonly guard?: Pick<WriteGuard, "copies" | "refusal">;
}

/**
 * A queue of reports that wait to be stored, kept in lists on all primaries. Items that a consumer takes move to a separate list
 * until it finishes them. If its lease expires first, another consumer gets them. Each report is therefore delivered at least
 * once, which is safe because writes are idempotent.
 *
 * A partition holds reports of hosts from all slots, and is drained independently. When a server fails, only its partitions stop.
 * In the others, reports for that server's hosts are postponed while the rest are stored.
 */
export class ReportQueue {
  readonly #deps: ReportQueueDeps;
  readonly #options: Required<ReportQueueOptions>;
  #nextPartition: number;
  #takings = 0;
  /** The partitions that probably have items, because this consumer has added or found some since it last found none. */
  readonly #busy = new Set<number>();

  constructor(deps: ReportQueueDeps, options: ReportQueueOptions = {}) {
    this.#deps = deps;
    this.#options = { ...queueDefaults, ...given(options) };
    // Each broker starts at a different partition, to spread the load.
    this.#nextPartition = slotOf(deps.consumer) % queuePartitions;
  }

  get #ttlMs(): number {
    const { ttlMs } = this.#options;
    return typeof ttlMs === "number" ? ttlMs : ttlMs();
  }

  /** Adds reports, and returns a result for each: queued, retry if there is no room, or rejected. */
  async offer(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    const { servers, guard } = this.#deps;
    const refusal = guard?.refusal;
    if (refusal !== undefined) return fragments.map(() => refusal);
    const { copies = guard?.copies ?? 1, partitionBytesMax, ageMsMax, itemBytesMax } = this.#options;
    const results = new Array<WriteFate>(fragments.length);
    const served: number[] = [];
    const unserved: number[] = [];
    for (const [place, { hostId }] of fragments.entries()) {
      if (!isHostId(hostId))
        results[place] = { status: "rejected", reason: `the host id is not valid: expected ${hostIdRule}` };
      else if (!servers.isConnected(slotOf(hostId))) unserved.push(place);
      else served.push(place);
    }
    const sizeOf = (place: number): number => queuedBytesOf(fragments[place]!);
    const itemsOf = (places: readonly number[], bytesMax: number) =>
      split(places, sizeOf, itemBytesMax).map((item) => ({ places: item, bytesMax }));
    // Reports for an unreachable server may fill only half of a partition, which leaves room for the others.
    const items = [
      ...itemsOf(served, partitionBytesMax),
      ...itemsOf(unserved, Math.floor(partitionBytesMax / 2)),
    ];
    const outcomes = await servers.send(
      items.map(({ places, bytesMax }) => {
        const partition = this.#choosePartition();
        this.#busy.add(partition);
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
      const result = this.#resultOf(outcomes[i]!);
      for (const place of places) results[place] = result;
    }
    return results;
  }

  /**
   * Takes reports from a partition, or returns undefined if it is empty. They are leased to this consumer for `leaseMs`, and must
   * be passed to {@link finish} or {@link postpone}.
   *
   * @param partition - from 0 to `queuePartitions` − 1
   * @throws {StoreError} if the server does not respond; any reports that it did hand out are reclaimed when the lease expires
   */
  async take(partition: number): Promise<QueuedReports | undefined> {
    if (!this.#busy.delete(partition) && (await this.#isEmpty(partition))) return undefined;
    const { leaseMs, takeBytesMax } = this.#options;
    const taking = `${this.#deps.consumer}:${this.#takings++}`;
    const commands = this.#begin(scripts.takeScript, this.#keysOf(partition, taking), 5)
      .text(taking)
      .integer(leaseMs)
      .integer(this.#ttlMs)
      .integer(takeItemsMax)
      .integer(takeBytesMax);
    const items = bytesOf(await this.#ask(partition, commands));
    if (items.length === 0) return undefined;
    this.#busy.add(partition);
    return { partition, taking, ...contentOf(items) };
  }

  /** Whether a partition has neither items nor takings. This costs the server a fraction of a script. */
  async #isEmpty(partition: number): Promise<boolean> {
    return (await this.#ask(partition, this.#existence(partition))) === 0;
  }

  #existence(partition: number): CommandWriter {
    const { keys } = this.#deps;
    return new CommandWriter()
      .begin(3)
      .text("EXISTS")
      .text(keys.queue(partition))
      .text(keys.queueLeases(partition));
  }

  /**
   * Deletes taken reports from the queue, once each is stored or permanently rejected.
   *
   * @throws {StoreError}
   */
  async finish({ partition, taking }: QueuedReports): Promise<void> {
    const [, leases, state, taken] = this.#keysOf(partition, taking);
    const commands = this.#begin(scripts.finishScript, [leases!, state!, taken!], 1).text(taking);
    numberOf(await this.#ask(partition, commands));
  }

  /**
   * Finishes a taking, except for the reports that the store has temporarily refused. Those wait for `postponeMs`, and then
   * {@link reclaim} puts them back. It does nothing if the lease has expired and the items were already reclaimed.
   *
   * @param refused - at least one of the taken reports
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
   * Moves items back to the front of a partition if their lease has expired or their postponement is over.
   *
   * @returns the number of items
   * @throws {StoreError}
   */
  async reclaim(partition: number): Promise<number> {
    if (await this.#isEmpty(partition)) return 0;
    const { keys } = this.#deps;
    const leases = keys.queueLeases(partition);
    let items = 0;
    let overdue: readonly Uint8Array[];
    // Reclaim all of them: during an outage, postponed takings pile up every second, and their keys would eventually expire.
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
    const { servers } = this.#deps;
    const all = Array.from({ length: queuePartitions }, (_, partition) => partition);
    const found = await servers.send(
      all.map((partition) => this.#batch(partition, this.#existence(partition))),
    );
    const failed = found.filter((outcome) => replyOf(outcome) instanceof StoreError);
    const used = all.filter(
      (partition) => !failed.includes(found[partition]!) && replyOf(found[partition]!) !== 0,
    );
    const outcomes = await servers.send(
      used.map((partition) =>
        this.#batch(partition, this.#begin(scripts.statsScript, this.#keysOf(partition), 0)),
      ),
    );
    const bytesMax = queuePartitions * this.#options.partitionBytesMax;
    const stats = { items: 0, bytes: 0, bytesMax, ageMs: 0, takings: 0, partitionsUnreachable: 0 };
    for (const outcome of [...failed, ...outcomes]) {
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

  /** Returns the next reachable partition in round-robin order, or simply the next one if none is reachable. */
  #choosePartition(): number {
    const { servers } = this.#deps;
    const next = this.#nextPartition;
    let chosen = next;
    for (let i = 0; i < queuePartitions; i++) {
      const partition = (next + i) % queuePartitions;
      if (!servers.isConnected(slotOf(String(partition)))) continue;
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

  #resultOf(outcome: SlotOutcome): WriteFate {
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

/** Returns the reply to a single command, or its error. */
function replyOf(outcome: SlotOutcome): Reply | StoreError {
  if (outcome.error !== undefined) return outcome.error;
  const [reply] = outcome.replies;
  if (reply instanceof ReplyError)
    return new StoreError("STORE_UNAVAILABLE", `redis refused a command of the queue: ${reply.message}`);
  return reply!;
}

/** Decodes items into fragments, and collects the errors of damaged ones. */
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

/** Splits a list, in order, into parts of at most `bytesMax` bytes. A larger element forms a part by itself. */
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
