import { type HostRuns, selectByHost } from "@mon/store";
import { expect, it, onTestFinished, vi } from "vitest";
import { createRandom } from "../../../tools/bench/random.ts";
import { keysOf, RecentChunks } from "../src/chunks/recent-chunks.ts";
import { Database } from "../src/database/database.ts";
import { collect, report } from "./contents.ts";
import { openChunkStore, t0, temporaryDirectory } from "./directory.ts";

const minuteMs = 60_000;
const hosts = ["a", "b", "c", "d"];

/** Each call of `pack` flushes the journal. */
function openFlushing(directory: string) {
  let nowMs = t0;
  return openChunkStore(directory, { now: () => nowMs++, options: { generationAgeMs: 1 } });
}

async function samplesOf(selection: AsyncGenerator<HostRuns>) {
  return (await collect(selection)).flatMap(({ hostId, runs }) =>
    runs.map(({ timestampsMs, values }) => [hostId, [...timestampsMs], [...values]]),
  );
}

it("reads only the last chunks of open blocks for a query over the last minutes", async () => {
  const store = await openFlushing(await temporaryDirectory());
  for (let minute = 0; minute < 30; minute++) {
    await store.write(hosts.map((host) => report(host, t0 + minute * minuteMs, { load: minute })));
    await store.pack(0);
  }
  const scan = vi.spyOn(Database.prototype, "scan");
  const get = vi.spyOn(Database.prototype, "entriesOf");
  onTestFinished(() => void vi.restoreAllMocks());
  const range = { startMs: t0 + 28 * minuteMs, endMs: t0 + 30 * minuteMs };
  expect(await samplesOf(store.select({ range }))).toEqual(
    hosts.map((host) => [host, [t0 + 28 * minuteMs, t0 + 29 * minuteMs], [28, 29]]),
  );
  expect(scan).not.toHaveBeenCalled();
  expect(get.mock.calls.flatMap(([keys]) => keys).length).toBeLessThanOrEqual(2 * hosts.length);
});

it.each([1, 2, 3])(
  "finds what reads find, after late reports, packing and restarts (seed %i)",
  async (seed) => {
    const random = createRandom(seed);
    const directory = await temporaryDirectory();
    let store = await openFlushing(directory);
    for (let step = 0, nowMs = t0; step < 40; step++, nowMs += 3 * minuteMs) {
      const offsetMs = () => (random() < 0.1 ? Math.round((random() - 0.8) * 30 * minuteMs) : 0);
      await store.write(hosts.map((host) => report(host, nowMs + offsetMs(), { load: step })));
      if (random() < 0.7) await store.pack(0);
      if (random() < 0.3) await store.pack(nowMs);
      if (random() < 0.1) {
        await store.close();
        store = await openFlushing(directory);
      }
      const range = { startMs: nowMs - Math.round(random() * 15 * minuteMs), endMs: nowMs + minuteMs };
      expect(await samplesOf(store.select({ range }))).toEqual(
        await samplesOf(selectByHost(store, { range })),
      );
    }
  },
);

it("answers for no range that reaches chunks which it had no room for", () => {
  const recent = new RecentChunks(0, 1_000);
  for (let ms = 1; ms <= 10; ms++)
    recent.add([Uint8Array.of(ms), Uint8Array.of(ms, ms)], { minMs: ms, maxMs: ms });
  expect(recent.within({ startMs: 7, endMs: 9 })).toBeUndefined();
  const keys = recent.within({ startMs: 8, endMs: 9 })!.flatMap((batch) => [...keysOf(batch)]);
  expect(keys.map((key) => [...key])).toEqual([[8], [8, 8], [9], [9, 9]]);
});
