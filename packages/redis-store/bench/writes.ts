import { AsyncLocalStorage } from "node:async_hooks";
import { blockMs, blockStart, type Fragment } from "@mon/store";
import { Redis } from "ioredis";
import type { RedisStore, RedisStoreOptions } from "../src/index.ts";
import { fragmentFieldBytes, putFragmentField } from "../src/keys/fragment-field.ts";
import type { SlotBatch } from "../src/servers/servers.ts";
import { type CommandUnit, commandUnits } from "../src/wire/command-units.ts";
import { CommandWriter } from "../src/wire/command-writer.ts";
import type { Reply } from "../src/wire/reply.ts";
import { Corpus } from "./corpus.ts";
import type { Findings } from "./findings.ts";
import { atLeast, type Goal } from "./goal.ts";
import { type Cost, measure, table } from "./measure.ts";
import { type RawBatch, RawSocket } from "./raw-socket.ts";
import { type Extent, interleaved, median } from "./rounds.ts";
import { assertStored, type BenchServer } from "./server.ts";

const reportsPerFlush = 500;
const flushesAtOnce = 2;
const hosts = 5_000;
const catchUpReports = 10;
/** The number of reports on the server in the "full" scenario. */
const stockReports = 3_000_000;

/** Returns the fragments of a workload's n-th flush. */
type Load = (corpus: Corpus, flush: number) => Fragment[];

const loads = {
  live: (corpus: Corpus, flush: number): Fragment[] => {
    const perRound = hosts / reportsPerFlush;
    return corpus.round(Math.floor(flush / perRound), (flush % perRound) * reportsPerFlush, reportsPerFlush);
  },
  catchUp: (corpus: Corpus, flush: number): Fragment[] => {
    const hostsPerFlush = reportsPerFlush / catchUpReports;
    const perRound = hosts / hostsPerFlush;
    const round = Math.floor(flush / perRound) * catchUpReports;
    return corpus.catchUp(round, catchUpReports, (flush % perRound) * hostsPerFlush, hostsPerFlush);
  },
};

/** A workload and the initial state of the server. */
interface Scene {
  readonly load: Load;
  /** Whether the server already holds millions of reports. Otherwise each case starts on an empty server. */
  readonly isFull: boolean;
}

const scenes: Readonly<Record<string, Scene>> = {
  live: { load: loads.live, isFull: false },
  "live, full": { load: loads.live, isFull: true },
  "catch-up": { load: loads.catchUp, isFull: false },
};

const least = "least: nothing but the fragments";
const floor = "floor: the same commands, encoded before";
const ours = "RedisStore";
const instants = "RedisStore, a key for each instant";
const rival = "ioredis, a key for each instant";

/** The goals: the store's rate as a fraction of the floor's rate, and as a multiple of the rate of ioredis. */
const shareMin = 0.6;
const timesMin = 4;

/** Compares the store's writes with a replay of the same commands, and with a straightforward use of ioredis. */
export async function benchWrites(server: BenchServer, extent: Extent): Promise<Findings> {
  const rows: string[][] = [];
  const goals: Goal[] = [];
  let reportBytes = 0;
  const flushes = extent.isQuick ? 10 : 100;
  const reports = flushes * reportsPerFlush;
  for (const [name, { load, isFull }] of Object.entries(scenes)) {
    await server.empty();
    const corpus = new Corpus(hosts, 20, Date.now());
    reportBytes = corpus.reportBytes;
    const traffic = Object.fromEntries(
      [least, floor, ours, instants, rival].map((lane) => [lane, new Traffic(corpus, load)]),
    );
    const open = (lane: string, options: RedisStoreOptions = {}): Promise<RedisStore> =>
      server.open(options, () => traffic[lane]!.newestMs);
    const stores: Readonly<Record<string, RedisStore>> = {
      [floor]: await open(floor),
      [ours]: await open(ours),
      [instants]: await open(instants, { bucketMs: 1 }),
    };
    await using redis = new RedisPipelines(server.url);
    await using socket = await RawSocket.open(server.url);
    if (isFull) await fill(socket, corpus, extent.isQuick ? 10_000 : stockReports);
    const write = (store: RedisStore, all: readonly Fragment[][]): Promise<void> =>
      inParallel(all.length, async (i) => assertStored(await store.write(all[i]!)));
    /** Each function prepares a case, and returns the work to be timed. */
    const works: Record<string, (all: readonly Fragment[][]) => Promise<() => Promise<void>>> = {
      [least]: async (all) => {
        const bare = all.map((fragments) => fragmentsAlone("least", fragments));
        return () => socket.replay(bare, flushesAtOnce);
      },
      [floor]: async (all) => {
        const recorded = await record(stores[floor]!, all);
        return () => socket.replay(recorded, flushesAtOnce);
      },
      [ours]: async (all) => () => write(stores[ours]!, all),
      [instants]: async (all) => () => write(stores[instants]!, all),
      [rival]: async (all) => () => inParallel(all.length, (i) => redis.write(all[i]!)),
    };
    const measured = async (lane: string): Promise<Cost> => {
      // Data from the previous case would slow down this one.
      if (!isFull) await server.empty();
      const store = stores[lane];
      // Write to each host once, so that the store has cached it.
      if (store !== undefined) await write(store, traffic[lane]!.once());
      const work = await works[lane]!(traffic[lane]!.next(flushes));
      return await measure(server.pid, work);
    };
    const costs = await interleaved<Cost>(
      extent,
      Object.fromEntries(Object.keys(works).map((lane) => [lane, () => measured(lane)])),
    );
    for (const store of Object.values(stores)) await store.close();
    const rates = (lane: string): number[] => costs[lane]!.map(({ seconds }) => reports / seconds);
    // Ratios are computed within each round, so that changes of the machine's load cancel out.
    const shareOf = (lane: string, other: string): number =>
      median(rates(lane).map((rate, round) => rate / rates(other)[round]!));
    for (const lane of Object.keys(costs)) {
      rows.push([
        `${name}: ${lane}`,
        Math.round(median(rates(lane))).toLocaleString("en"),
        median(costs[lane]!.map(({ clientCpuUs }) => clientCpuUs / reports)).toFixed(1),
        median(costs[lane]!.map(({ serverCpuUs }) => serverCpuUs / reports)).toFixed(1),
        shareOf(lane, floor).toFixed(2),
        shareOf(lane, rival).toFixed(2),
      ]);
    }
    goals.push(
      atLeast(`${name} writes, share of the floor`, shareMin, shareOf(ours, floor)),
      atLeast(`${name} writes, × ioredis`, timesMin, shareOf(ours, rival)),
    );
  }
  const head = [
    `writes of ${reportBytes} B, 500 a flush, two at once`,
    ...["reports/s", "client CPU µs", "server CPU µs", "of floor", "× ioredis"],
  ];
  return { table: table(head, rows), goals };
}

/** The reports of one case. Each case has its own clock, so hosts cross block boundaries at a realistic rate. */
class Traffic {
  readonly #corpus: Corpus;
  readonly #load: Load;
  #flush = 0;
  /** When the newest report was made. */
  newestMs: number;

  constructor(corpus: Corpus, load: Load) {
    this.#corpus = corpus;
    this.#load = load;
    this.newestMs = corpus.startMs;
  }

  next(flushes: number): Fragment[][] {
    const all = Array.from({ length: flushes }, () => this.#load(this.#corpus, this.#flush++));
    this.newestMs = all.at(-1)!.at(-1)!.timestampMs;
    return all;
  }

  /** Returns one report for each host, just before the next flush. */
  once(): Fragment[][] {
    const timestampMs = this.#load(this.#corpus, this.#flush)[0]!.timestampMs - 1;
    return Array.from({ length: hosts / reportsPerFlush }, (_, i) =>
      loads.live(this.#corpus, i).map((fragment) => ({ ...fragment, timestampMs })),
    );
  }
}

/** Fills a server with approximately the given number of reports. */
async function fill(socket: RawSocket, corpus: Corpus, reports: number): Promise<void> {
  for (let round = 0; round * hosts < reports; round++) {
    const flushes = Array.from({ length: hosts / reportsPerFlush }, (_, i) =>
      fragmentsAlone("stock", corpus.round(round, i * reportsPerFlush, reportsPerFlush)),
    );
    await socket.replay(flushes, flushesAtOnce);
  }
}

/** An HSET for each host, encoded: the least that a store with a hash for each host and hour sends. */
function fragmentsAlone(prefix: string, fragments: readonly Fragment[]): RawBatch {
  const commands = new CommandWriter();
  const hosts = Map.groupBy(fragments, ({ hostId }) => hostId);
  for (const [hostId, own] of hosts) {
    commands
      .begin(2 + 2 * own.length)
      .text("HSET")
      .text(`${prefix}:metrics:{${hostId}}:${blockStart(hostId, own[0]!.timestampMs)}`);
    for (const fragment of own) {
      putFragmentField(field, fragment);
      commands.bytes(field).bytes(fragment.bytes);
    }
  }
  return { commands: commands.take(), count: hosts.size };
}

const field = Buffer.alloc(fragmentFieldBytes);

/**
 * Records the commands of flushes without sending them, and fabricates their replies. The store's periodic checks still reach the
 * server.
 */
async function record(store: RedisStore, flushes: readonly Fragment[][]): Promise<SlotBatch[]> {
  const servers = store.servers!;
  const { send } = servers;
  const batches: SlotBatch[] = [];
  const isFlushing = new AsyncLocalStorage<boolean>();
  servers.send = async (given, options) => {
    if (isFlushing.getStore() !== true) return await send.call(servers, given, options);
    batches.push(...given);
    return given.map((batch) => ({
      replies: commandUnits(batch.commands).flatMap(repliesTo),
      copies: 1,
      incarnation: servers.incarnation(batch.slot),
    }));
  };
  for (const flush of flushes) assertStored(await isFlushing.run(true, () => store.write(flush)));
  servers.send = send;
  return batches;
}

/** Returns the replies of a server that already knows the hosts and their pointers. */
function repliesTo({ count }: CommandUnit): Reply[] {
  return count === 1 ? [1] : [...new Array<string>(count - 1).fill("QUEUED"), new Array(count - 2).fill(0)];
}

/** The plain layout: a hash for each instant with its index and expiries, in pipelines of 100 reports. */
class RedisPipelines implements AsyncDisposable {
  readonly #redis: Redis;

  constructor(url: string) {
    this.#redis = new Redis(url, { enableAutoPipelining: false });
  }

  async write(fragments: readonly Fragment[]): Promise<void> {
    for (let begin = 0; begin < fragments.length; begin += 100) {
      const pipeline = this.#redis.pipeline();
      for (const { hostId, timestampMs, bytes } of fragments.slice(begin, begin + 100)) {
        const key = `plain:metrics:{${hostId}}:${timestampMs}`;
        pipeline.hset(key, "r", Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
        pipeline.pexpireat(key, timestampMs + 7 * 24 * blockMs);
        pipeline.zadd(`plain:index:{${hostId}}`, timestampMs, timestampMs);
        pipeline.hset(`plain:hosts:{${hostId}}`, "last_seen", timestampMs);
      }
      for (const [error] of (await pipeline.exec())!) if (error !== null) throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#redis.disconnect();
  }
}

async function inParallel(count: number, work: (i: number) => Promise<void>): Promise<void> {
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: flushesAtOnce }, lane));
}
