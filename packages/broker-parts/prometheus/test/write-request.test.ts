import { BatchReader, defaultRules } from "@mon/intake";
import { decodeSamples } from "@mon/store";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { encodeWrite, encodeWrite2, type SentSeries } from "../../../../tools/harness/encode-write.ts";
import { WriteRequest } from "../src/write-request.ts";

const atMs = 1_800_000_000_000;
const up: SentSeries = {
  labels: { __name__: "up", instance: "web-1:9100", job: "node" },
  samples: [[atMs, 1]],
};

/** Returns the reports that an intake would store for a request. */
function reportsOf(request: WriteRequest) {
  const intake = new BatchReader({ ...defaultRules, nan: "keep" });
  return [...request.parts()]
    .flatMap(({ reports }) => intake.read(reports, atMs).fragments)
    .map(({ hostId, timestampMs, bytes }) => ({ hostId, timestampMs, samples: decodeSamples(bytes) }));
}

describe.each([
  [1, encodeWrite],
  [2, encodeWrite2],
] as const)("a request of version %i", (version, encode) => {
  const read = (series: readonly SentSeries[]) => new WriteRequest(encode(series), version, "sender");

  it("becomes a report for each host and instant, with all labels", () => {
    const load: SentSeries = {
      labels: { __name__: "node_load1", instance: "web-1:9100", job: "node" },
      samples: [
        [atMs, 0],
        [atMs + 15_000, 2.5],
      ],
    };
    const other = { ...up, labels: { ...up.labels, instance: "db-1:9100" } };
    const labels = [
      { name: "instance", value: "web-1:9100" },
      { name: "job", value: "node" },
    ];
    expect(reportsOf(read([up, load, other]))).toMatchObject([
      {
        hostId: "web-1",
        timestampMs: atMs,
        samples: [
          { name: "node_load1", value: 0, labels },
          { name: "up", value: 1, labels },
        ],
      },
      { hostId: "web-1", timestampMs: atMs + 15_000, samples: [{ value: 2.5 }] },
      { hostId: "db-1", samples: [{ name: "up" }] },
    ]);
  });

  it("treats an empty instance as no instance", () => {
    const labels = { __name__: "last_run", job: "backup" };
    const reports = reportsOf(read([{ ...up, labels: { ...labels, instance: "" } }]));
    expect(reports).toHaveLength(1);
    expect(reports).toEqual(reportsOf(read([{ ...up, labels }])));
  });

  it("marks series that have no instance, as recording rules make them", () => {
    const labels = { __name__: "job:up:sum", job: "node" };
    expect(reportsOf(read([{ ...up, labels }]))).toMatchObject([
      {
        hostId: "node",
        samples: [{ labels: [{ name: "instance", value: "(none)" }, { name: "job" }] }],
      },
    ]);
    expect(reportsOf(read([{ ...up, labels: { __name__: "up" } }]))).toMatchObject([{ hostId: "sender" }]);
    const ofTelegraf = { __name__: "cpu_usage_idle", cpu: "cpu0", host: "web-2" };
    expect(reportsOf(read([{ ...up, labels: ofTelegraf }]))).toMatchObject([{ hostId: "web-2" }]);
  });

  it("keeps the bits of a stale marker", () => {
    const bits = Buffer.from("020000000000f07f", "hex");
    const request = encode([{ ...up, samples: [[atMs, 123.456]] }]);
    const double = Buffer.alloc(8);
    double.writeDoubleLE(123.456);
    bits.copy(request, request.indexOf(double));
    const [report] = reportsOf(new WriteRequest(request, version, ""));
    expect(report!.samples).toMatchObject([{ name: "up", nan: { high: 0x7ff0_0000, low: 2 } }]);
  });

  it("comes in parts when it is large", () => {
    const request = read([up, { ...up, samples: Array.from({ length: 12_000 }, (_, i) => [atMs + i, i]) }]);
    expect([...request.parts()].map(({ samples }) => samples)).toEqual([5_000, 5_000, 2_001]);
  });

  it("keeps the series of a host in one part, and a part within the limit of samples", () => {
    const series = ["a", "b", "c", "d"].flatMap((instance) =>
      Array.from({ length: 30 }, (_, i) => ({ ...up, labels: { __name__: `m${i}`, instance } })),
    );
    const countsOf = (samplesMax: number) =>
      [...read(series).parts(samplesMax)].map((part) => part.sampleCounts);
    expect(countsOf(100)).toEqual([
      [30, 30],
      [30, 30],
    ]);
    expect(countsOf(20).flat()).toEqual([20, 10, 20, 10, 20, 10, 20, 10]);
  });

  it("has the texts and values of any series, in any order of hosts", () => {
    const one = fc.record({
      instance: fc.constantFrom("a:1", "b:1", "long-name:1"),
      path: fc.string({ unit: "grapheme-ascii", minLength: 1, maxLength: 400, size: "max" }),
      value: fc.double({ noNaN: true, noDefaultInfinity: true }),
    });
    fc.assert(
      fc.property(fc.array(one), (all) => {
        const series = all.map(({ value, ...labels }, i) => ({
          labels: { __name__: `m${i}`, ...labels },
          samples: [[atMs, value] as const],
        }));
        const found = reportsOf(read(series)).flatMap(({ hostId, samples }) =>
          samples.map(({ name, labels, value }) => [name, [hostId, labels[1]?.value, value]]),
        );
        const sent = all.map(({ instance, path, value }, i) => [
          `m${i}`,
          [instance.slice(0, -2), path, value],
        ]);
        expect(Object.fromEntries(found)).toEqual(Object.fromEntries(sent));
      }),
    );
  });

  it("ends a part before a series that does not fit, so that its reports have the same series", () => {
    const samples = [1, 2, 3].map((i) => [atMs + i, i] as const);
    const series = [..."abcde"].map((name) => ({ labels: { ...up.labels, __name__: name }, samples }));
    expect([...read(series).parts(10)].map((part) => part.sampleCounts)).toEqual([
      [3, 3, 3],
      [2, 2, 2],
    ]);
  });

  it("has every sample of series with several, however the parts are cut", () => {
    // The timestamps have five, six and seven bytes as varints.
    const timestamp = fc.constantFrom(2 ** 35 - 1, 2 ** 35, atMs, atMs + 1, 2 ** 42 - 1, 2 ** 42);
    const value = fc.oneof(fc.constant(0), fc.double({ noNaN: true }));
    const one = fc.record({
      instance: fc.constantFrom("a", "b"),
      path: fc.integer({ min: 90, max: 120 }).map((length) => "p".repeat(length)),
      samples: fc.uniqueArray(fc.tuple(timestamp, value), { maxLength: 6, selector: ([ms]) => ms }),
    });
    const reportsWith = (series: readonly SentSeries[], samplesMax: number): string[] =>
      [...read(series).parts(samplesMax)].flatMap(({ reports }) =>
        reports.flatMap((report) => {
          // A report begins with a host id of one letter and a timestamp of eight bytes.
          const head = Buffer.from(report.subarray(0, 12));
          const [hostId, timestampMs] = [head.toString("latin1", 2, 3), Number(head.readBigInt64LE(4))];
          return decodeSamples(report.subarray(12)).map(({ name, labels, value }) =>
            JSON.stringify([hostId, timestampMs, name, labels[1]?.value, String(value)]),
          );
        }),
      );
    fc.assert(
      fc.property(fc.array(one, { maxLength: 10 }), fc.integer({ min: 1, max: 40 }), (all, samplesMax) => {
        const series = all.map(({ samples, ...labels }, i) => ({
          labels: { __name__: `m${i}`, ...labels },
          samples,
        }));
        const sent = all.flatMap(({ instance, path, samples }, i) =>
          samples.map(([ms, value]) => JSON.stringify([instance, ms, `m${i}`, path, String(value)])),
        );
        expect(reportsWith(series, samplesMax).sort()).toEqual(sent.sort());
      }),
      { seed: 20261226 },
    );
  });

  it("says where it is broken", () => {
    const whole = encode([up]);
    const cut = new WriteRequest(whole.subarray(0, whole.length - 3), version, "");
    expect(() => [...cut.parts()]).toThrow(/^byte \d+: a field is longer than its message$/);
  });
});
