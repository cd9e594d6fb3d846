import type { Clock } from "@mon/base/internal";
import {
  blockMs,
  blockStart,
  type Fragment,
  fragmentFromSamples,
  Kind,
  MemoryStore,
  StoreError,
} from "@mon/store";
import type { CompleteStore } from "@mon/store/internal";
import { expect, it } from "vitest";
import { Migration } from "../src/migration.ts";
import type { MigrationRecord } from "../src/record.ts";
import { SwitchableStore } from "../src/switchable-store.ts";

const retentionMs = 7 * 86_400_000;
const clock: Clock = {
  now: () => 1_700_000_000_000,
  setTimeout: (callback) => {
    const turn = setImmediate(callback);
    return { cancel: () => clearImmediate(turn) };
  },
};
const record: MigrationRecord = {
  phase: "copying",
  from: "a",
  to: "b",
  order: "newest",
  startedAtMs: clock.now(),
  fragments: 0,
  bytes: 0,
  repaired: 0,
  bytesPerSecondMax: undefined,
  copiedWindowMs: undefined,
  switchedAtMs: undefined,
};
const fragmentOf = (hostId: string, timestampMs: number): Fragment =>
  fragmentFromSamples(hostId, timestampMs, [
    { name: "load", labels: [], value: 1, kind: Kind.gauge, flags: 0 },
  ]);
const journal = { save: async () => {}, clear: async () => {} };

it("does not stop at what the target has let expire, whose clock is a few seconds ahead", async () => {
  const inner = new MemoryStore();
  await inner.open();
  const expired = async (): Promise<void> => void (await inner.trim(clock.now() + 5_000 - retentionMs));
  // Like Redis, this target expires data by its own clock.
  const target: CompleteStore = new Proxy<CompleteStore>(inner, {
    get(store, name) {
      if (name === "importPartition")
        return async (...args: Parameters<CompleteStore["importPartition"]>) => {
          const receipt = await store.importPartition(...args);
          await expired();
          return receipt;
        };
      const value: unknown = Reflect.get(store, name, store);
      return typeof value === "function" ? value.bind(store) : value;
    },
  });
  await using store = new SwitchableStore(new MemoryStore(), clock);
  await store.open();
  // Find a host whose oldest block ends within these seconds. Among a thousand hosts there usually is one.
  const edgeMs = clock.now() - retentionMs;
  let hostId = "";
  for (let i = 0; hostId === ""; i++) {
    const leftMs = blockStart(`web-${i}`, edgeMs) + blockMs - edgeMs;
    if (leftMs > 0 && leftMs < 4_000) hostId = `web-${i}`;
  }
  await store.write([fragmentOf(hostId, edgeMs + 1), fragmentOf(hostId, clock.now())]);
  const migration = new Migration({ store, target, journal, clock, retentionMs: () => retentionMs }, record);
  await migration.run();
  expect(migration.record.phase).toBe("switched");
});

it("can be given up while the target packs", async () => {
  const target = new MemoryStore();
  await target.open();
  const packing = Promise.withResolvers<void>();
  target.pack = () => {
    packing.resolve();
    return new Promise(() => {});
  };
  await using store = new SwitchableStore(new MemoryStore(), clock);
  await store.open();
  await store.write([fragmentOf("web-1", clock.now())]);
  const migration = new Migration({ store, target, journal, clock, retentionMs: () => retentionMs }, record);
  migration.run().catch(() => {});
  await packing.promise;
  expect(await migration.cancel()).toBe(true);
});

it("lets go of the first store though that is being verified", async () => {
  const first = new MemoryStore();
  const verifying = Object.assign(first, {
    verify: ({ signal }: { signal?: AbortSignal } = {}) =>
      new Promise<never>((_, reject) => signal?.addEventListener("abort", () => reject(signal.reason))),
  });
  let isClosed = false;
  const close = first.close.bind(first);
  first.close = async () => {
    isClosed = true;
    await close();
  };
  const target = new MemoryStore();
  await target.open();
  const store = new SwitchableStore(verifying, clock);
  await store.open();
  const verified = store.verify({ signal: new AbortController().signal });
  await new Migration({ store, target, journal, clock, retentionMs: () => retentionMs }, record).run();
  // The new store has nothing to verify.
  expect(await verified).toEqual({ bytes: 0, damage: [] });
  expect(isClosed).toBe(true);
});

it("closes though stores that were left are still packed", async () => {
  const first = new MemoryStore();
  const closed = Promise.withResolvers<never>();
  first.pack = () => closed.promise;
  first.close = async () => closed.reject(new Error("closed"));
  const store = new SwitchableStore(first, clock);
  await store.open();
  const packed = store.pack(0).catch((error: Error) => error.message);
  for (const target of [new MemoryStore(), new MemoryStore()]) {
    await target.open();
    await new Migration({ store, target, journal, clock, retentionMs: () => retentionMs }, record).run();
  }
  await store.close();
  expect(await packed).toBe("closed");
});

it("has not noted a switch that did not take place", async () => {
  const target = new MemoryStore();
  await target.open();
  await using store = new SwitchableStore(new MemoryStore(), clock);
  await store.open();
  let noted: MigrationRecord | undefined;
  let failures = 1;
  // This simulates a file that was renamed, but whose directory could not be synced.
  const save = async (next: MigrationRecord): Promise<void> => {
    noted = next;
    if (next.phase === "switched" && failures-- > 0) throw new Error("EIO");
  };
  const deps = { store, target, journal: { ...journal, save }, clock, retentionMs: () => retentionMs };
  await expect(new Migration(deps, record).run()).rejects.toThrow("EIO");
  expect(store.current).not.toBe(target);
  expect(noted?.phase).toBe("verifying");
});

it("copies again what the target loses after it was verified, and ends that loss", async () => {
  await using store = new SwitchableStore(new MemoryStore(), clock);
  const target: CompleteStore = new MemoryStore();
  await Promise.all([store.open(), target.open()]);
  await store.write([fragmentOf("web-1", clock.now())]);
  const ended: string[] = [];
  target.endLoss = async (id) => void ended.push(id);
  target.lossRecords = async () => {
    await target.trim(clock.now() + 2 * blockMs);
    return [
      { id: "emptied", reason: "", range: { startMs: 0, endMs: clock.now() }, copies: [], copiesNeeded: 1 },
    ];
  };
  await new Migration({ store, target, journal, clock, retentionMs: () => retentionMs }, record).run();
  expect([ended, await target.latest(["web-1"])]).toMatchObject([["emptied"], [{ lastSeenMs: clock.now() }]]);
});

it("reports a partition that the source cannot read in full", async () => {
  class DamagedStore extends MemoryStore {
    override async *exportPartition(...args: Parameters<CompleteStore["exportPartition"]>) {
      yield* super.exportPartition(...args);
      throw new StoreError("STORE_CORRUPT", "a bad chunk");
    }
  }
  await using store = new SwitchableStore(new DamagedStore(), clock);
  const target = new MemoryStore();
  await Promise.all([store.open(), target.open()]);
  await store.write([fragmentOf("web-1", clock.now())]);
  const reported: unknown[] = [];
  const onDamage = async (...args: unknown[]) => void reported.push(args);
  await new Migration(
    { store, target, journal, clock, retentionMs: () => retentionMs, onDamage },
    record,
  ).run();
  expect(reported).toMatchObject([[{ hostId: "web-1" }, "a bad chunk"]]);
});
