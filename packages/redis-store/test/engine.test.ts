import { randomBytes } from "node:crypto";
import { type Fragment, fragmentFromSamples } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { ChunkMaker, Merger, SnapshotReader } from "@mon/store-engine/internal";
import { afterAll, beforeEach, expect, it, vi } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { until } from "../../../tools/harness/until.ts";
import type { RedisEngineStoreDeps } from "../src/engine/redis-engine-store.ts";
import { contentOf, EngineProcess, keptMs, report, t0, whenAvailable } from "./support/engine-process.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const maker = new ChunkMaker();
let nowMs = t0;
afterAll(() => maker.close());
beforeEach(async () => {
  nowMs = t0;
  await server.redis.flushall();
});

function start(deps: Partial<RedisEngineStoreDeps> = {}): Promise<EngineProcess> {
  return EngineProcess.start({ servers: server.options, now: () => nowMs, maker, ...deps });
}

/** For a process that does nothing unless it is called. */
const noHeartbeats = { times: { followMs: 3_600_000 } };
const everything = { selectors: [[]], range: allTime };

/** A report of about 1 MB, half of which survives compression. */
function largeReport(second: number): Fragment {
  const samples = Array.from({ length: 1_000 }, () => {
    const labels = [{ name: "id", value: randomBytes(500).toString("hex") }];
    return { name: "a", labels, value: second, kind: 1, flags: 0 } as const;
  });
  return fragmentFromSamples("h", t0 + 1_000 * second, samples);
}

async function keysOf(...kinds: string[]): Promise<string[]> {
  return (await Promise.all(kinds.map((kind) => server.redis.keys(`monitor:${kind}:*`)))).flat().sort();
}

/** Returns the journal that has the most commits. */
async function longestJournal(): Promise<string> {
  const keys = await keysOf("journal");
  const lengths = await Promise.all(keys.map((key) => server.redis.llen(key)));
  return keys[lengths.indexOf(Math.max(...lengths))]!;
}

const manifestKinds = ["manifest", "blobs", "records"];

/** Saves the manifest's slot. @returns a function that takes it back to now, as a failover to a replica that lags does */
async function saveManifest(): Promise<() => Promise<unknown>> {
  const keys = await keysOf(...manifestKinds);
  const dumps = await Promise.all(keys.map((key) => server.redis.dumpBuffer(key)));
  return async () => {
    const transaction = server.redis.multi().del(await keysOf(...manifestKinds));
    for (const [i, key] of keys.entries()) transaction.restore(key, 0, dumps[i]!, "REPLACE");
    await transaction.exec();
  };
}

/** Lets the time pass for which replaced data is kept, and packs. */
async function sweep({ store }: EngineProcess): Promise<void> {
  nowMs += keptMs;
  await whenAvailable(() => store.pack(allTime.endMs));
}

async function writeAndFlush(process: EngineProcess, ...seconds: number[]): Promise<void> {
  for (const second of seconds) await process.write(report(second));
  await process.store.flushPartitions(await collect(process.store.partitions()));
}

it("splits a long journal and a large segment over keys, and deletes the keys with their data", async () => {
  const first = await start();
  for (let second = 0; second < 6; second++) expect(await first.write(largeReport(second))).toBe("stored");
  const expected = await first.read();
  expect(expected.values).toHaveLength(6_000);
  expect(await keysOf("journal")).toHaveLength(2);
  await first.kill();

  const process = await start();
  const { store } = process;
  expect(await process.read()).toEqual(expected);
  await until("the journal to be adopted", async () => (await store.stats()).headBytes === 0);
  expect(await process.read()).toEqual(expected);
  expect((await keysOf("blob")).length).toBeGreaterThan(10);
  expect(await store.verify({ bytesPerSecondMax: Number.POSITIVE_INFINITY })).toMatchObject({ damage: [] });
  expect(await keysOf("journal")).toHaveLength(3);
  await sweep(process);
  expect(await keysOf("journal")).toHaveLength(1);

  await store.trim(t0 + 2 * 86_400_000);
  await sweep(process);
  expect(await keysOf("blob", "blobs")).toEqual([]);
  expect(await server.redis.hget("monitor:manifest:{m}", "former")).toBe("");
});

it("returns what another process has acknowledged, and notes it as a change (P5)", async () => {
  const [reader, writer] = [await start(noHeartbeats), await start(noHeartbeats)];
  const { last } = (await reader.store.askChanges())!;
  await writer.write(report(1));
  expect((await reader.store.askChanges())?.changedAfter(last)).toEqual([t0]);
  await writer.write(report(2));
  expect(await reader.store.latest(["h"])).toMatchObject([{ samples: [{ value: 2 }] }]);
  await writer.write(report(3));
  await writer.store.close();
  expect(await reader.read()).toEqual({ values: [1, 2, 3], isPartial: false });
});

it("keeps a second value for a timestamp out, whichever process has stored the first", async () => {
  const [first, second] = [await start(noHeartbeats), await start(noHeartbeats)];
  await first.write(report(1, 5));
  const [fate] = await second.store.write([{ ...report(1, 7), conflictCheck: "bounded" }]);
  expect(fate).toMatchObject({ conflicts: [expect.anything()] });
  expect(await first.read()).toEqual({ values: [5], isPartial: false });
});

it("deletes from the journals of other processes without interrupting them (P9)", async () => {
  const [deleter, writer] = [await start(), await start()];
  await writer.write(report(2));
  const { last } = (await writer.store.askChanges())!;
  await deleter.store.flushPartitions(await collect(deleter.store.partitions()));
  expect((await writer.store.askChanges())?.changedAfter(last)).toEqual([]);
  await writer.write(report(3));
  await deleter.store.deleteSamples(everything);
  expect((await writer.store.askChanges())!.changedAfter(last)).toBeUndefined();
  expect(await writer.store.latest(["h"])).toEqual([]);
  expect(await writer.write(report(1))).toBe("stored");
  for (const process of [deleter, writer]) {
    expect(await process.read()).toEqual({ values: [1], isPartial: false });
    expect(await process.store.latest(["h"])).toMatchObject([{ samples: [{ value: 1 }] }]);
    expect(process.warnings).toEqual([]);
  }
});

it("acknowledges nothing into a journal that was adopted while its writer was paused (P3, P9)", async () => {
  const [paused, other] = [await start(), await start()];
  await paused.write(report(1));
  paused.pause();
  const late = paused.write(report(2));
  await other.store.deleteSamples(everything);
  paused.resume();
  expect(await late).toBe("retry");
  await paused.writeAgain(report(3));
  for (const process of [paused, other])
    expect(await process.read()).toEqual({ values: [3], isPartial: false });
});

it("refuses reads while it cannot learn what the others have written or deleted (P5, P9)", async () => {
  const [cutOff, other] = [await start(), await start()];
  await cutOff.write(report(1));
  cutOff.pause();
  await other.store.deleteSamples(everything);
  cutOff.isDead = true;
  cutOff.resume();
  await expect(contentOf(cutOff.store.select({ range: allTime }))).rejects.toMatchObject({
    code: "STORE_UNAVAILABLE",
  });
  expect(await cutOff.store.askChanges()).toBeUndefined();
});

it("opens again if the journals that it has missed are gone", async () => {
  const [behind, writer] = [await start(noHeartbeats), await start()];
  await writer.write(report(1));
  await writer.store.pack(allTime.endMs);
  await sweep(writer);
  expect(await behind.read()).toEqual({ values: [1], isPartial: false });
  expect(await behind.store.latest(["h"])).toMatchObject([{ samples: [{ value: 1 }] }]);
});

it("restores the end of its journal that the server has lost", async () => {
  const [process, other] = [await start(), await start()];
  for (const second of [1, 2]) await process.write(report(second));
  process.pause();
  await server.redis.rpop(await longestJournal());
  process.resume();
  await process.writeAgain(report(3));
  await process.store.close();
  for (const reader of [other, await start()])
    expect(await reader.read()).toEqual({ values: [1, 2, 3], isPartial: false });
});

it("reports the lost end of a journal whose writer has died", async () => {
  const writer = await start();
  for (const second of [1, 2]) await writer.write(report(second));
  await writer.store.setMetadata("h", { sends: "a heartbeat" });
  await writer.kill();
  await server.redis.rpop(await longestJournal());
  const process = await start();
  await until("the loss to be reported", async () => (await process.read()).isPartial);
  await until("the journal to be adopted", async () => (await process.store.stats()).headBytes === 0);
  expect(await (await start()).read()).toEqual({ values: [1], isPartial: true });
});

it("reports a lost journal whose writer has died, until the loss is ended", async () => {
  const writer = await start();
  await writer.write(report(1));
  await writer.kill();
  await server.redis.del(await keysOf("journal"));
  const process = await start();
  expect(await process.read()).toEqual({ values: [], isPartial: true });
  await process.store.deleteSamples(everything);
  const losses = await process.store.lossRecords();
  expect(losses).toMatchObject([{ reason: expect.stringMatching(/^redis has lost /) }]);
  await (await start()).store.endLoss(losses[0]!.id);
  expect(await process.read()).toEqual({ values: [], isPartial: false });
});

it("notices a lost end of its journal without writing", async () => {
  const process = await start();
  for (const second of [1, 2]) await process.write(report(second));
  await server.redis.rpop(await longestJournal());
  await until("the journal to be flushed", async () => (await keysOf("blob")).length > 0);
  await process.store.close();
  expect(await (await start()).read()).toEqual({ values: [1, 2], isPartial: false });
});

it("makes a lost segment again from its journal, without what was deleted since (P9)", async () => {
  const writer = await start();
  await writeAndFlush(writer, 1, 2);
  await writer.store.deleteSamples({ selectors: [[]], range: { startMs: t0, endMs: t0 + 1_000 } });
  await writer.kill();
  await server.redis.del(await keysOf("blob"));
  const process = await start();
  expect(await process.read()).toEqual({ values: [], isPartial: true });
  await sweep(process);
  expect(await process.read()).toEqual({ values: [2], isPartial: false });
});

it.each([2, 1])(
  "makes a lost segment again from the inputs of its merge, of which %i exist",
  async (left) => {
    const process = await start();
    for (const second of [1, 2]) await writeAndFlush(process, second);
    const inputs = (await keysOf("blob")).slice(0, left);
    await process.store.pack(allTime.endMs);
    await server.redis.del((await keysOf("blob")).filter((key) => !inputs.includes(key)));
    for (let round = 0; round < 3; round++) await sweep(process);
    expect(await keysOf("blob")).toHaveLength(1);
    expect(await keysOf("journal")).toHaveLength(1);
    expect(await process.read()).toEqual({ values: [1, 2], isPartial: false });
  },
);

it("reports a segment as damaged if it is lost after its journal was deleted", async () => {
  const process = await start();
  await writeAndFlush(process, 1);
  await sweep(process);
  await server.redis.del(await keysOf("blob"));
  await until("the loss to be noticed", async () => (await process.store.stats()).damage.length > 0);
  expect(await process.read()).toEqual({ values: [], isPartial: true });
});

it("keeps a replaced segment while another process reads it", async () => {
  const [reader, merger] = [await start(), await start()];
  for (const second of [1, 2]) await writeAndFlush(merger, second);
  const snapshot = (await reader.store.snapshot(everything))!;
  await merger.store.pack(allTime.endMs);
  await reader.store.setMetadata("h", { a: "b" });
  await sweep(merger);
  const selected = new SnapshotReader().open(snapshot.data).select({ range: allTime });
  expect(await contentOf(selected)).toEqual({ values: [1, 2], isPartial: false });
  snapshot.release([]);
  await until("the inputs to be deleted", async () => (await keysOf("blob")).length === 1);
});

it("deletes the blobs of a process that died before it listed them", async () => {
  const writer = await start();
  await writer.write(report(1));
  let hasStored = false;
  writer.dieAt((tag) => {
    const wasStored = hasStored;
    hasStored ||= tag.endsWith(".seg");
    return wasStored;
  });
  await writer.store.close();
  const process = await start();
  await until("the journal to be adopted", async () => (await keysOf("blob")).length === 2);
  nowMs += 3_600_000;
  await until("one blob to be left", async () => (await keysOf("blob")).length === 1);
  expect(await process.read()).toEqual({ values: [1], isPartial: false });
});

it("loses nothing when the manifest goes back", async () => {
  const process = await start();
  await process.write(report(1));
  const goBack = await saveManifest();
  await writeAndFlush(process);
  await writeAndFlush(process, 2);
  await process.write(report(3));
  await goBack();
  expect(await process.read()).toEqual({ values: [1, 2, 3], isPartial: false });
  await process.writeAgain(report(0));
  await process.store.close();
  const next = await start();
  expect(await next.read()).toEqual({ values: [0, 1, 2, 3], isPartial: false });
  expect(await next.store.latest(["h"])).toMatchObject([{ samples: [{ value: 3 }] }]);
});

it.each([1, 2])(
  "repeats a delete that a failover has undone, and keeps later samples (P9), with %i processes",
  async (count) => {
    const deleter = await start();
    const writer = count === 1 ? deleter : await start();
    await writeAndFlush(writer, 1);
    await writer.write(report(2));
    await deleter.write(fragmentFromSamples("h", t0, [{ name: "deleted", value: 9 }]));
    const goBack = await saveManifest();
    await deleter.store.deleteSamples(everything);
    await writeAndFlush(writer, 3);
    await writer.write(report(0));
    await deleter.read();
    await goBack();
    for (const process of [deleter, writer])
      expect(await process.read()).toEqual({ values: [0, 3], isPartial: false });
    for (const { store } of [deleter, writer]) await store.close();
    const next = await start();
    expect(await next.read()).toEqual({ values: [0, 3], isPartial: false });
    expect(await next.store.latest(["h"])).toMatchObject([{ samples: [{ name: "a", value: 3 }] }]);
  },
);

it("merges no later samples into those that an undone delete has yet to hide again (P5)", async () => {
  const process = await start();
  await writeAndFlush(process, 1);
  await writeAndFlush(process, 2);
  const goBack = await saveManifest();
  await process.store.deleteSamples(everything);
  await writeAndFlush(process, 3);
  await writeAndFlush(process, 4);
  const hide = Merger.prototype.delete;
  using spy = vi.spyOn(Merger.prototype, "delete").mockImplementationOnce(async function (
    this: Merger,
    ...args
  ) {
    await this.pack(allTime.endMs);
    return await hide.apply(this, args);
  });
  await goBack();
  expect(await process.read()).toEqual({ values: [3, 4], isPartial: false });
  expect(spy).toHaveBeenCalled();
});

it.each(["before", "after"])(
  "continues its journal without reopening when the link breaks %s a commit",
  async (moment) => {
    const [writer, reader] = [await start(), await start()];
    await writer.write(report(1));
    const journal = await longestJournal();
    const length = await server.redis.llen(journal);
    writer.cutAt((tag) => tag.includes(":"), moment === "after");
    expect(await writer.write(report(2))).toBe("retry");
    await writer.writeAgain(report(3));
    expect(await server.redis.llen(journal)).toBe(length + 2);
    for (const process of [writer, reader])
      expect(await process.read()).toEqual({ values: [1, 2, 3], isPartial: false });
    expect(writer.warnings).toEqual([]);
  },
);

it("reports the loss when a flush is lost together with the end of its journal", async () => {
  const process = await start();
  await process.write(report(1));
  const journal = await longestJournal();
  const goBack = await saveManifest();
  await writeAndFlush(process, 2);
  process.pause();
  await server.redis.rpop(journal);
  await server.redis.del(await keysOf("blob"));
  await goBack();
  process.resume();
  expect(await process.read()).toEqual({ values: [1], isPartial: true });
});

it("reports a lost manifest, and lists again what a running process knows", async () => {
  const process = await start();
  await writeAndFlush(process, 2);
  await process.write(report(1));
  await server.redis.del(await keysOf(...manifestKinds));
  expect(await process.read()).toEqual({ values: [1, 2], isPartial: true });
  expect(await process.store.latest(["h"])).toMatchObject([{ samples: [{ value: 2 }] }]);
});

it("reports a manifest that was lost while no process ran", async () => {
  const first = await start();
  await first.write(report(1));
  await first.store.close();
  await server.redis.del(await keysOf(...manifestKinds));
  const process = await start();
  expect(await process.read()).toEqual({ values: [], isPartial: true });
  expect((await process.store.stats()).damage).toEqual([
    expect.stringContaining("redis has lost stored data"),
  ]);
});

it("reports the loss of all keys", async () => {
  const process = await start();
  await writeAndFlush(process, 1);
  await server.redis.flushall();
  expect(await process.read()).toEqual({ values: [], isPartial: true });
});

it("reports a lost record of a segment as a loss", async () => {
  const first = await start();
  await first.write(report(1));
  await first.store.close();
  const [name] = await server.redis.hkeys("monitor:blobs:{m}");
  for (const key of (await keysOf("records")).slice(1)) await server.redis.hdel(key, `g${name}`);
  expect(await (await start()).read()).toEqual({ values: [], isPartial: true });
});

it("rebuilds a host from its segments when the value of its record is lost", async () => {
  const first = await start();
  await first.write(report(1));
  await first.store.close();
  for (const key of (await keysOf("records")).slice(1)) await server.redis.hdel(key, "lh");
  const { store } = await start();
  expect((await store.stats()).damage).toEqual([expect.stringContaining("the value of a record is lost")]);
  expect(await store.latest(["h"])).toMatchObject([{ samples: [{ name: "a", value: 1 }] }]);
});

it("fails a read of a segment while the server refuses it, and finds no damage", async () => {
  const process = await start();
  const { store } = process;
  await writeAndFlush(process, 1);
  const snapshot = (await store.snapshot(everything))!;
  const inWorker = () => contentOf(new SnapshotReader().open(snapshot.data).select({ range: allTime }));

  await server.redis.acl("SETUSER", "default", "-getrange");
  try {
    await expect(contentOf(store.select({ range: allTime }))).rejects.toMatchObject({
      code: "STORE_UNAVAILABLE",
    });
    await expect(inWorker()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  } finally {
    await server.redis.acl("SETUSER", "default", "+getrange");
  }
  expect(await process.read()).toEqual({ values: [1], isPartial: false });
  expect(await inWorker()).toEqual({ values: [1], isPartial: false });
});

it("keeps the journal and leaves no blob while a segment cannot be stored", async () => {
  const process = await start();
  const { store } = process;
  await process.write(report(1));
  await server.redis.acl("SETUSER", "default", "-exists");
  try {
    await expect(store.pack(allTime.endMs)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  } finally {
    await server.redis.acl("SETUSER", "default", "+exists");
  }
  await until("the flush to succeed", async () => (await whenAvailable(() => store.stats())).headBytes === 0);
  expect(await process.read()).toEqual({ values: [1], isPartial: false });
  expect(await keysOf("blob")).toHaveLength(1);
  expect(await server.redis.hlen("monitor:blobs:{m}")).toBe(1);
});
