import { expect, it } from "vitest";
import { Catalogue } from "../src/catalogue/catalogue.ts";
import { ConflictGuard } from "../src/conflicts/conflict-guard.ts";
import { runsOf } from "../src/conflicts/known-values.ts";
import { type Fragment, fragmentFromSamples, type HostRuns } from "../src/index.ts";

const stored = { status: "stored", durability: "memory", copies: 1 } as const;
const reportAt = (timestampMs: number, value: number): Fragment => ({
  ...fragmentFromSamples("h", timestampMs, [{ name: "a", value }]),
  conflictCheck: "bounded",
});

/** A store that has the value 1 at the timestamps 1 and 2. Each read takes a second. */
function setUp(whileReading: (guard: ConflictGuard) => Promise<void> = async () => {}) {
  const state = { nowMs: 0, reads: 0 };
  const catalogue = new Catalogue();
  catalogue.observe(reportAt(2, 1));
  const guard: ConflictGuard = new ConflictGuard({
    now: () => state.nowMs,
    async *select(): AsyncGenerator<HostRuns> {
      state.nowMs += 1_000;
      state.reads++;
      await whileReading(guard);
      const run = {
        series: { name: "a", labels: [], kind: 0 },
        timestampsMs: Float64Array.of(1, 2),
        values: Float64Array.of(1, 1),
      } as const;
      yield { hostId: "h", runs: [run], missing: [] };
    },
  });
  const write = async (fragment: Fragment) =>
    (
      await guard.write([fragment], async (some, screen) =>
        some.map((one) => screen(one, catalogue) ?? stored),
      )
    )[0];
  return { state, write };
}

it("reads nothing for live samples, and limits the reads for a backlog that is out of order", async () => {
  const { state, write } = setUp();
  for (const timestampMs of [2, 3]) expect(await write(reportAt(timestampMs, 1))).toBe(stored);
  expect(state.reads).toBe(0);
  for (let i = 0; i < 50; i++) expect(await write(reportAt(1, 1))).toBe(stored);
  expect(state.reads).toBeLessThan(4);
  expect(await write(reportAt(2, 5))).toHaveProperty("conflicts");
});

it("compares every sample for ten minutes after a conflict", async () => {
  const { state, write } = setUp();
  for (let i = 0; i < 50; i++) expect(await write(reportAt(1, 5))).toHaveProperty("conflicts");
  state.nowMs += 600_000;
  state.reads = 0;
  for (let i = 0; i < 50; i++) await write(reportAt(1, 1));
  expect(state.reads).toBeLessThan(4);
});

it("does not write a stored value again if a delete has run since it was read (P9)", async () => {
  const { write } = setUp((guard) =>
    guard.whileDeleting({ selectors: [], range: { startMs: 0, endMs: 0 } }, async () => {}),
  );
  expect(await write(reportAt(2, 5))).toMatchObject({ status: "retry" });
});

it("compares the repeated reports of many hosts in few reads, each with the samples of its own host", async () => {
  const reportOf = (host: number, value: number): Fragment => ({
    ...fragmentFromSamples(`h${host}`, host === 0 ? 1 : 86_400_000 + host, [{ name: "a", value }]),
    conflictCheck: "always",
  });
  const hosts = Array.from({ length: 1_500 }, (_, host) => host);
  const catalogue = new Catalogue();
  for (const host of hosts) catalogue.observe(reportOf(host, host));
  const reads: number[] = [];
  const guard = new ConflictGuard({
    now: () => 0,
    async *select({ hostIds = [], range }): AsyncGenerator<HostRuns> {
      reads.push(hostIds.length);
      for (const hostId of hostIds) {
        const host = Number(hostId.slice(1));
        const runs = runsOf(reportOf(host, host)).filter(
          ({ timestampsMs: [atMs] }) => atMs! >= range.startMs && atMs! <= range.endMs,
        );
        yield { hostId, runs, missing: [] };
      }
    },
  });
  const fates = await guard.write(
    hosts.map((host) => reportOf(host, host % 700 === 0 ? -1 : host)),
    async (some, screen) => some.map((one) => screen(one, catalogue) ?? stored),
  );
  expect(reads).toEqual([1, 1_000, 499]);
  expect(fates.flatMap((fate) => ("conflicts" in fate ? fate.conflicts! : []))).toMatchObject(
    [0, 700, 1_400].map((storedValue) => ({ value: -1, storedValue })),
  );
});
