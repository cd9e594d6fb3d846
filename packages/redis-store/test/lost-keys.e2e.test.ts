import {
  blockMs,
  type Fragment,
  fragmentFromSamples,
  Kind,
  type SeriesSelector,
  seriesKey,
} from "@mon/store";
import { expect, it, onTestFinished, vi } from "vitest";
import { RedisStore, type RedisStoreOptions } from "../src/index.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const patience = { timeout: 40_000, interval: 100 };
let prefixes = 0;

async function open(options: RedisStoreOptions): Promise<RedisStore> {
  const store = new RedisStore({ servers: server.options, now: Date.now, options });
  await store.open();
  onTestFinished(() => store.close());
  return store;
}

function report(hostId: string, timestampMs: number, name = "a"): Fragment {
  return fragmentFromSamples(hostId, timestampMs, [
    { name, labels: [], kind: Kind.gauge, value: 1, flags: 0 },
  ]);
}

async function stored(store: RedisStore, fragment: Fragment): Promise<void> {
  await vi.waitFor(
    async () => expect(await store.write([fragment])).toMatchObject([{ status: "stored" }]),
    patience,
  );
}

/** What queries find: they ask for series first, then for their samples. */
async function found(store: RedisStore, selector: SeriesSelector = {}): Promise<string[]> {
  const samples: string[] = [];
  for await (const { hostId, series } of store.series(selector)) {
    const names = new Set(series.map(seriesKey));
    const wants = (one: Parameters<typeof seriesKey>[0]): boolean => names.has(seriesKey(one));
    for await (const { columns } of store.read({ hostId, startMs: 0, endMs: 8e15, wants }))
      for (const { series: one, timestampsMs } of columns)
        for (const timestampMs of timestampsMs) samples.push(`${hostId} ${one.name} ${timestampMs}`);
  }
  return samples.sort();
}

it.each(["blob", "blobs", "journal", "manifest", "records"])(
  "finds all samples or records a loss after the keys of the kind %s were removed, and goes on (P5)",
  async (kind) => {
    const options = { prefix: `l${prefixes++}`, chunkCacheBytesMax: 0 };
    const writer = await open(options);
    const nowMs = Date.now();
    await stored(writer, report("h", nowMs - 2));
    await writer.pack(nowMs + 2 * blockMs);
    await stored(writer, report("h", nowMs - 1));
    await server.redis.del(await server.redis.keys(`${options.prefix}:${kind}:*`));
    await stored(writer, report("h", nowMs));
    const reader = await open(options);
    const isHonest = async (): Promise<boolean> =>
      (await found(reader)).length === 3 || (await reader.lossRecords()).length > 0;
    await expect.poll(isHonest, patience).toBe(true);
    // The records list the journals, so a running writer is found again only after its next flush.
    if (kind === "records") await writer.pack(nowMs + 2 * blockMs).catch(() => {});
    await vi.waitFor(
      async () => {
        const laterMs = Date.now();
        await stored(writer, report("h", laterMs));
        expect(await found(reader)).toContain(`h a ${laterMs}`);
      },
      { ...patience, interval: 500 },
    );
  },
);
