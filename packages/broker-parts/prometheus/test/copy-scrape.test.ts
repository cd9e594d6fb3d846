import { HostNames } from "@mon/intake";
import fc from "fast-check";
import { expect, it, onTestFinished, vi } from "vitest";
import { encodeWrite } from "../../../../tools/harness/encode-write.ts";
import { MalformedRequest } from "../src/proto-reader.ts";
import { SentSeries } from "../src/sent-series.ts";
import { WriteRequest } from "../src/write-request.ts";

const atMs = 1_800_000_000_000;

/** Returns the samples by host and timestamp, or the error. With one sample per part, the fast path copies no series. */
function read(bytes: Buffer, samplesMax?: number) {
  const samples = new Map<string, string>();
  try {
    for (const { reports } of new WriteRequest(bytes, 1, new HostNames(), "sender").parts(samplesMax)) {
      for (const report of reports) {
        const [head, rest] = [report.subarray(0, report[1]! + 11), report.subarray(report[1]! + 11)];
        const key = Buffer.from(head).toString("hex");
        samples.set(key, (samples.get(key) ?? "") + Buffer.from(rest).toString("hex"));
      }
    }
  } catch (error) {
    if (error instanceof MalformedRequest) return error.message;
    throw error;
  }
  return samples;
}

const mostly = <T>(usual: T, ...others: T[]) =>
  fc.oneof(
    { arbitrary: fc.constant(usual), weight: 12 },
    { arbitrary: fc.constantFrom(...others), weight: 1 },
  );

const series = fc
  .record({
    name: fc.constantFrom("up", "node_cpu_seconds_total"),
    before: mostly<object>({}, { Zone: "a" }),
    cpu: mostly<string>("0", "", "x".repeat(40), "x".repeat(120), "x".repeat(121)),
    host: mostly<object>({}, { host_name: "web-1:9100" }, { host_name: "db" }, { host: "db" }),
    instance: mostly<object>({ instance: "web-1:9100" }, {}, { instance: "" }, { instance: "web-2:9100" }),
    after: mostly<object>(
      { mode: "idle" },
      {},
      { mode: "user" },
      { mode: "idle", host_id: "db" },
      { mode: "" },
    ),
    times: mostly<number[]>([atMs], [], [atMs + 1], [atMs, atMs + 1]),
    value: fc.constantFrom(0, -0, 1.5),
    histogram: mostly<boolean>(false, true),
  })
  .map(({ name, before, cpu, host, instance, after, times, value, histogram }) => ({
    labels: { ...before, __name__: name, cpu, ...host, ...instance, job: "node", ...after },
    samples: times.map((ms) => [ms, value] as const),
    histogram,
  }));

it("copies the series of a scrape to what reading each of them gives, whatever bytes are changed", () => {
  const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 2 });
  fc.assert(
    fc.property(fc.array(series, { minLength: 4, maxLength: 12 }), changes, (all, changed) => {
      const bytes = encodeWrite(all);
      for (const [at, byte] of changed) bytes[at % bytes.length] = byte;
      expect(read(bytes)).toEqual(read(bytes, 1));
    }),
    { seed: 23, numRuns: 2_000 },
  );
});

it("reads the labels of only a few series of a scrape one by one", () => {
  const write = vi.spyOn(SentSeries.prototype, "writeSample");
  onTestFinished(() => write.mockRestore());
  const labelsOf = (i: number) => ({ __name__: "up", cpu: String(i), instance: "web-1:9100" });
  read(encodeWrite(Array.from({ length: 1_000 }, (_, i) => ({ labels: labelsOf(i), samples: [[atMs, i]] }))));
  expect(write.mock.calls.length).toBeLessThan(20);
});
