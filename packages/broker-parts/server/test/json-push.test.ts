import { create, type MessageInitShape, toBinary, toJsonString } from "@bufbuild/protobuf";
import { BatchReader, defaultRules } from "@mon/intake";
import { Durability, Kind, PushRequestSchema, ReportSchema } from "@mon/proto";
import { decodeSamples, type Fragment } from "@mon/store";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type JsonPushOptions, pushFromJson } from "../src/services/json-push.ts";

const now = 1_767_225_600_000;
const limits = {
  samplesMax: 10_000,
  elementsMax: 65_536,
  omitsDefaults: false,
  nextTurn: async () => {},
} as const;

async function read(json: unknown, options: JsonPushOptions = limits) {
  const text = typeof json === "string" ? json : JSON.stringify(json);
  return await pushFromJson(Buffer.from(text), options);
}

/** Returns what an intake rejects and what it keeps of each report. */
async function taken(json: unknown, options: JsonPushOptions = limits) {
  const { reports } = await read(json, options);
  const { samplesMax } = options;
  const batch = new BatchReader({ ...defaultRules, samplesMax }).read(reports, now);
  return {
    rejections: batch.rejections.map(({ reason, field, message }) => `${reason} ${field}: ${message}`),
    stored: batch.fragments.map(({ hostId, timestampMs, bytes }) => ({
      hostId,
      timestampMs,
      samples: decodeSamples(bytes).map(({ name, value, labels }) =>
        [name, value, ...labels.map((label) => `${label.name}=${label.value}`)].join(" "),
      ),
    })),
  };
}

/** One report with these samples. */
const ofSamples = (...samples: unknown[]) => ({ reports: [{ hostId: "h", timestampMs: now, samples }] });

describe("a push in JSON", () => {
  it("is what protobuf-es makes of it", async () => {
    const report = {
      hostId: "web-1",
      timestampMs: BigInt(now),
      time: { seconds: 1_700_000_000n, nanos: 250_000_000 },
      samples: [
        { name: "a", value: -0.1, kind: Kind.COUNTER, flags: 2 ** 32 - 1 },
        {
          name: "b",
          value: 0,
          labels: [
            { name: "core", value: "ü\n" },
            { name: "empty", value: "" },
          ],
        },
        { name: "c", value: Number.POSITIVE_INFINITY },
      ],
    };
    const request = create(PushRequestSchema, {
      reports: [report, { hostId: "db-1" }],
      durability: Durability.QUEUED,
    });
    for (const useProtoFieldName of [false, true]) {
      const text = toJsonString(PushRequestSchema, request, { useProtoFieldName });
      const { reports, durability } = await read(text, { ...limits, omitsDefaults: true });
      const sent = { name: "", value: 0, kind: 0, flags: 0, labels: [] };
      expect(reports).toEqual([
        { ...report, faults: new Map(), samples: report.samples.map((sample) => ({ ...sent, ...sample })) },
        { hostId: "db-1", timestampMs: 0, faults: new Map(), samples: [] },
      ]);
      expect(durability).toBe(Durability.QUEUED);
    }
  });

  it("is stored byte for byte as the same reports in Protobuf", async () => {
    const text = fc.constantFrom("", "a", "b_total", "disk.bytes", "ü", "\u{1f600}", '\\"');
    const sample = fc.record({
      name: text,
      value: fc.double(),
      kind: fc.constantFrom(Kind.UNSPECIFIED, Kind.GAUGE, Kind.COUNTER),
      flags: fc.constantFrom(0, 0, 1, 2 ** 32 - 1),
      labels: fc.array(fc.record({ name: text, value: text }), { maxLength: 3 }),
    });
    const time = { seconds: BigInt(now / 1_000), nanos: 1_999_999 };
    const report = fc.record({
      hostId: fc.constantFrom("h", "web-1", "ü", ""),
      timestampMs: fc.constantFrom(0n, BigInt(now), BigInt(now) * 1_000_000n - 1n),
      time: fc.constantFrom(time, undefined),
      samples: fc.array(sample, { maxLength: 5 }),
    });
    const readers = [new BatchReader(defaultRules), new BatchReader(defaultRules)] as const;
    const check = async (sent: MessageInitShape<typeof ReportSchema>[]): Promise<void> => {
      const request = create(PushRequestSchema, { reports: sent });
      const json = toJsonString(PushRequestSchema, request);
      const { reports } = await read(json, { ...limits, omitsDefaults: true });
      const encoded = request.reports.map((one) => toBinary(ReportSchema, one));
      const [plain, binary] = [readers[0].read(reports, now), readers[1].read(encoded, now)];
      expect(plain.fragments.map(stored)).toEqual(binary.fragments.map(stored));
      expect(plain.rejections).toEqual(binary.rejections);
    };
    const stored = ({ layout: _, ...fragment }: Fragment) => ({ ...fragment, bytes: [...fragment.bytes] });
    await fc.assert(fc.asyncProperty(fc.array(report, { maxLength: 4 }), check), {
      numRuns: 200,
      seed: Number(process.env.SEED ?? 20261224),
    });
  });

  it("may hold a bad value, which costs its sample and is named as it came (P6)", async () => {
    const bad: [unknown, string][] = [
      [{ name: "b", value: null }, "value_nan reports[0].samples[1].value: expected a number, got null"],
      [{ name: "b" }, "value_nan reports[0].samples[1].value: the value is missing"],
      [{ name: "b", value: "21,5" }, 'value_nan reports[0].samples[1].value: expected a number, got "21,5"'],
      [{ name: "b", value: true }, "value_nan reports[0].samples[1].value: expected a number, got true"],
      [
        { name: "b", value: [1, { a: 2 }] },
        "value_nan reports[0].samples[1].value: expected a number, got a list",
      ],
      [{ name: "b", value: "NaN" }, "value_nan reports[0].samples[1].value: expected a number, got NaN"],
      [{ name: 5, value: 1 }, "name_invalid reports[0].samples[1].name: expected text in quotes, got 5"],
      [
        { name: null, value: 1 },
        'name_invalid reports[0].samples[1].name: expected a metric name like [a-zA-Z_:][a-zA-Z0-9_:]*, got ""',
      ],
      [
        { name: "b", value: 1, kind: "gauge" },
        'kind_invalid reports[0].samples[1].kind: expected KIND_UNSPECIFIED, KIND_GAUGE, KIND_COUNTER, got "gauge"',
      ],
      [
        { name: "b", value: 1, flags: -1 },
        "field_invalid reports[0].samples[1].flags: expected a whole number from 0 to 4294967295, got -1",
      ],
      [
        { name: "b", value: 1, labels: { core: 1 } },
        "field_invalid reports[0].samples[1].labels: expected a list, got an object",
      ],
      [
        { name: "b", value: 1, labels: [{ name: "core", value: null }] },
        "label_value_invalid reports[0].samples[1].labels[0].value: expected text in quotes, got null",
      ],
      [
        { name: "b", value: 1, labels: [{ name: "x", value: "y" }, { name: "core" }] },
        "label_value_invalid reports[0].samples[1].labels[1].value: the value is missing",
      ],
      ["b", 'field_invalid reports[0].samples[1]: expected an object, got "b"'],
      [null, "field_invalid reports[0].samples[1]: expected an object, got null"],
    ];
    for (const [sample, says] of bad) {
      const { rejections, stored } = await taken(
        ofSamples({ name: "a", value: 1 }, sample, { name: "c", value: 0 }),
      );
      expect(rejections).toEqual([says]);
      expect(stored).toEqual([{ hostId: "h", timestampMs: now, samples: ["a 1", "c 0"] }]);
    }
  });

  it("may hold NaN and infinities without quotes, as Python writes them", async () => {
    const text = JSON.stringify(
      ofSamples({ name: "a", value: 1 }, { name: "b", value: 2 }, { name: "c", value: 3 }),
    );
    const { rejections, stored } = await taken(text.replace(":2", ": NaN").replace(":3", ":-Infinity"));
    expect(rejections).toEqual([
      "value_nan reports[0].samples[1].value: expected a number, got NaN",
      "value_infinite reports[0].samples[2].value: expected a finite number, got -Infinity",
    ]);
    expect(stored).toMatchObject([{ samples: ["a 1"] }]);
  });

  it("leaves out what is 0 when a serialiser of Protobuf wrote it, which never writes null", async () => {
    const omitsDefaults = { ...limits, omitsDefaults: true };
    expect(await taken(ofSamples({ name: "a" }), omitsDefaults)).toMatchObject({
      rejections: [],
      stored: [{ samples: ["a 0"] }],
    });
    expect((await taken(ofSamples({ name: "a", value: null }), omitsDefaults)).rejections).toHaveLength(1);
  });

  it("may hold a report with a bad host or time, which costs that report", async () => {
    const samples = [{ name: "a", value: 1 }];
    const example = 'expected a time of RFC 3339, for example "2026-11-23T17:26:00.250+01:00"';
    const bad: [unknown, string][] = [
      [
        { hostId: 7, timestampMs: now, samples },
        "host_id_invalid reports[1].host_id: expected text in quotes, got 7",
      ],
      [
        { hostId: null, timestampMs: now, samples },
        "host_id_missing reports[1].host_id: the report has no host id",
      ],
      [
        { hostId: "x", samples },
        "timestamp_missing reports[1].timestamp_ms: expected timestamp_ms or time, got neither",
      ],
      [
        { hostId: "x", time: null, samples },
        "timestamp_missing reports[1].timestamp_ms: expected timestamp_ms or time, got neither",
      ],
      [
        { hostId: "x", timestampMs: 1767225600.5, samples },
        "field_invalid reports[1].timestamp_ms: expected a whole number from 0 to 18446744073709551615, got 1767225600.5",
      ],
      [{ hostId: "x", time: "soon", samples }, `field_invalid reports[1].time: ${example}, got "soon"`],
      [
        { hostId: "x", timestampMs: now, time: "soon", samples },
        `field_invalid reports[1].time: ${example}, got "soon"`,
      ],
      [
        { hostId: "x", time: "2026-01-01T00:00:00", samples },
        'field_invalid reports[1].time: expected a time zone, "Z" or an offset as "+01:00", got "2026-01-01T00:00:00"',
      ],
      [
        { hostId: "x", time: now, samples },
        `field_invalid reports[1].time: expected a time of RFC 3339 in quotes, got ${now}`,
      ],
      [
        { hostId: "x", timestampMs: now, samples: "a" },
        'field_invalid reports[1].samples: expected a list, got "a"',
      ],
      [5, "field_invalid reports[1]: expected an object, got 5"],
    ];
    const good = (hostId: string) => ({ hostId, time: "2026-01-01 01:00:00+0100", samples });
    for (const [report, says] of bad) {
      const { rejections, stored } = await taken({ reports: [good("a"), report, good("b")] });
      expect(rejections).toEqual([says]);
      expect(stored.map(({ hostId, timestampMs }) => [hostId, timestampMs])).toEqual([
        ["a", now],
        ["b", now],
      ]);
    }
  });

  it("keeps every digit of a time in nanoseconds", async () => {
    const text = `{"reports":[{"hostId":"h","timestampMs":1767225599999999999,"samples":[{"name":"a","value":1}]}]}`;
    expect((await taken(text)).stored).toMatchObject([{ timestampMs: now - 1 }]);
  });

  it("is refused as a whole when it is malformed, or has unknown fields", async () => {
    const refused: [string, string][] = [
      [
        '{"reports":[{},{"hostId":"h","samples":[{"name":"a","value":}]}]}',
        "reports[1].samples[0].value: expected a value, got }",
      ],
      [
        '{"reports":[{"hostId":"h","sample":[]}]}',
        "reports[0].sample: unknown field, expected hostId, timestampMs, samples, time",
      ],
      ['{"reports":[{"hostId":"h","host_id":"h"}]}', "reports[0].host_id: the field occurs twice"],
      ['{"reports":{}}', "reports: expected a list, got an object"],
      ['{"durability":"BEST"}', "durability: expected DURABILITY_UNSPECIFIED, "],
      ["[]", "expected an object, got a list"],
    ];
    for (const [text, says] of refused) await expect(read(text)).rejects.toThrow(says);
    const latin1 = Buffer.from('{"reports":[{"hostId":"h","samples":[{"name":"caf\xe9"}]}]}', "latin1");
    await expect(pushFromJson(latin1, limits)).rejects.toThrow(
      "reports[0].samples[0].name: the text is not UTF-8",
    );
  });

  it("is read no further than to the first sample that is one too many", async () => {
    const rest = "}}} this is no JSON";
    const few = { ...limits, samplesMax: 10 };
    const says = "too_many_samples reports: expected at most 10 samples in a batch, got more by report";
    const samples = Array.from({ length: 11 }, () => "{}").join(",");
    expect(await taken(`{"reports":[{"samples":[]},{"samples":[${samples}${rest}`, few)).toEqual({
      rejections: [`${says} 1`],
      stored: [],
    });
    const reports = Array.from({ length: 11 }, () => '{"samples":[]}').join(",");
    expect(await taken(`{"reports":[${reports},${rest}`, few)).toEqual({
      rejections: [`${says} 10`],
      stored: [],
    });
  });

  it("lets others run while a long one is read, and not for a short one", async () => {
    let turns = 0;
    const options = { ...limits, nextTurn: async () => void turns++ };
    const samples = (count: number) => Array.from({ length: count }, () => ({}));
    await read(ofSamples(...samples(100)), options);
    expect(turns).toBe(0);
    await read(ofSamples(...samples(9_900)), options);
    expect(turns).toBeGreaterThan(8);
    turns = 0;
    await read({ reports: samples(9_900).map(() => ({ hostId: "h", samples: [{}] })) }, options);
    expect(turns).toBeGreaterThan(8);
  });

  it("skips misplaced values, up to a limit", async () => {
    const labels = Array.from({ length: 1_001 }, (_, i) => ({ name: `l${i}`, value: "" }));
    expect(await taken(ofSamples({ name: "a", value: 1 }, { name: "b", value: 1, labels }))).toMatchObject({
      rejections: ["too_many_labels reports[0].samples[1].labels: expected at most 1000 labels, got more"],
      stored: [{ samples: ["a 1"] }],
    });
    const many = `[${"{},".repeat(1_100)}`;
    const few = { ...limits, elementsMax: 50 };
    const says = "expected at most 50 elements in a message, got more";
    await expect(read(`{"reports":[{"hostId":${many}`, few)).rejects.toThrow(
      `reports[0].hostId[49]: ${says}`,
    );
    await expect(read(`{"reports":[{"samples":[{"labels":${many}`, few)).rejects.toThrow(
      `reports[0].samples[0].labels[1050]: ${says}`,
    );
  });
});
