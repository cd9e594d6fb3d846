import { readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { Availability } from "../src/observe/availability.ts";
import { AvailabilityRecord } from "../src/observe/availability-record.ts";

const seed = Number(process.env.SEED ?? Date.now() % 1e9);
const minuteMs = 60_000;
const dayMs = 1_440 * minuteMs;
/** When the tests take place: the start of a minute. */
const startMs = 30_000_000 * minuteMs;

describe("AvailabilityRecord", () => {
  it("sums the downtime since the last whole minute without any", () => {
    const record = new AvailabilityRecord();
    const seconds = [0, 10, 150, 250, 260, 265];
    for (let i = 1; i < seconds.length; i++)
      record.note(startMs + 1_000 * seconds[i - 1]!, startMs + 1_000 * seconds[i]!, i % 2 === 0);
    expect(record.lastDowntimeMs).toBe(105_000);
  });

  it(`agrees with a list of all periods (SEED=${seed})`, () => {
    const notes = fc.array(
      fc.record({
        passedMs: fc.integer({ min: 0, max: 3 * dayMs }),
        durationMs: fc.integer({ min: 1, max: 5_000 }),
        isAvailable: fc.boolean(),
      }),
      { minLength: 1, maxLength: 60 },
    );
    fc.assert(
      fc.property(notes, (all) => {
        const record = new AvailabilityRecord();
        const minutes = new Map<number, { known: number; available: number }>();
        let nowMs = startMs;
        for (const { passedMs, durationMs, isAvailable } of all) {
          const fromMs = nowMs + passedMs;
          nowMs = fromMs + durationMs;
          record.note(fromMs, nowMs, isAvailable);
          for (let atMs = fromMs; atMs < nowMs; atMs++) {
            const minute = Math.floor(atMs / minuteMs);
            const noted = minutes.get(minute) ?? { known: 0, available: 0 };
            minutes.set(minute, {
              known: noted.known + 1,
              available: noted.available + (isAvailable ? 1 : 0),
            });
          }
        }
        for (const windowMs of [60 * minuteMs, dayMs, 30 * dayMs]) {
          const within = [...minutes].filter(
            ([minute]) => minute > Math.floor((nowMs - windowMs) / minuteMs),
          );
          const sum = (what: "known" | "available"): number =>
            within.reduce((total, [, noted]) => total + noted[what], 0);
          expect(record.shareOf(windowMs, nowMs)).toBe(sum("available") / sum("known"));
        }
      }),
      { seed, numRuns: 50 },
    );
  });

  it("counts time once when the clock goes back, and nothing of before when it comes to the same minute again", () => {
    const record = new AvailabilityRecord();
    record.note(startMs, startMs + 10 * minuteMs, true);
    record.note(startMs + minuteMs, startMs + 2 * minuteMs - 1, false);
    expect(record.shareOf(dayMs, startMs + 2 * minuteMs - 1)).toBe(1);
    record.note(startMs + 2 * minuteMs, startMs + 4 * minuteMs - 1, false);
    expect(record.shareOf(dayMs, startMs + 4 * minuteMs - 1)).toBeCloseTo(0.5, 2);
  });
});

describe("Availability", () => {
  const logger = { warn: () => {} };

  /**
   * Simulates a broker for a while.
   *
   * @returns its availability at the end
   */
  async function run(
    file: string,
    fromMs: number,
    toMs: number,
    { isAvailable = true, stoodStillMs = 0 } = {},
  ) {
    let nowMs = fromMs;
    const clock = { now: () => nowMs, monotonicNow: () => nowMs };
    const deps = { file, isAvailable: () => isAvailable, ...clock, logger };
    const availability = new Availability(deps);
    expect(availability.shares()).toBeUndefined();
    await availability.start();
    nowMs += stoodStillMs;
    for (; nowMs < toMs; nowMs += 1_000) availability.look();
    await availability.stop();
    return availability.shares()!;
  }

  it("outlives a restart, and counts the time in which the broker did not run", async () => {
    await using directory = await TempDirectory.create();
    const file = join(directory.path, "data", "availability.bin");
    await run(file, startMs, startMs + 30 * minuteMs);
    const shares = await run(file, startMs + 50 * minuteMs, startMs + 60 * minuteMs - 1_000);
    expect(shares["1h"]).toBeCloseTo(40 / 60, 2);
    expect(shares["30d"]).toBeCloseTo(40 / 60, 2);
    expect((await stat(file)).size).toBe(172_816);
  });

  it("counts the time in which the process stood still", async () => {
    await using directory = await TempDirectory.create();
    const file = join(directory.path, "availability.bin");
    const shares = await run(file, startMs, startMs + 40 * minuteMs, { stoodStillMs: 10 * minuteMs });
    expect(shares["1h"]).toBeCloseTo(0.75, 2);
  });

  it("begins a new record where the file is none, and does without one that cannot be written", async () => {
    await using directory = await TempDirectory.create();
    const file = join(directory.path, "availability.bin");
    await writeFile(file, "no record");
    expect((await run(file, startMs, startMs + minuteMs))["1h"]).toBe(1);
    expect((await readFile(file)).length).toBe(172_816);
    expect((await run(directory.path, startMs, startMs + minuteMs))["1h"]).toBe(1);
  });
});
