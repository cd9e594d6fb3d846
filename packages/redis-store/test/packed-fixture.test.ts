import { readFile } from "node:fs/promises";
import { expect, it } from "vitest";
import { openStore, valuesOf } from "./support/segment-store.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const t = 1_800_000_000_000;

// The fixture has a segment with a deleted series, and the journal of a process that was still running.
it("reads the keys of version 5 of the packed layout", async () => {
  const fixture = await readFile(new URL("fixtures/packed-5.json", import.meta.url), "utf8");
  for (const [name, ...args] of JSON.parse(fixture) as string[][])
    await server.redis.call(name!, ...args.map((argument) => Buffer.from(argument, "base64")));
  const options = { retentionMs: Number.POSITIVE_INFINITY };
  const store = await openStore({ servers: server.options, now: () => t + 60_000, options });
  expect(await valuesOf(store)).toEqual({
    "web-1 load1": [1, 2, Number.POSITIVE_INFINITY],
    "web-2 load1": [4],
  });
  expect(await store.hosts({ limit: 9 })).toEqual([
    { hostId: "web-1", lastSeenMs: t + 30_000, series: 1, metadata: { os: "linux" } },
    { hostId: "web-2", lastSeenMs: t + 30_000, series: 1, metadata: {} },
  ]);
  expect(await store.lossRecords()).toEqual([]);
});
