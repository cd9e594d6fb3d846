import { MemoryStore } from "@mon/store";
import { describe, expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { Intake } from "../src/intake.ts";
import type { TimeJudge } from "../src/time-judge.ts";
import { encodeReport } from "./support/reports.ts";

const day = 86_400_000;
const clock = new VirtualClock();
const now = clock.now();
const sample = [{ name: "a", value: 1 }];

/** Submits reports with these timestamps, and returns the outcome and the timestamps that the judge saw. */
async function submitted(judge: Omit<TimeJudge, "heard">, timesMs: readonly number[]) {
  await using store = new MemoryStore();
  await store.open();
  const heard: [string, number][] = [];
  const intake = new Intake({ store, clock });
  const reports = timesMs.map((timestampMs) => encodeReport("h", timestampMs, sample));
  const outcome = await intake.native.submit(reports, {
    judge: {
      ...judge,
      heard: (hostId, timestampMs) => void heard.push([hostId, timestampMs]),
    },
  });
  return { outcome, heard, intake };
}

describe("while the clock may be wrong", () => {
  it("a report that is too new is refused for now, and the others of its batch are stored (D5)", async () => {
    const { outcome, intake } = await submitted({ ageClockMs: now, behind: "the clock is behind" }, [
      now,
      now + 600_001,
      now + 600_000,
    ]);
    expect(outcome).toMatchObject({ reportsStored: 2, rejections: [], retryDelayMs: 10_000 });
    expect(outcome.refusals).toEqual([
      {
        reportIndex: 1,
        message:
          "expected a time up to 2026-01-01T00:10:00.000Z, got 2026-01-01T00:10:00.001Z; the clock is behind",
      },
    ]);
    expect(intake.counters.reportsRefused).toBe(1);
  });

  it("a batch that is refused whole has an outcome, too", async () => {
    const { outcome } = await submitted({ ageClockMs: now, behind: "the clock is behind" }, [now + day]);
    expect(outcome).toMatchObject({ reportsStored: 0, refusals: [{ reportIndex: 0 }], retryDelayMs: 10_000 });
  });

  it("a report is too old by the time that ages are counted from", async () => {
    const { outcome } = await submitted({ ageClockMs: now - 30 * day, behind: undefined }, [
      now - 37 * day,
      now - 37 * day - 1,
    ]);
    expect(outcome).toMatchObject({
      reportsStored: 1,
      rejections: [{ reportIndex: 1, reason: "timestamp_too_old" }],
    });
  });
});

it("a judge gets the time of the last report of a batch, and of each that the clock does not allow", async () => {
  const { heard, outcome } = await submitted({ ageClockMs: now, behind: undefined }, [
    now - 2,
    now + day,
    now - 1,
  ]);
  expect(heard).toEqual([
    ["h", now + day],
    ["h", now - 1],
  ]);
  expect(outcome.rejections).toMatchObject([{ reason: "timestamp_too_new" }]);
});

it("a protocol's judge for the sender's address sees its timestamps", async () => {
  await using store = new MemoryStore();
  await store.open();
  const heard: [string, number][] = [];
  const protocol = new Intake({ store, clock }).forProtocol({
    judgeOf: (address) => ({
      ageClockMs: now,
      behind: undefined,
      heard: (_hostId, timestampMs) => void heard.push([address, timestampMs]),
    }),
  });
  await protocol.submit([encodeReport("h", now, sample)], {
    sender: { protocol: "otlp", address: "127.0.0.2" },
  });
  expect(heard).toContainEqual(["127.0.0.2", now]);
});
