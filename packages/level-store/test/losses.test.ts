import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { blockMs } from "@mon/store";
import { expect, it } from "vitest";
import { readAll, report } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

it("dates a lost segment by the last write of its samples, not by flushes, merges or restarts", async () => {
  const directory = await temporaryDirectory();
  const startMs = t0 + 3 * blockMs;
  let nowMs = t0 + 100 * blockMs;
  const open = () => openStore(directory, { now: () => nowMs });
  let store = await open();
  await store.write([report("a", startMs, { v: 1 })]);
  await store.pack(Number.POSITIVE_INFINITY);
  const lastWriteMs = ++nowMs;
  await store.write([report("a", startMs + 1, { v: 2 })]);
  await store.close();
  nowMs += 1_000;
  store = await open();
  await store.write([report("a", nowMs, { v: 3 })]);
  await store.pack(Number.POSITIVE_INFINITY);
  await store.close();
  await rm(join(directory, "segments"), { recursive: true });

  store = await open();
  const losses = (await store.lossRecords()).toSorted((a, b) => a.range.startMs - b.range.startMs);
  expect(losses).toMatchObject([
    { range: { startMs, endMs: startMs + 1 }, copies: [{ storeId: store.storeId, lastWriteMs }] },
    { copies: [{ lastWriteMs: nowMs }] },
  ]);
  await store.endLoss(losses[0]!.id);
  await store.close();
  expect(await (await open()).lossRecords()).toEqual([losses[1]]);
});

it("does not report a gap of the journal again after its loss has ended", async () => {
  const directory = await temporaryDirectory();
  let store = await openStore(directory);
  await store.write([report("a", t0, { v: 1 })]);
  await store.close();
  for (const name of await readdir(directory))
    if (name.includes("journal")) await rm(join(directory, name), { recursive: true });

  store = await openStore(directory);
  const [loss] = await store.lossRecords();
  expect((await readAll(store, "a")).missing).toContain(loss!.reason);
  await store.endLoss(loss!.id);
  await store.close();
  store = await openStore(directory);
  expect([await store.lossRecords(), (await readAll(store, "a")).missing]).toEqual([[], []]);
});
