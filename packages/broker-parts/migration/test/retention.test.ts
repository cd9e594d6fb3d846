import type { Clock } from "@mon/base/internal";
import { fragmentFromSamples, Kind, MemoryStore } from "@mon/store";
import { expect, it } from "vitest";
import { Migration } from "../src/migration.ts";
import { SwitchableStore } from "../src/switchable-store.ts";

const dayMs = 86_400_000;
const nowMs = 1_700_000_000_000;
const clock: Clock = {
  now: () => nowMs,
  setTimeout: (callback) => {
    const turn = setImmediate(callback);
    return { cancel: () => clearImmediate(turn) };
  },
};

it("moves of each host what is kept of it, and nothing that is past that", async () => {
  const target = new MemoryStore();
  await target.open();
  await using store = new SwitchableStore(new MemoryStore(), clock);
  await store.open();
  const ages = { "db-1": [1, 20, 40], "web-1": [1, 20] };
  await store.write(
    Object.entries(ages).flatMap(([hostId, days]) =>
      days.map((day) =>
        fragmentFromSamples(hostId, nowMs - day * dayMs, [
          { name: "load", labels: [], value: day, kind: Kind.gauge, flags: 0 },
        ]),
      ),
    ),
  );
  const migration = new Migration(
    {
      store,
      target,
      journal: { save: async () => {}, clear: async () => {} },
      clock,
      retentionMs: (hostId) => (hostId === "db-1" ? 30 : 7) * dayMs,
    },
    {
      phase: "copying",
      from: "a",
      to: "b",
      order: "newest",
      startedAtMs: nowMs,
      fragments: 0,
      bytes: 0,
      repaired: 0,
      bytesPerSecondMax: undefined,
      copiedWindowMs: undefined,
      switchedAtMs: undefined,
    },
  );
  await migration.run();
  const moved: string[] = [];
  for (const hostId of Object.keys(ages))
    for await (const { columns } of target.read({ hostId, startMs: 0, endMs: nowMs }))
      for (const { values } of columns) for (const day of values) moved.push(`${hostId} ${day}`);
  expect(moved.toSorted()).toEqual(["db-1 1", "db-1 20", "web-1 1"]);
});
