import { type Fragment, fragmentFromSamples, Kind, MemoryStore, StoreError, selectSamples } from "@mon/store";
import { pino } from "pino";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ReconnectingStore } from "../src/reconnecting-store.ts";

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

/** Creates a reconnecting store over memory stores. Its attempts to open have the given outcomes, and later ones succeed. */
function late(...openings: (Error | Promise<void>)[]) {
  const opened: MemoryStore[] = [];
  const made: MemoryStore[] = [];
  const store = new ReconnectingStore({
    kind: "memory",
    durability: "memory",
    create: async () => {
      const one = new MemoryStore();
      const opening = openings[made.length];
      made.push(one);
      const open = one.open.bind(one);
      one.open = async () => {
        if (opening instanceof Error) throw opening;
        await opening;
        await open();
      };
      return one;
    },
    opened: (one) => opened.push(one),
    closing: async () => {},
    logger: pino({ level: "silent" }),
    random: () => 1,
    sleep: (delayMs, signal) =>
      new Promise((resolve, reject) => {
        setTimeout(resolve, delayMs);
        signal.addEventListener("abort", () => reject(signal.reason));
      }),
  });
  return { store, opened, made };
}

const away = new StoreError("STORE_UNAVAILABLE", "no answer");
const wrong = new StoreError("STORE_UNUSABLE", "expected another deployment");

function fragment(timestampMs: number, name = "v"): Fragment {
  return fragmentFromSamples("web-1", timestampMs, [
    { name, labels: [], value: 1, kind: Kind.gauge, flags: 0 },
  ]);
}

test("until the store opens, writes are to be tried again, questions unavailable, and status says why (P7)", async () => {
  const { store, made } = late(away, away, away);
  await store.open();
  expect(await store.write([fragment(1), fragment(2)])).toEqual(
    Array(2).fill({ status: "retry", reason: "no answer", retryDelayMs: 1_000 }),
  );
  await expect(store.latest(["web-1"])).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  await expect(store.read({ hostId: "web-1", startMs: 0, endMs: 1 }).next()).rejects.toThrow("no answer");
  expect(await store.stats()).toMatchObject({ hosts: 0, unavailable: "no answer" });
  // 250, 500 and 1,000 ms later.
  await vi.advanceTimersByTimeAsync(1_749);
  expect([made.length, store.current]).toEqual([3, undefined]);
  await vi.advanceTimersByTimeAsync(1);
  expect(store.current).toBe(made[3]);
  expect(await store.write([fragment(1)])).toMatchObject([{ status: "stored" }]);
  expect((await store.stats()).unavailable).toBeUndefined();
  await store.close();
});

test("a store that no time mends fails the start; one that gets so later does not end the broker", async () => {
  await expect(late(wrong).store.open()).rejects.toBe(wrong);
  const { store } = late(away, wrong);
  await store.open();
  await vi.advanceTimersByTimeAsync(250);
  expect((await store.stats()).unavailable).toBe(wrong.message);
  await vi.advanceTimersByTimeAsync(500);
  expect((await store.stats()).unavailable).toBeUndefined();
  await store.close();
});

test("a start does not wait for a store that hangs", async () => {
  const hanging = Promise.withResolvers<void>();
  const { store, opened } = late(hanging.promise);
  const open = store.open();
  await vi.advanceTimersByTimeAsync(2_000);
  await open;
  expect(opened).toEqual([]);
  hanging.resolve();
  await vi.advanceTimersByTimeAsync(0);
  expect(opened).toEqual([store.current]);
  await store.close();
});

test("a first attempt that fails permanently after the start is repeated", async () => {
  const slow = Promise.withResolvers<void>();
  const { store, made } = late(slow.promise);
  await Promise.all([store.open(), vi.advanceTimersByTimeAsync(2_000)]);
  slow.reject(wrong);
  await expect(store.waitForFirstAttempt()).rejects.toBe(wrong);
  expect((await store.stats()).unavailable).toBe(wrong.message);
  await vi.advanceTimersByTimeAsync(250);
  expect(made).toHaveLength(2);
  expect(store.current).toBe(made[1]);
  await store.close();
});

test("a first attempt that fails the start is not repeated", async () => {
  const { store, made } = late(wrong);
  await expect(store.open()).rejects.toBe(wrong);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(made).toHaveLength(1);
});

test("limits set before it opens hold then; closed while it waits, it opens no more", async () => {
  const limited = late(away);
  await limited.store.open();
  limited.store.configure({ maxSeriesPerHost: 1 });
  await vi.advanceTimersByTimeAsync(250);
  const fates = await limited.store.write([fragment(1, "a"), fragment(1, "b")]);
  expect(fates.map(({ status }) => status)).toEqual(["stored", "rejected"]);
  await limited.store.close();

  const { store, made } = late(away);
  await store.open();
  await store.close();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(made).toHaveLength(1);
});

test("a selection is read by the store's own way for many hosts", async () => {
  const { store, made } = late();
  await store.open();
  const found = { hostId: "web-1", runs: [], missing: [] };
  const select = vi.fn(async function* () {
    yield found;
  });
  Object.assign(made[0]!, { select });
  const selector = { range: { startMs: 0, endMs: 1 } };
  const hosts = [];
  for await (const host of selectSamples(store, selector)) hosts.push(host);
  expect(hosts).toEqual([found]);
  expect(select).toHaveBeenCalledWith(selector);
  await store.close();
});

test("optional members have defaults, and reach a wrapped store that has them", async () => {
  const { store, made } = late(away);
  await store.open();
  expect(await store.verify()).toEqual({ bytes: 0, damage: [] });
  await vi.advanceTimersByTimeAsync(250);
  expect(await store.targets({})).toBeUndefined();
  const targets = [{ hostId: "web-1", labels: [] }];
  Object.assign(made[1]!, { targets: async () => targets, verify: async () => ({ bytes: 7, damage: [] }) });
  expect(await store.targets({})).toBe(targets);
  expect(await store.verify()).toMatchObject({ bytes: 7 });
  await store.close();
});
