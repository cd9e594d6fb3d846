import { pairsAmong, type ReplicaWrite, Sightings } from "@mon/cluster";
import { describe, expect, it } from "vitest";
import { encodeWrite, encodeWrite2, type SentSeries } from "../../../../tools/harness/encode-write.ts";
import { histogramOf } from "../../../../tools/harness/histograms.ts";
import { PairSampler } from "../src/ha/pair-sampler.ts";
import { type HaPairs, ReplicaFilter } from "../src/ha/replica-filter.ts";
import { SentHistograms } from "../src/histograms/sent-histograms.ts";
import { WriteRequest } from "../src/write-request.ts";

const nowMs = 1_800_000_000_000;

function floats(labels: SentSeries["labels"], seconds = [0]): SentSeries {
  return {
    labels: { __name__: "up", instance: "db:80", ...labels },
    samples: seconds.map((second) => [nowMs + 1_000 * second, second]),
  };
}

function histograms(labels: SentSeries["labels"], seconds: number[]): SentSeries {
  const series = floats({ __name__: "latency", ...labels }, seconds);
  return {
    ...series,
    samples: [],
    histograms: series.samples.map(([timestampMs, sum]) => ({
      timestampMs,
      histogram: histogramOf({ 1: 2 }, { sum }),
    })),
  };
}

describe.each([1, 2] as const)("remote write %i", (version) => {
  const encode = version === 1 ? encodeWrite : encodeWrite2;
  const parse = (bytes: Buffer) => {
    const request = new WriteRequest(bytes, version, "sender");
    return [...request.parts(undefined, undefined, new SentHistograms()), request.metadata];
  };

  /** Replica b is elected from second 10 to 19, and a for all other times. By default, both send every series. */
  async function filter(
    request: Buffer,
    groupLabels = ["cluster", "prometheus"],
    replicaLabel: string | null = "__replica__",
    overrides: Partial<HaPairs> = {},
  ) {
    const writes: ReplicaWrite[] = [];
    const keys: number[] = [];
    const pairs: HaPairs = {
      settings: { replicaLabel: replicaLabel ?? undefined, groupLabels },
      labelsSinceMs: async () => 0,
      admit(write) {
        writes.push(write);
        const keeps = (atMs: number) =>
          write.replica === (Math.floor((atMs - nowMs) / 10_000) === 1 ? "b" : "a");
        return { keeps, stored() {} };
      },
      findDuplicates: async (_, candidates) => candidates,
      stored: ({ series }) => void keys.push(series),
      hasStored: () => false,
      discarded() {},
      sighted() {},
      ...overrides,
    };
    const replicas = new ReplicaFilter(pairs, request, version);
    const parts = parse(await replicas.apply());
    replicas.complete(true);
    return { parts, writes, keys, discarded: replicas.discarded };
  }
  const noDuplicates = { findDuplicates: async () => [] };

  // The numbers of labels cross the sizes at which a length needs another byte.
  it.each([0, 2, 3, 4, 58, 59, 60, 61, 70])(
    "keeps the elected samples without the label, with %i more labels (P16)",
    async (count) => {
      const eu = {
        cluster: "eu",
        ...Object.fromEntries(Array.from({ length: count }, (_, i) => [`l${i}`, "v"])),
      };
      const metadata = { type: 2, help: "Whether it is up.", unit: "" };
      const untouched = [floats({ cluster: "eu", job: "single" }), floats({ __replica__: "b" })];
      const { parts, discarded } = await filter(
        encode([
          floats({ ...eu, __replica__: "b" }, [1]),
          { ...floats({ __replica__: "a", ...eu }, [0, 10, 15, 20]), metadata },
          ...untouched,
          floats({ ...eu, __replica__: "b" }, [6, 11, 21]),
          histograms({ ...eu, __replica__: "a" }, [5, 15, 25]),
          histograms({ ...eu, __replica__: "b" }, [6]),
        ]),
      );
      expect(parts).toEqual(
        parse(
          encode([
            { ...floats(eu, [0, 20]), metadata },
            ...untouched,
            floats(eu, [11]),
            histograms(eu, [5, 25]),
          ]),
        ),
      );
      expect(discarded).toEqual({ samples: 5, histograms: 2 });
    },
  );

  it("forms groups from the group labels that a series has", async () => {
    const series = [{ cluster: "eu" }, { cluster: "us" }, { prometheus: "k8s", cluster: "eu" }, {}].map(
      (labels) => floats({ ...labels, __replica__: "a" }),
    );
    const groups = async (labels?: string[]) =>
      (await filter(encode(series), labels)).writes.map(({ group }) => group);
    expect(await groups()).toEqual(['{cluster="eu"}', '{cluster="us"}', '{cluster="eu",prometheus="k8s"}']);
    expect(await groups([])).toEqual(["{}"]);
  });

  it.each([floats, histograms])("does not count a stale marker as a sign of life", async (create) => {
    const request = encode([create({ cluster: "eu", __replica__: "a" }, [1, 3, 7])]);
    request.writeBigUInt64LE(0x7ff0_0000_0000_0002n, request.indexOf(Buffer.from(Float64Array.of(7).buffer)));
    expect(await filter(request)).toMatchObject({
      writes: [{ oldestMs: nowMs + 1_000, newestMs: nowMs + 3_000 }],
      discarded: { samples: 0, histograms: 0 },
    });
  });

  it("keeps an exporter's own label of the same name, and does not elect its value", async () => {
    const exported = ["lag", "bytes"].map((__name__) => floats({ __name__, replica: "db-2" }));
    const sentBy = (replica: string) => filter(encode([...exported, floats({ replica })]), [], "replica");
    expect((await sentBy("a")).parts).toEqual(parse(encode([...exported, floats({})])));
    expect(await sentBy("b")).toMatchObject({ writes: [{ replica: "b" }], discarded: { samples: 3 } });
  });

  it("keeps a series that no other replica stores, under the same hash as another replica's", async () => {
    const sent = [
      floats({ __replica__: "a", region: "eu" }),
      floats({ region: "eu", prometheus_replica: "k8s-1" }),
      floats({ __replica__: "b", nation: "eu" }),
    ];
    const { parts, keys } = await filter(encode(sent), ["cluster"], null, noDuplicates);
    expect(parts).toEqual(
      parse(encode([{ region: "eu" }, { region: "eu" }, { nation: "eu" }].map((one) => floats(one)))),
    );
    expect(keys.map((key) => keys.indexOf(key))).toEqual([0, 0, 2]);
  });

  it("keeps the Operator's shard as a label, and elects for each shard", async () => {
    const names = ["prometheus-k8s-0", "prometheus-k8s-shard-1-0", "prometheus-k8s-shard-12-1"];
    const sent = names.map((name) => floats({ pod: names[1]!, prometheus: "k8s", prometheus_replica: name }));
    const { parts, writes, keys } = await filter(encode(sent), undefined, null, noDuplicates);
    const shards = [{}, { prometheus_shard: "1" }, { prometheus_shard: "12" }];
    expect(parts).toEqual(
      parse(encode(shards.map((shard) => floats({ pod: names[1]!, prometheus: "k8s", ...shard })))),
    );
    expect([new Set(writes.map(({ group }) => group)).size, new Set(keys).size]).toEqual([3, 3]);
  });

  it("keeps the label on samples from before the change of labels, and ends that series", async () => {
    const labels = { cluster: "eu", __replica__: "b" };
    const change = { labelsSinceMs: async () => nowMs + 5_000 };
    const { parts } = await filter(encode([floats(labels, [1, 7, 11])]), undefined, null, change);
    const wanted = encode([floats({ cluster: "eu" }, [11]), floats(labels, [1, 7])]);
    wanted.writeBigUInt64LE(0x7ff0_0000_0000_0002n, wanted.indexOf(Buffer.from(Float64Array.of(7).buffer)));
    expect(parts).toEqual(parse(wanted));
  });

  const lag = { __name__: "lag_seconds" };
  const [a, b] = [{ replica: "a" }, { replica: "b" }];
  it.each<[string, string[], SentSeries[][]]>([
    ["two servers", ["replica"], [[floats(a)], [floats(b, [7])], [floats(a, [15])]]],
    [
      "two servers that drop up",
      ["__replica__"],
      ["a", "b"].map((__replica__) => [floats({ ...lag, __replica__ })]),
    ],
    ["a database exporter", [], [[floats({ ...lag, ...a })], [floats({ ...lag, ...b })], [floats({})]]],
    ["labelled targets", [], [[floats(a)], [floats({ ...b, instance: "db-2:80" })]]],
    ["labelled targets with one instance", [], [[floats(a), floats(b)]]],
    ["a renamed server", [], [[floats(a, [0, 15])], [floats(b, [30, 45])]]],
    ["unrelated servers", [], [[floats({ ...a, region: "eu" })], [floats({ ...b, region: "us" })]]],
  ])("finds in the writes of %s the replica labels %j", (_, labels, requests) => {
    let atMs = 0;
    const sampler = new PairSampler();
    const sightings = new Sightings(() => atMs);
    for (const series of requests)
      for (const found of sampler.inspect(encode(series), version, 0)) sightings.add(found);
    expect([...pairsAmong(sightings.recent()).keys()]).toEqual(labels);
    atMs = 600_000;
    expect(sightings.recent()).toEqual([]);
  });

  it("searches only a few requests a second for pairs", () => {
    const sampler = new PairSampler();
    const request = encode([floats(a)]);
    const inspected = (atMs: number) =>
      Array.from({ length: 100 }).flatMap(() => sampler.inspect(request, version, atMs));
    inspected(0);
    expect(inspected(1_000)).toHaveLength(2);
  });
});
