import { fragmentFromSamples } from "@mon/store";
import { encodeSlots, fieldEnd, noInstance, SeriesDictionary } from "@mon/store/internal";
import fc from "fast-check";
import { expect, it, onTestFinished, vi } from "vitest";
import {
  encodeWrite,
  encodeWrite2,
  type SentSeries as Sent,
} from "../../../../tools/harness/encode-write.ts";
import { SentHistograms } from "../src/histograms/sent-histograms.ts";
import { MalformedRequest } from "../src/proto-reader.ts";
import { SentSeries } from "../src/sent-series.ts";
import { WriteRequest } from "../src/write-request.ts";

const atMs = 1_800_000_000_000;

/** Returns each sample with its host and timestamp, or the error. */
function read(
  bytes: Buffer,
  dictionary?: (hostId: string) => SeriesDictionary | undefined,
  { version = 1 as 1 | 2, samplesMax = 5_000, sender = "sender" } = {},
) {
  const samples: string[] = [];
  const add = (hostId: string, timestampMs: number, fields: Uint8Array) => {
    for (let at = 0; at < fields.length; at = fieldEnd(fields, at))
      samples.push(
        `${hostId} ${timestampMs} ${Buffer.from(fields.subarray(at, fieldEnd(fields, at))).toString("hex")}`,
      );
  };
  let withSlots = 0;
  try {
    const request = new WriteRequest(bytes, version, sender);
    for (const part of request.parts(samplesMax, undefined, new SentHistograms(), dictionary)) {
      if ("samples" in part) expect(part.samples).toBeLessThanOrEqual(samplesMax);
      for (const report of "reports" in part ? part.reports : []) {
        const head = Buffer.from(report);
        const end = 2 + head[1]!;
        add(head.toString("latin1", 2, end), Number(head.readBigUInt64LE(end + 1)), report.subarray(end + 9));
      }
      for (const { hostId, timestampMs, slots } of "slotReports" in part ? part.slotReports : []) {
        add(hostId, timestampMs, encodeSlots(slots));
        withSlots += slots.count;
      }
    }
  } catch (error) {
    if (error instanceof MalformedRequest) return { samples: [error.message], withSlots };
    throw error;
  }
  return { samples: samples.sort(), withSlots };
}

/** Gives each host a dictionary of all series, so that a series would also be found under a wrong host. */
function dictionariesOf(all: readonly Sent[]) {
  const known = new Map<string, SeriesDictionary>();
  return (hostId: string) => known.get(hostId) ?? known.set(hostId, dictionaryOf(hostId, all)).get(hostId);
}

function dictionaryOf(hostId: string, all: readonly Sent[]) {
  const dictionary = new SeriesDictionary(hostId);
  for (const sample of read(encodeWrite(all)).samples) {
    const bytes = Buffer.from(sample.split(" ")[2]!, "hex");
    const found = dictionary.find(bytes);
    if (!found.isKnown) dictionary.add(bytes, found, () => ({ number: 0, flags: 0 }));
  }
  return dictionary;
}

const mostly = <T>(usual: T, ...others: T[]) =>
  fc.oneof(
    { arbitrary: fc.constant(usual), weight: 12 },
    { arbitrary: fc.constantFrom(...others), weight: 1 },
  );

const series = fc
  .record({
    name: fc.constantFrom("up", "node_cpu_seconds_total", "n".repeat(115), "n".repeat(116)),
    before: mostly<object>({}, { Zone: "a" }),
    cpu: fc.constantFrom("0", "1", "", "x".repeat(40), "x".repeat(120), "x".repeat(121), "x".repeat(400)),
    host: mostly<object>({}, { host_name: "web-1:9100" }, { host_name: "db" }, { host: "db" }),
    instance: mostly<object>(
      { instance: "web-1:9100" },
      {},
      { instance: "" },
      { instance: ":" },
      { instance: "web-2:9100" },
    ),
    after: mostly<object>(
      { mode: "idle" },
      {},
      { mode: "user" },
      { mode: "idle", host_id: "db" },
      { mode: "" },
    ),
    times: mostly<number[]>([atMs], [], [atMs + 1], [atMs, atMs + 1], [-1], [5]),
    value: fc.constantFrom(0, -0, 1.5),
  })
  .map(({ name, before, cpu, host, instance, after, times, value }) => ({
    labels: { ...before, __name__: name, cpu, ...host, ...instance, job: "node", ...after },
    samples: times.map((ms) => [ms, value] as const),
  }));

it("gives the same samples with slots as without, whatever is known, expected or changed", () => {
  const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 2 });
  const requests = fc.array(series, { minLength: 4, maxLength: 12 });
  let withSlots = 0;
  fc.assert(
    fc.property(
      requests,
      changes,
      fc.nat(2),
      fc.constantFrom(3, 5_000),
      (all, changed, unknown, samplesMax) => {
        const dictionary = dictionariesOf(all.slice(unknown));
        const bytes = encodeWrite(all);
        // An earlier request, of a sender that has the name of a host, sets the expected order.
        read(bytes, dictionary, { sender: "web-1" });
        expect(read(encodeWrite2(all), dictionary, { version: 2 }).samples).toEqual(read(bytes).samples);
        for (const [at, byte] of changed) bytes[at % bytes.length] = byte;
        const found = read(bytes, dictionary, { samplesMax });
        expect(found.samples).toEqual(read(bytes).samples);
        withSlots += found.withSlots;
      },
    ),
    { seed: 23, numRuns: 1_500 },
  );
  expect(withSlots).toBeGreaterThan(5_000);
});

it("parses only the first series of a known scrape, also with long labels and a timestamp for each container", () => {
  const all = Array.from({ length: 1_000 }, (_, i) => ({
    labels: { __name__: "cpu", id: `${i}`.padEnd(200, "x"), instance: "web-1:9100" },
    samples: [[atMs + (i % 7), i % 2] as const],
  }));
  const dictionary = dictionariesOf(all);
  read(encodeWrite(all), dictionary);
  const write = vi.spyOn(SentSeries.prototype, "writeSample");
  onTestFinished(() => write.mockRestore());
  expect(read(encodeWrite(all), dictionary).withSlots).toBe(1_000);
  expect(write).toHaveBeenCalledTimes(1);
});

it("expects the next host of a shard, and parses again when the order of hosts or a dictionary has changed", () => {
  const scrapeOf = (host: string) =>
    ["a", "b", "c"].map((name) => ({
      labels: { __name__: name, instance: `${host}:9100` },
      samples: [[atMs, 1] as const],
    }));
  const hosts = ["web-1", "web-2", "web-3", "web-4"];
  const dictionaries = new Map(hosts.map((host) => [host, dictionaryOf(host, scrapeOf(host))]));
  const write = vi.spyOn(SentSeries.prototype, "writeSample");
  onTestFinished(() => write.mockRestore());
  const parsedIn = (order: string[]) => {
    const bytes = encodeWrite(order.flatMap(scrapeOf));
    const { samples } = read(bytes);
    write.mockClear();
    expect(read(bytes, (hostId) => dictionaries.get(hostId))).toEqual({ samples, withSlots: 12 });
    return write.mock.calls.length;
  };
  expect([parsedIn(hosts), parsedIn(hosts)]).toEqual([12, 1]);
  const reversed = hosts.toReversed();
  expect([parsedIn(reversed), parsedIn(reversed)]).toEqual([4, 1]);
  dictionaries.set("web-2", dictionaryOf("web-2", scrapeOf("web-2")));
  expect([parsedIn(reversed), parsedIn(reversed)]).toEqual([5, 1]);
});

it("finds series without an instance, which is stored among their other labels", () => {
  const all = [{ labels: { __name__: "job:up", env: "a", job: "node" }, samples: [[atMs, 1] as const] }];
  const dictionary = new SeriesDictionary("node");
  const labels = { env: "a", instance: noInstance, job: "node" };
  const { bytes } = fragmentFromSamples("node", atMs, [{ name: "job:up", labels, value: 1 }]);
  dictionary.add(bytes, dictionary.find(bytes), () => ({ number: 0, flags: 0 }));
  expect(read(encodeWrite(all), () => dictionary).withSlots).toBe(1);
});
