import { fromBinary } from "@bufbuild/protobuf";
import { ReportSchema } from "@mon/proto";
import { expect, it } from "vitest";
import { fleets } from "../../bench/capacity/fleets.ts";
import { reportsOf } from "../../bench/capacity/reports.ts";
import { searchLargest } from "../../bench/capacity/search.ts";
import { seriesPerHost } from "../../bench/writes/fleet.ts";

it.each([0, 1, 2, 700, 1_000, 2_345])("finds the bounds of a capacity of %d", async (capacity) => {
  const options = { first: 1_000, precision: 0.1, trialsMax: 30 };
  const { held, failed } = await searchLargest(async (size) => size <= capacity, options);
  expect(held).toBeLessThanOrEqual(capacity);
  expect(failed).toBeGreaterThan(capacity);
  expect(failed).toBeLessThanOrEqual(Math.max(held + 1, 1.1 * held));
});

it("claims no limit if all trials hold", async () => {
  const options = { first: 10, precision: 0.1, trialsMax: 2 };
  expect(await searchLargest(async () => true, options)).toEqual({ held: 15, failed: undefined });
});

it("encodes a host's scrape as the reports of an agent", () => {
  const scrape = 30_000_000;
  const target = fleets.hosts.create(2).targets[1]!;
  const reports = reportsOf(target, scrape).map(({ bytes }) => fromBinary(ReportSchema, bytes));
  expect(reports[0]).toMatchObject({
    hostId: "127.100.100.101",
    timestampMs: BigInt(scrape * 60_000 + 30_000),
  });
  const samples = reports.flatMap((report) => report.samples);
  expect(samples).toHaveLength(seriesPerHost);
  expect(samples.at(-1)).toMatchObject({
    name: "up",
    value: 1,
    labels: [
      { name: "instance", value: "127.100.100.101:9100" },
      { name: "job", value: "node-exporter" },
      { name: "region", value: "r1" },
    ],
  });
});
