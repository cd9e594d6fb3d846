import { decodeSamples, type Fragment, Kind } from "@mon/store";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import type { Fault } from "../src/fault.ts";
import { Intake } from "../src/intake.ts";
import type { PlainReport } from "../src/plain-report.ts";
import type { IntakeRules } from "../src/rules.ts";
import { stored } from "./support/gated-store.ts";
import { arbitraryPlainReport, encodePlain } from "./support/reports.ts";

const nowMs = new VirtualClock().now();

/** Creates an intake that records its writes by lane. The store's lane has the empty name. */
function setUp(rules: Partial<IntakeRules> = {}) {
  const written: [lane: string, fragment: Fragment][] = [];
  const write = async (lane: string, fragments: readonly Fragment[]) => {
    for (const fragment of fragments) written.push([lane, fragment]);
    return fragments.map(() => stored);
  };
  const routes = { write, laneOf: ({ hostId }: Fragment) => (hostId === "h" ? "other" : "") };
  const store = { writesColumns: false, write: (fragments: readonly Fragment[]) => write("", fragments) };
  const intake = new Intake(
    { store, routes, clock: new VirtualClock(nowMs) },
    { rules, dedupBytesMax: 16_384 },
  );
  return { intake, written };
}

describe("a report of plain values", () => {
  it("has the fragment, the outcome and the counts of the same report encoded, byte for byte", async () => {
    const rules = fc.constantFrom<Partial<IntakeRules>>(
      {},
      { names: "reject", nan: "keep", infinite: "keep", labelsMax: 2 },
      { ranges: [{ metric: "c*", min: -1, max: 1, action: "mark" }], samplesMax: 12 },
    );
    const batches = fc.array(fc.array(arbitraryPlainReport(nowMs), { maxLength: 4 }), { maxLength: 4 });
    await fc.assert(
      fc.asyncProperty(rules, batches, async (under, all) => {
        const plain = setUp(under);
        const encoded = setUp(under);
        const mayReportFor = (hostId: string): boolean => hostId !== "db.2";
        // The second time their series lists are known.
        for (const reports of [...all, ...all.map(aMillisecondOn)]) {
          const outcome = await plain.intake.native.submit(reports, { mayReportFor });
          expect(outcome).toEqual(
            await encoded.intake.native.submit(reports.map(encodePlain), { mayReportFor }),
          );
        }
        expect(plain.written.map(comparable)).toEqual(encoded.written.map(comparable));
        expect(plain.intake.counters).toEqual(encoded.intake.counters);
      }),
      { numRuns: 300, ...(process.env.SEED !== undefined && { seed: Number(process.env.SEED) }) },
    );
  });

  function aMillisecondOn(reports: readonly PlainReport[]): PlainReport[] {
    return reports.map((report) => ({
      ...report,
      timestampMs: typeof report.timestampMs === "number" ? report.timestampMs + 1 : report.timestampMs,
    }));
  }

  function comparable([lane, { hostId, timestampMs, idHigh, idLow, bytes }]: [string, Fragment]) {
    return { lane, hostId, timestampMs, idHigh, idLow, bytes: Buffer.from(bytes).toString("latin1") };
  }

  it("may have its labels as an object and its kind as a word, as the client has them", async () => {
    const { intake, written } = setUp();
    const samples = [
      { name: "a", value: 1, labels: { z: "1", b: "2" }, kind: "counter" },
      { name: "b", value: 1, kind: "meter" as never },
    ] as const;
    const { rejections } = await intake.native.submit([{ hostId: "web", timestampMs: nowMs, samples }]);
    expect(rejections).toMatchObject([{ name: "b", field: expect.stringContaining("kind") }]);
    const labels = [
      { name: "b", value: "2" },
      { name: "z", value: "1" },
    ];
    expect(decodeSamples(written[0]![1].bytes)).toMatchObject([{ name: "a", labels, kind: Kind.counter }]);
  });

  it("is a repeat of the same report encoded", async () => {
    const { intake, written } = setUp();
    const report = { hostId: "web-1", timestampMs: nowMs, samples: [{ name: "up", value: 1 }] };
    await intake.native.submit([report, encodePlain(report)]);
    await intake.native.submit([report]);
    expect([written.length, intake.counters.reportsRepeated]).toEqual([1, 2]);
  });

  it("may come with the faults of values that could not be converted, and the rest is stored", async () => {
    const { intake, written } = setUp();
    const noNumber: Fault = {
      sampleIndex: 1,
      name: "b",
      reason: "value_nan",
      field: "samples[1].value",
      message: "expected a number, got null",
    };
    const noTime: Fault = {
      name: "",
      reason: "field_invalid",
      field: "time",
      message: "expected a time, got soon",
    };
    const report = {
      hostId: "web-1",
      timestampMs: nowMs,
      samples: ["a", "b", "c"].map((name) => ({ name, value: 1 })),
    };
    const { rejections } = await intake.native.submit([
      { ...report, faults: new Map([[1, noNumber]]) },
      { ...report, faults: new Map([[-1, noTime]]) },
    ]);
    expect(rejections).toEqual([
      { ...noNumber, reportIndex: 0, hostId: "web-1", field: "reports[0].samples[1].value" },
      { ...noTime, reportIndex: 1, hostId: "web-1", field: "reports[1].time" },
    ]);
    expect(written.map(([, { bytes }]) => decodeSamples(bytes).map(({ name }) => name))).toEqual([
      ["a", "c"],
    ]);
  });

  it("keeps Prometheus's stale marker, which is a NaN with bits of its own", async () => {
    const { intake, written } = setUp();
    const nan = { high: 0x7ff00000, low: 2 };
    const samples = [{ name: "up", kind: Kind.gauge, value: Number.NaN, nan }];
    const { samplesStored } = await intake.native.submit([{ hostId: "web-1", timestampMs: nowMs, samples }]);
    expect(samplesStored).toBe(1);
    expect(decodeSamples(written[0]![1].bytes)).toMatchObject([{ name: "up", kind: Kind.gauge, nan }]);
  });

  it.each([-1, 0.5, Number.NaN, 2 ** 53, -1n, 2n ** 64n])(
    "is rejected for a time that is none: %s",
    async (timestampMs) => {
      const { intake } = setUp();
      const report: PlainReport = { hostId: "web-1", timestampMs, samples: [{ name: "up", value: 1 }] };
      const { rejections } = await intake.native.submit([report]);
      expect(rejections).toMatchObject([
        { hostId: "web-1", reason: "field_invalid", field: "reports[0].timestamp_ms" },
      ]);
      expect(rejections[0]!.message).toContain(`got ${timestampMs}`);
    },
  );
});
