import { decodeSamples, type Fragment } from "@mon/store";
import { noInstance } from "@mon/store/internal";
import { expect, it, vi } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { Intake } from "../src/intake.ts";
import type { Outcome } from "../src/outcome.ts";
import { stored } from "./support/gated-store.ts";

function setUp() {
  const clock = new VirtualClock();
  const known = new Set(["db-1", "web-2", "none-"]);
  const hostExists = vi.fn(async (hostId: string) => known.has(hostId));
  const mayReportFor = vi.fn((hostId: string) => hostId.startsWith("web-"));
  const written: string[] = [];
  const write = async (fragments: readonly Fragment[]) => {
    for (const { bytes } of fragments)
      written.push(...decodeSamples(bytes).map(({ labels }) => labels[0]!.value));
    return fragments.map(() => stored);
  };
  const intake = new Intake(
    { store: { writesColumns: false, write }, clock, hostExists },
    { dedupBytesMax: 0 },
  );
  const submit = (instances: readonly string[], hostId = "web-1"): Promise<Outcome> => {
    const samples = instances.map((instance) => ({ name: "up", value: 1, labels: { instance } }));
    return intake.native.submit([{ hostId, timestampMs: clock.now(), samples }], {
      mayReportFor: hostId === "web-1" ? mayReportFor : undefined,
    });
  };
  return { clock, known, hostExists, mayReportFor, written, submit };
}

it("rejects the samples whose instance names a known host outside of the sender's pattern", async () => {
  const { submit, written, mayReportFor } = setUp();
  const passing = [noInstance, "10.0.0.9:80", "3f2c-uuid", "web-1:9100", "web-2"];
  // The second report has a known layout, and the hosts are cached.
  for (let round = 0; round < 2; round++) {
    const { rejections, samplesStored } = await submit([
      "http://db-1/health",
      ...passing,
      "db-1",
      "db-1:9100",
    ]);
    expect(rejections.map(({ sampleIndex, reason }) => `${sampleIndex} ${reason}`)).toEqual(
      [0, 6, 7].map((index) => `${index} host_not_allowed`),
    );
    expect([samplesStored, written.splice(0)]).toEqual([5, passing]);
  }
  // Each refusal of the pattern is audited.
  expect(new Set(mayReportFor.mock.calls.flat())).toEqual(new Set(["web-1", "web-2", "db-1"]));
});

it("looks nothing up for a sender's own host, or for a sender without a pattern", async () => {
  const { submit, hostExists, written } = setUp();
  await submit(["web-1:9100"]);
  await submit(["db-1"], "gateway");
  expect([hostExists.mock.calls, written]).toEqual([[], ["web-1:9100", "db-1"]]);
});

it("protects a new host at once when it reports here, and within ten seconds when it reports elsewhere", async () => {
  const { submit, known, clock } = setUp();
  const storedCount = async (): Promise<number> => (await submit(["db-2", "db-3"])).samplesStored;
  expect(await storedCount()).toBe(2);
  known.add("db-2").add("db-3");
  await submit(["db-2"], "db-2");
  expect(await storedCount()).toBe(1);
  await clock.advance(10_000);
  expect(await storedCount()).toBe(0);
});

it("refuses a report for now when it cannot tell whether the host exists", async () => {
  const { submit, hostExists, written } = setUp();
  hostExists.mockRejectedValueOnce(new Error("the store is away"));
  const { refusals } = await submit(["db-1"]);
  expect(refusals).toEqual([
    { reportIndex: 0, message: "could not check the label instance: the store is away" },
  ]);
  expect(written).toEqual([]);
});
