import { expect, it } from "vitest";
import { MemoryStore } from "../src/index.ts";

it("trims a host that has no data by when it was described last", async () => {
  let nowMs = 1_000;
  await using store = new MemoryStore({ now: () => nowMs });
  await store.open();
  await store.setMetadata("ghost", { os: "linux" });
  nowMs = 2_000;
  await store.setMetadata("ghost", { agent: "1.0.0" });
  expect(await store.trim(2_000)).toEqual({ beforeMs: 2_000, hostsRemoved: 0, seriesRemoved: 0 });
  expect(await store.trim(2_001)).toEqual({ beforeMs: 2_001, hostsRemoved: 1, seriesRemoved: 0 });
  expect(await store.hosts({ limit: 10 })).toEqual([]);
});

it("refuses a retention as an option, because only a trim removes samples", () => {
  expect(() => new MemoryStore({ retentionMs: 1 } as never)).toThrow("MemoryStore has no option retentionMs");
});
