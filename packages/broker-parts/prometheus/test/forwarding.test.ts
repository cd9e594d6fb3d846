import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { fitsPattern } from "@mon/cluster";
import { Intake } from "@mon/intake";
import { ForwardSeriesResponseSchema, SeriesSenderSchema } from "@mon/proto/internal";
import { decodeSamples, type Fragment, type WriteFate } from "@mon/store";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { encodeWrite, encodeWrite2, type SentSeries } from "../../../../tools/harness/encode-write.ts";
import { histogramOf } from "../../../../tools/harness/histograms.ts";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { createSeriesReceiver } from "../src/forwarding/series-receiver.ts";
import { splitRequest } from "../src/forwarding/split-request.ts";
import { type Forwarding, storeOnOwners } from "../src/forwarding/store-on-owners.ts";
import { RequestStorer } from "../src/request-storer.ts";
import { WriteResult } from "../src/write-result.ts";

const seed = Number(process.env.SEED ?? 20270108);
const nowMs = 1_800_000_000_000;
const clock = { now: () => nowMs, setTimeout: () => ({ cancel() {} }) };
const encoders = { 1: encodeWrite, 2: encodeWrite2 } as const;
const ids = ["", "b", "c"];
const ownerOf = (hostId: string): string => ids[hostId.charCodeAt(hostId.length - 1) % ids.length]!;

/** What happens to a forwarded part. */
type Fault = "none" | "lost request" | "lost reply" | "unfit" | "overload" | "full disk";

class Broker {
  readonly samples = new Set<string>();
  fault: Fault = "none";
  readonly intake = new Intake({
    clock,
    store: { writesColumns: false, write: async (fragments) => fragments.map((each) => this.#write(each)) },
  }).forProtocol({ rules: { nan: "keep" } });
  readonly receive = createSeriesReceiver({ intake: this.intake, isFit: () => this.fault !== "unfit" });

  #write({ hostId, timestampMs, bytes }: Fragment): WriteFate {
    if (this.fault === "full disk") return { status: "retry", reason: "the disk is full", retryDelayMs: 1 };
    for (const { name, labels, value } of decodeSamples(bytes))
      this.samples.add(JSON.stringify([hostId, timestampMs, name, labels, value]));
    return { status: "stored", durability: "fsync", copies: 1 };
  }
}

function senderOf(version: 1 | 2, hostPattern = "*") {
  const audited = new Set<string>();
  const mayReportFor = (hostId: string) => fitsPattern(hostPattern, hostId) || !audited.add(hostId);
  const link = { name: "Prometheus at 127.0.0.1", connection: {} };
  const common = { version, address: "127.0.0.1", link, fallbackHost: "sender", isReplica: false };
  return { ...common, hostPattern, mayReportFor: hostPattern === "*" ? undefined : mayReportFor, audited };
}

async function writeAlone(bytes: Buffer, sender: ReturnType<typeof senderOf>) {
  const [broker, result] = [new Broker(), new WriteResult()];
  await new RequestStorer(broker).store(bytes, sender, result);
  return { result, samples: broker.samples };
}

async function writeToCluster(
  bytes: Buffer,
  sender: ReturnType<typeof senderOf>,
  faults: readonly Fault[] = [],
) {
  const brokers = new Map(ids.map((id) => [id, new Broker()]));
  for (const [i, fault] of faults.entries()) brokers.get(ids[i + 1]!)!.fault = fault;
  const forwarding: Forwarding = {
    route: () => ownerOf,
    withHosts: (link) => link,
    async forward(nodeId, part) {
      const { fault, receive } = brokers.get(nodeId)!;
      if (fault === "lost request") return undefined;
      if (fault === "overload") return { overload: "no room" };
      const sent = await receive([Buffer.concat(part.pieces)], [create(SeriesSenderSchema, part.sender)], 1);
      const schema = ForwardSeriesResponseSchema;
      const { samplesStored, exceptions } = fromBinary(schema, toBinary(schema, create(schema, sent)));
      return fault === "lost reply"
        ? undefined
        : { samplesStored: samplesStored[0]!, exception: exceptions[0] };
    },
  };
  const result = new WriteResult();
  await storeOnOwners(forwarding, new RequestStorer(brokers.get("")!), bytes, sender, result);
  return { result, brokers, samples: new Set([...brokers.values()].flatMap(({ samples }) => [...samples])) };
}

function fleet(hosts: number, seriesPerHost: number): SentSeries[] {
  return Array.from({ length: hosts * seriesPerHost }, (_, i) => ({
    labels: {
      __name__: `metric_${i % seriesPerHost}`,
      instance: `web-${Math.floor(i / seriesPerHost)}:9100`,
      job: "node",
    },
    samples: [[nowMs, i]],
  }));
}

const countsOf = ({ samples, histograms, staleHistograms }: WriteResult) => [
  [samples.written, samples.rejected],
  [histograms.written, histograms.rejected, staleHistograms],
];

describe.each([1, 2] as const)("a remote write of version %i in a cluster", (version) => {
  const encode = encoders[version];

  it("is read only by the owners of its hosts", async () => {
    const { result, brokers } = await writeToCluster(encode(fleet(9, 40)), senderOf(version));
    expect(result.samples.written).toBe(360);
    for (const [id, { samples }] of brokers)
      expect([...samples].map((sample) => ownerOf(JSON.parse(sample)[0]))).toEqual(Array(120).fill(id));
  });

  it("stores and rejects what one broker would, or is refused, whatever happens to its parts (P1)", async () => {
    const run = fc.record({
      label: fc.constantFrom("instance", "instance", "host_name", "host", "job", "other"),
      host: fc.constantFrom("web-0", "web-1", "web-2", "web-3", "db-4", "db-5"),
      count: fc.integer({ min: 1, max: 30 }),
      ageMs: fc.constantFrom(0, 0, 15_000, -86_400_000),
      isHistogram: fc.constantFrom(false, false, false, true),
    });
    const fault = fc.constantFrom<Fault>(
      "none",
      "none",
      "lost request",
      "lost reply",
      "unfit",
      "overload",
      "full disk",
    );
    const property = fc.asyncProperty(
      fc.array(run, { maxLength: 12 }),
      fc.tuple(fault, fault),
      fc.constantFrom("*", "web-*"),
      async (runs, faults, pattern) => {
        const series = runs.flatMap(({ label, host, count, ageMs, isHistogram }, index) =>
          Array.from({ length: count }, (_, i): SentSeries => {
            const labels = { __name__: `run_${index}_${i}`, [label]: host };
            const timestampMs = nowMs - ageMs;
            if (!isHistogram) return { labels, samples: [[timestampMs, i]] };
            return {
              labels,
              samples: [],
              histograms: [{ timestampMs, histogram: histogramOf({ 1: i + 1 }) }],
            };
          }),
        );
        const bytes = encode([...series, ...fleet(3, 50)]);
        const [single, routed] = [senderOf(version, pattern), senderOf(version, pattern)];
        const wanted = await writeAlone(bytes, single);
        const found = await writeToCluster(bytes, routed, faults);
        const mustRetry = faults.includes("overload") || faults.includes("full disk");
        expect(found.result.refusal !== undefined).toBe(mustRetry);
        expect([...found.samples].filter((sample) => !wanted.samples.has(sample))).toEqual([]);
        if (mustRetry) return;
        expect(found.samples.size).toBe(wanted.samples.size);
        expect(countsOf(found.result)).toEqual(countsOf(wanted.result));
        expect(found.result.problem === "").toBe(wanted.result.problem === "");
        expect(routed.audited).toEqual(single.audited);
      },
    );
    await fc.assert(property, { seed, numRuns: seededCount(40, 2_000) });
  });

  it("names the offset of a malformed sample in the sender's own bytes", async () => {
    const bytes = encode(fleet(5, 60));
    // The tag of the last timestamp gets a wire type that does not exist.
    bytes[bytes.length - 7] = 0x17;
    const wanted: Error = await writeAlone(bytes, senderOf(version)).then(
      () => expect.unreachable(),
      (error) => error,
    );
    expect(wanted.message).toBe(`byte ${bytes.length - 6}: wire type 7 is not known`);
    await expect(writeToCluster(bytes, senderOf(version))).rejects.toThrow(wanted);
  });

  it("is not forwarded if it is small", async () => {
    const { brokers } = await writeToCluster(encode(fleet(3, 3)), senderOf(version));
    expect([...brokers.values()].map(({ samples }) => samples.size)).toEqual([9, 0, 0]);
  });
});

it("divides the series of one huge target into parts of limited size", () => {
  const bytes = encodeWrite(fleet(1, 20_000));
  const parts = splitRequest(bytes, 1, "sender", () => "b").shares.get("b")!;
  expect(parts.length).toBeGreaterThan(2);
  expect(Math.max(...parts.map((part) => part.bytes))).toBeLessThanOrEqual(245_760);
  expect(Buffer.concat(parts.flatMap(({ pieces }) => pieces)).equals(bytes)).toBe(true);
});
