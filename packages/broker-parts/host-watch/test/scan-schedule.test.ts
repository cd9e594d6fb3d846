import { systemClock } from "@mon/base/node";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { HostRequestError } from "../src/host-request-error.ts";
import { ScanSchedule } from "../src/scan-schedule.ts";
import type { ScanRequest } from "../src/scan-target.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A schedule of a scan a minute, with the scans that it started. */
function scheduled(begin: () => void, intervalMs = 60_000) {
  const begun: (readonly [atMs: number, ranges: readonly string[]])[] = [];
  const failures: unknown[] = [];
  const startMs = Date.now();
  const scans = {
    isOwn: true,
    begin: async ({ ranges }: ScanRequest) => {
      begun.push([Date.now() - startMs, ranges]);
      begin();
      // The schedule does not use the answer.
      return {} as never;
    },
  };
  const schedule = new ScanSchedule({
    ranges: ["10.0.0.0/24"],
    port: 7_410,
    intervalMs,
    clock: systemClock,
    scans,
    // The schedule only logs errors.
    logger: { error: (fault: unknown) => failures.push(fault) } as never,
  });
  schedule.start();
  return { schedule, scans, begun, failures };
}

const begunAt = (...times: readonly number[]) => times.map((atMs) => [atMs, ["10.0.0.0/24"]]);

it("ranges are scanned at their interval, by the broker that runs the scans, even after failures", async () => {
  const { schedule, scans, begun, failures } = scheduled(() => {
    throw new Error("no sockets");
  });
  await vi.advanceTimersByTimeAsync(80_000);
  scans.isOwn = false;
  await vi.advanceTimersByTimeAsync(60_000);
  scans.isOwn = true;
  await vi.advanceTimersByTimeAsync(60_000);
  schedule.stop();
  await vi.advanceTimersByTimeAsync(600_000);
  expect(begun).toEqual(begunAt(10_000, 70_000, 190_000));
  expect(failures).toHaveLength(3);
});

it("an interval of a month works, although a timer of Node.js cannot wait so long", async () => {
  const day = 86_400_000;
  const { schedule, begun } = scheduled(() => {}, 30 * day);
  await vi.advanceTimersByTimeAsync(61 * day);
  schedule.stop();
  expect(begun).toEqual(begunAt(10_000, 10_000 + 30 * day, 10_000 + 60 * day));
});

it("a scan waits while another one has the same addresses", async () => {
  const refusal = new HostRequestError("taken", {
    field: "ranges",
    expected: "others",
    value: "10.0.0.0/24",
  });
  let isBusy = true;
  const { schedule, begun, failures } = scheduled(() => {
    if (isBusy) throw refusal;
  });
  await vi.advanceTimersByTimeAsync(25_000);
  isBusy = false;
  await vi.advanceTimersByTimeAsync(70_000);
  isBusy = true;
  await vi.advanceTimersByTimeAsync(5_000);
  schedule.stop();
  await vi.advanceTimersByTimeAsync(600_000);
  expect(begun).toEqual(begunAt(10_000, 20_000, 30_000, 90_000));
  expect(failures).toEqual([]);
});
