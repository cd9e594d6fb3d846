import { blockMs, blockStart, type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { expect, it, onTestFinished } from "vitest";
import { RedisStore } from "../src/index.ts";
import { KeySpace } from "../src/keys/key-space.ts";
import type { SlotBatch } from "../src/servers/servers.ts";
import { replaceScript } from "../src/write/scripts.ts";
import { cut } from "./support/fickle-link.ts";
import { useStandalone } from "./support/standalone.ts";

const hostId = "web-1";
const start = blockStart(hostId, 1_767_225_600_000);
const closedMs = start + 2 * blockMs;
const server = useStandalone();
let prefixes = 0;

async function open(prefix: string, now: () => number = Date.now): Promise<RedisStore> {
  const options = { prefix, retentionMs: Number.POSITIVE_INFINITY };
  const store = new RedisStore({ servers: server.options, now, options });
  await store.open();
  onTestFinished(() => store.close());
  return store;
}

function report(offsetMs: number, value: number): Fragment {
  return fragmentFromSamples(hostId, start + offsetMs, [
    { name: "a", labels: [], kind: Kind.gauge, value, flags: 0 },
  ]);
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

/** Writes seventy reports to a block with a store whose clock is behind, so all but the first are stored as values only. */
async function seventy(): Promise<{ prefix: string; behind: RedisStore }> {
  const prefix = `v${prefixes++}`;
  const behind = await open(prefix, () => start + 60_000);
  for (const i of upTo(70)) await behind.write([report(i, i)]);
  return { prefix, behind };
}

async function bucketFields(prefix: string): Promise<number> {
  return server.redis.hlen(new KeySpace(prefix).metrics(hostId, start));
}

/** Returns the timestamps in a block, as exported by a store with empty caches. */
async function exported(prefix: string): Promise<number[]> {
  const store = await open(prefix);
  const offsets: number[] = [];
  for await (const { timestampMs } of store.exportPartition({ hostId, blockStartMs: start }))
    offsets.push(timestampMs - start);
  return offsets;
}

it("has a report once that is there whole and by its values, and packs both", async () => {
  const { prefix } = await seventy();
  const store = await open(prefix);
  await store.write([report(69, 69)]);
  expect(await exported(prefix)).toEqual(upTo(70));
  expect((await store.pack(closedMs)).blocks).toBe(1);
  expect(await exported(prefix)).toEqual(upTo(70));
  expect(await bucketFields(prefix)).toBe(0);
});

it("leaves what values mean as long as there are some that came while it was packing", async () => {
  const { prefix, behind } = await seventy();
  const store = await open(prefix);
  const servers = store.servers!;
  const send = servers.send.bind(servers);
  servers.send = async (batches) => {
    if (Buffer.from(batches[0]!.commands).includes(replaceScript.sha))
      expect(await behind.write([report(70, 70)])).toMatchObject([{ status: "stored" }]);
    return send(batches);
  };
  expect((await store.pack(closedMs)).blocks).toBe(1);
  expect(await exported(prefix)).toEqual(upTo(71));
});

it("removes values that came from a link that was cut, when nothing says any more what they mean", async () => {
  const { prefix, behind } = await seventy();
  const store = await open(prefix);
  const servers = behind.servers!;
  const send = servers.send.bind(servers);
  // The store's periodic checks also send commands.
  const late: SlotBatch[] = [];
  servers.send = async (batches) => {
    late.push(...batches);
    return batches.map(() => ({ error: cut() }));
  };
  expect(await behind.write([report(70, 70)])).toMatchObject([{ status: "retry" }]);
  expect((await store.pack(closedMs)).blocks).toBe(1);
  await send(late);
  expect(await bucketFields(prefix)).toBe(2);
  expect(await exported(prefix)).toEqual(upTo(70));
  await store.write(upTo(64).map((i) => report(100 + i, i)));
  // A reader that knows the series list would decode them.
  expect((await (await open(prefix)).pack(closedMs)).blocks).toBe(1);
  expect(await bucketFields(prefix)).toBe(0);
});

it.each([
  ["values", 30],
  ["a series list", 9],
])("names what is missing where %s is damaged, and leaves the block as it is", async (_, fieldBytes) => {
  const { prefix } = await seventy();
  const key = new KeySpace(prefix).metrics(hostId, start);
  const isOne = (field: Buffer): boolean => field.length === fieldBytes && field[0] !== 0x74;
  const field = (await server.redis.hkeysBuffer(key)).find(isOne)!;
  await server.redis.hset(key, field, "damaged");
  const store = await open(prefix);
  const missing: string[] = [];
  for await (const slice of store.read({ hostId, startMs: 0, endMs: closedMs }))
    missing.push(...slice.missing);
  expect(missing).toContainEqual(expect.stringContaining("a fragment at "));
  await expect(exported(prefix)).rejects.toMatchObject({ code: "STORE_CORRUPT" });
  expect((await store.pack(closedMs)).blocks).toBe(0);
});
