import { setImmediate as turn } from "node:timers/promises";
import type { Clock } from "@mon/base/internal";
import {
  blockMs,
  type Fragment,
  fragmentFromSamples,
  Kind,
  MemoryStore,
  StoreError,
  type WriteFate,
} from "@mon/store";
import type { CompleteStore } from "@mon/store/internal";
import { MigrationError } from "../../src/errors.ts";
import { Migration } from "../../src/migration.ts";
import type { MigrationJournal, MigrationRecord } from "../../src/record.ts";
import { SwitchableStore } from "../../src/switchable-store.ts";

const nowMs: number = Date.UTC(2026, 0, 10);
const hosts = ["web-1", "web-2", "db"];

/**
 * The target recovers after this many refusals. A migration is only bound to finish once failures end: while more partitions fail
 * during each verification than the repeater can record (three in this simulation), it verifies everything again.
 */
const refusalsMax = 500;

/** Pseudo-random numbers of a seed (mulberry32). */
export function randomOf(seed: number): () => number {
  let state = seed | 0;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let t = Math.imul(state ^ (state >>> 15), 1 | state);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 4_294_967_296;
  };
}

/** A clock that advances by 50 ms with each turn of the event loop. */
const clock: Clock = {
  now: () => nowMs,
  setTimeout(callback, delayMs) {
    let isCancelled = false;
    void (async () => {
      for (let left = delayMs; left > 0 && !isCancelled; left -= 50) await turn();
      if (!isCancelled) callback();
    })();
    return {
      cancel: () => {
        isCancelled = true;
      },
    };
  },
};

/** A simulated process. All its I/O passes through here until it dies. */
export class Process {
  #stepsLeft: number;
  readonly #random: () => number;
  readonly died: PromiseWithResolvers<void> = Promise.withResolvers<void>();
  isDead = false;

  constructor(stepsLeft: number, random: () => number) {
    this.#stepsLeft = stepsLeft;
    this.#random = random;
  }

  /** Performs one I/O operation. The process may die before or after it, and the promise then never resolves. */
  async step<T>(work: () => Promise<T>): Promise<T> {
    await turn();
    if (this.#isOver()) return await never();
    const result = await work();
    if (this.#isOver()) return await never();
    if (this.#random() < 0.5) await turn();
    return this.isDead ? await never() : result;
  }

  #isOver(): boolean {
    if (this.#stepsLeft-- > 0) return this.isDead;
    this.isDead = true;
    this.died.resolve();
    return true;
  }
}

function never<T>(): Promise<T> {
  return new Promise(() => {});
}

/** The faults that a process meets. */
interface Weather {
  /** How often the second store refuses, from 0 to 1. */
  readonly targetFailures: number;
}

/** Two stores, a journal, and what was acknowledged to writers: all that outlives a process. */
export class SimulatedMigration {
  readonly first: MemoryStore = new MemoryStore();
  readonly second: MemoryStore = new MemoryStore();
  record: MigrationRecord | undefined;
  readonly acknowledged: Map<string, Fragment> = new Map();
  readonly written: Map<string, Fragment> = new Map();
  readonly metadata: Map<string, string> = new Map();
  readonly #random: () => number;
  #count = 0;

  constructor(random: () => number) {
    this.#random = random;
  }

  async open(): Promise<void> {
    await this.first.open();
    await this.second.open();
  }

  /** The store that a broker would serve. */
  get active(): MemoryStore {
    return this.record?.phase === "switched" ? this.second : this.first;
  }

  /** Creates a report of a random host in the past hours. Most reports are new. */
  fragment(): Fragment {
    const hostId = hosts[Math.floor(this.#random() * hosts.length)]!;
    const timestampMs = nowMs - Math.floor(this.#random() * 30) * (blockMs / 2);
    const samples = [
      {
        name: `m${this.#count}`,
        labels: [],
        value: this.#count++,
        kind: Kind.gauge,
        flags: 0,
      },
    ];
    return fragmentFromSamples(hostId, timestampMs, samples);
  }

  async write(store: Pick<CompleteStore, "write">): Promise<void> {
    const fragments = Array.from({ length: 1 + Math.floor(this.#random() * 3) }, () => this.fragment());
    for (const fragment of fragments) this.written.set(keyOf(fragment), fragment);
    const fates = await store.write(fragments);
    for (const [i, fragment] of fragments.entries())
      if (fates[i]!.status === "stored") this.acknowledged.set(keyOf(fragment), fragment);
  }

  async describe(store: Pick<CompleteStore, "setMetadata">): Promise<void> {
    const hostId = hosts[Math.floor(this.#random() * hosts.length)]!;
    const value = String(this.#count++);
    try {
      await store.setMetadata(hostId, { value });
      this.metadata.set(hostId, value);
    } catch (error) {
      // Failures of the target may reach a writer only after the switch.
      if (this.active !== this.second) throw error;
    }
  }

  /** Runs one process, with concurrent writers, until the migration has switched, died or been cancelled. */
  async live(
    process: Process,
    weather: Weather,
    cancelAfter: number = Number.POSITIVE_INFINITY,
  ): Promise<"switched" | "died" | "cancelled" | "none"> {
    const first = this.#through(process, this.first, 0);
    const second = this.#through(process, this.second, weather.targetFailures);
    if (this.record?.phase === "switched") return "switched";
    const store = new SwitchableStore(first, clock, { notedMax: 3, repeaterBytesMax: 200 });
    const journal: MigrationJournal = {
      save: (record) =>
        process.step(async () => {
          this.record = record;
        }),
      clear: () =>
        process.step(async () => {
          this.record = undefined;
        }),
    };
    const migration = new Migration(
      { store, target: second, journal, clock, retentionMs: () => 10 * 86_400_000 },
      this.record ?? freshRecord,
      { concurrency: 2, windowMs: 3 * blockMs },
    );
    let isOver = false;
    const writers = [0, 1].map(async (writer) => {
      while (!isOver && !process.isDead) {
        await Promise.race([this.write(store), process.died.promise]);
        if (writer === 0 && this.#random() < 0.2)
          await Promise.race([this.describe(store), process.died.promise]);
        for (let pause = this.#random() * 30; pause > 0; pause--) await turn();
      }
    });
    let turns = 0;
    const canceller = (async () => {
      while (turns++ < cancelAfter && !isOver && !process.isDead) await turn();
      return isOver || process.isDead || turns < cancelAfter ? undefined : await migration.cancel();
    })();
    const run = migration.run().then(
      () => "switched" as const,
      (error: unknown) => {
        if (error instanceof MigrationError && error.code === "MIGRATION_CANCELLED")
          return "cancelled" as const;
        throw error;
      },
    );
    try {
      const end = await Promise.race([run, process.died.promise.then(() => "died" as const)]);
      // What is written after the switch goes to the second store alone.
      if (end === "switched")
        for (let i = 0; i < 3; i++) await Promise.race([this.write(store), process.died.promise]);
      return end;
    } finally {
      isOver = true;
      await Promise.race([Promise.all([canceller, ...writers]), process.died.promise]);
    }
  }

  /** A store as a process reaches it. */
  #through(process: Process, inner: MemoryStore, failures: number): CompleteStore {
    const random = this.#random;
    let refusals = 0;
    const refused = (): boolean => random() < failures && refusals++ < refusalsMax;
    const step = <T>(work: () => Promise<T>): Promise<T> =>
      process.step(() => {
        if (refused()) throw new StoreError("STORE_UNAVAILABLE", "expected an answer, got none");
        return work();
      });
    async function* each<T>(items: () => AsyncIterable<T>): AsyncGenerator<T> {
      const all: T[] = [];
      await step(async () => {
        for await (const item of items()) all.push(item);
      });
      for (const item of all) {
        yield item;
        if (random() < 0.3) await turn();
      }
    }
    const handler: ProxyHandler<MemoryStore> = {
      get(target, name) {
        switch (name) {
          case "write":
            return (fragments: readonly Fragment[]) =>
              process.step(async (): Promise<readonly WriteFate[]> => {
                if (!refused()) return target.write(fragments);
                const half = fragments.slice(0, fragments.length >> 1);
                await target.write(half);
                return fragments.map(() => ({ status: "retry", reason: "no answer", retryDelayMs: 1 }));
              });
          case "read":
            return (request: Parameters<MemoryStore["read"]>[0]) => each(() => target.read(request));
          case "partitions":
            return () => each(() => target.partitions());
          case "exportPartition":
            return (partition: Parameters<MemoryStore["exportPartition"]>[0]) =>
              each(() => target.exportPartition(partition));
          case "importPartition":
            return (...args: Parameters<MemoryStore["importPartition"]>) =>
              step(() => target.importPartition(...args));
          case "setMetadata":
            return (...args: Parameters<MemoryStore["setMetadata"]>) =>
              step(() => target.setMetadata(...args));
          case "hosts":
            return (request: Parameters<MemoryStore["hosts"]>[0]) => step(() => target.hosts(request));
          // The test's stores stay open when a program closes them.
          case "close":
            return async () => {};
          default: {
            const value: unknown = Reflect.get(target, name, target);
            return typeof value === "function" ? value.bind(target) : value;
          }
        }
      },
    };
    return new Proxy(inner, handler);
  }
}

const freshRecord: MigrationRecord = {
  phase: "copying",
  from: "first",
  to: "second",
  order: "newest",
  bytesPerSecondMax: undefined,
  startedAtMs: nowMs,
  copiedWindowMs: undefined,
  fragments: 0,
  bytes: 0,
  repaired: 0,
  switchedAtMs: undefined,
};

function keyOf({ hostId, timestampMs, idHigh, idLow }: Fragment): string {
  return `${hostId}/${timestampMs}/${idHigh}/${idLow}`;
}

/** All fragments of a store, by key, with how often each is there. */
export async function contentsOf(store: MemoryStore): Promise<Map<string, number>> {
  const found = new Map<string, number>();
  for await (const partition of store.partitions())
    for await (const fragment of store.exportPartition(partition))
      found.set(keyOf(fragment), (found.get(keyOf(fragment)) ?? 0) + 1);
  return found;
}
