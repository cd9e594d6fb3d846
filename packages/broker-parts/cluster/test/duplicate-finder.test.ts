import { describe, expect, it } from "vitest";
import { DuplicateFinder, replicaHash } from "../src/ha/duplicate-finder.ts";
import { SeriesWriters } from "../src/ha/series-writers.ts";

/** Two brokers that ask each other. Replica a is elected, and times are in seconds. */
function createBrokers() {
  const tables = [0, 1].map(() => new SeriesWriters(() => 0));
  let electedMs = 0;
  /** @returns whether the sample is stored */
  return async (broker: number, replica: string, series: number, second: number, hasEnded = false) => {
    const writers = tables[broker]!;
    const range = { series, oldestMs: 1_000 * second, newestMs: 1_000 * second };
    if (replica === "a") electedMs = range.newestMs;
    else {
      const ask = async (all: number[]) => all.flatMap((one) => tables[1 - broker]!.get(one) ?? []);
      const finder = new DuplicateFinder({ writers, ask, failoverTimeoutMs: () => 30_000 });
      const term = { replica: "a", fromMs: 0, newestMs: electedMs, writtenAtMs: electedMs };
      const [found] = await finder.find(replica, term, [range]);
      if (found !== undefined && found.oldestMs <= range.oldestMs && range.newestMs <= found.newestMs)
        return false;
    }
    return writers.add({ ...range, replica: replicaHash(replica), intervalMs: 0, hasEnded });
  };
}

describe.each([
  ["the same broker", 0],
  ["another broker", 1],
])("a replica that is not elected, and writes to %s (P16)", (_, other) => {
  it("is stored from its first sample where the elected one lacks the series", async () => {
    const write = createBrokers();
    for (let second = 0; second < 600; second += 15) {
      await write(0, "a", 1, second);
      expect([await write(other, "b", 1, second + 5), await write(other, "b", 2, second + 5)]).toEqual([
        false,
        true,
      ]);
    }
  });

  it("is stored after the elected one's stale marker, until that one resumes", async () => {
    const write = createBrokers();
    await write(0, "a", 1, 15, true);
    expect([await write(other, "b", 1, 5), await write(other, "b", 1, 20)]).toEqual([false, true]);
    await write(0, "a", 1, 30);
    expect(await write(other, "b", 1, 35)).toBe(false);
  });

  it("is stored when a series is overdue, but not while all of the elected one's are behind", async () => {
    const write = createBrokers();
    for (const second of [0, 15]) await write(0, "a", 1, second);
    expect(await write(other, "b", 1, 200)).toBe(false);
    await write(0, "a", 2, 200);
    expect(await write(other, "b", 1, 215)).toBe(true);
  });

  it("shares a series with no third replica", async () => {
    const write = createBrokers();
    await Promise.all([write(0, "b", 1, 0), write(other, "c", 1, 1)]);
    const stored = new Set<string>();
    for (let second = 15; second < 600; second += 15) {
      await write(0, "a", 2, second);
      stored.add(`${await write(0, "b", 1, second)} ${await write(other, "c", 1, second + 1)}`);
    }
    expect([["true false"], ["false true"]]).toContainEqual([...stored]);
  });
});

it("remembers series up to its limit, drops idle ones for room, and restores them", () => {
  let nowMs = 0;
  const writers = new SeriesWriters(() => nowMs, 3_000);
  const writerOf = (i: number) => ({
    series: i * 2 ** 33 + 7_919 * i,
    replica: 1,
    oldestMs: i,
    newestMs: i,
    intervalMs: 5,
    hasEnded: false,
  });
  const all = Array.from({ length: 3_001 }, (_, i) => writerOf(i + 1));
  expect(all.filter((writer) => !writers.add(writer))).toEqual([all.pop()]);
  const restored = new SeriesWriters(() => 0);
  restored.restore(writers.save());
  expect(all.map(({ series }) => restored.get(series))).toEqual(all);
  nowMs = 3_600_000;
  expect([writers.add(writerOf(3_001)), writers.get(all[0]!.series)]).toEqual([true, undefined]);
});
