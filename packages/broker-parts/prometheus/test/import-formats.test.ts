import { zstdCompressSync } from "node:zlib";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { decodeXorChunk } from "../src/formats/decode-xor-chunk.ts";
import { readExposition } from "../src/formats/exposition.ts";
import { readNativeStream } from "../src/formats/native-stream.ts";
import {
  bitsOf,
  MalformedInput,
  readChunkedResponse,
  readJsonLines,
  remoteReadBody,
  type SeriesSamples,
  staleMarkerBits,
} from "../src/formats.ts";
import { encodeXorChunk } from "../src/xor-chunk.ts";
import { samples as awkwardSamples } from "./support/awkward-samples.ts";

const t = 1_800_000_000_000;

async function* chunksOf(input: string | Buffer, size = 65_536): AsyncGenerator<Buffer> {
  const bytes = Buffer.from(input);
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

/** Labels, timestamps and values, with "stale" for a stale marker. */
async function plain(source: AsyncIterable<SeriesSamples>) {
  const all = [];
  for await (const { labels, timestampsMs, values } of source)
    all.push({
      labels: Object.fromEntries(labels),
      timestampsMs: [...timestampsMs],
      values: Array.from(values, (value, i) => (bitsOf(values)[i] === staleMarkerBits ? "stale" : value)),
    });
  return all;
}

function lineOf(values: readonly string[], metric = '{"__name__":"a"}'): string {
  return `{"metric":${metric},"values":[${values}],"timestamps":[${values.map((_, i) => t + i)}]}\n`;
}

const readLines = (text: string | Buffer, size?: number) =>
  plain(readJsonLines(chunksOf(text, size), 100_000));

describe("JSON lines", () => {
  it("read as JSON.parse reads them, wherever the chunks end", async () => {
    const series = fc.record({
      label: fc.string({ unit: "grapheme" }),
      values: fc.array(
        fc.oneof(
          fc.double({ noNaN: true, noDefaultInfinity: true }),
          fc.integer().map((n) => n / 100),
        ),
      ),
      steps: fc.integer({ min: 1, max: 3 }),
    });
    await fc.assert(
      fc.asyncProperty(fc.array(series), fc.integer({ min: 1, max: 300 }), async (all, size) => {
        const sent = all.map(({ label, values, steps }) => ({
          labels: { __name__: "a", label },
          timestampsMs: values.map((_, i) => t + (i === 0 ? 0 : i * steps)),
          values: values.map((value) => value + 0),
        }));
        const lines = sent.map(({ labels, values, timestampsMs }) =>
          JSON.stringify({ metric: labels, values, timestamps: timestampsMs }),
        );
        expect(await readLines(lines.join("\n"), size)).toEqual(sent);
      }),
      { numRuns: 50 },
    );
  });

  it.each([
    [
      "-0,1e3,1E-2,9007199254740993,0.1234567890123456789",
      [-0, 1_000, 0.01, 2 ** 53, 0.123_456_789_012_345_68],
    ],
    ['"Infinity","-Infinity",+Inf,-Inf,"1.5"', [1 / 0, -1 / 0, 1 / 0, -1 / 0, 1.5]],
    ['1,null,"NaN"', [1, "stale", Number.NaN]],
    ["1,NaN,2,NaN", [1, "stale", 2, "stale"]],
    ["NaN,NaN,NaN,1", [Number.NaN, Number.NaN, Number.NaN, 1]],
  ])("have the values %s", async (values, expected) => {
    expect((await readLines(lineOf(values.split(","))))[0]!.values).toEqual(expected);
  });

  it("may have Go's escapes, a byte order mark, CRLF, empty lines, other fields, and seconds", async () => {
    const line = String.raw`{ "timestamps": [ 1800000000 ], "x": {"y": ["]", 1]}, "values": [1], "metric": {"__name__":"a","b":"\x01\a\U0001f600\u00e9"} }`;
    expect(await readLines(`\ufeff${line}\r\n\r\n`)).toEqual([
      { labels: { __name__: "a", b: "\x01\x07😀é" }, timestampsMs: [t], values: [1] },
    ]);
  });

  it.each([
    ["up 1", 'expected an object such as {"metric"'],
    [lineOf(["1"]).slice(0, -4), 'expected "," or "]" at byte 67, got the end of the line'],
    [lineOf(["1", "x"]), 'expected a number at byte 40, got "x]'],
    [lineOf(["1e999"]), "expected a number"],
    [lineOf(["-"]), "expected a number"],
    [lineOf(["1"], '{"job":"a"}'), '"metric" has no "__name__"'],
    [lineOf(["1"], '{"__name__":"a","cpu":0}'), "expected a string as the value of the label cpu"],
    [lineOf(["1"], String.raw`{"__name__":"\q"}`), "invalid escape"],
    [Buffer.from(lineOf(["1"], '{"__name__":"é"}'), "latin1"), "expected a string in UTF-8"],
    [
      '{"metric":{"__name__":"a"},"values":[1,2],"timestamps":[1]}',
      "as many values as timestamps, got 2 and 1",
    ],
    ['{"metric":{"__name__":"a"},"values":[1]}', '"timestamps" is missing'],
    [
      '{"metric":{"__name__":"a"},"values":[1],"timestamps":["now"]}',
      "expected milliseconds since the Unix epoch",
    ],
    [
      '{"metric":{"__name__":"a"},"values":[1],"timestamps":[1e300]}',
      "expected milliseconds since the Unix epoch",
    ],
    [`${lineOf(["1"]).trim()}{}`, "expected the end of the line"],
    [lineOf(["1"]).replace("}\n", ',"mon":{"host":"a b"}}'), "to be a host id"],
  ])("get an error with the line's number: %s", async (line, problem) => {
    const reading = readLines(Buffer.concat([Buffer.from(`${lineOf(["1"])}\n`), Buffer.from(line)]));
    await expect(reading).rejects.toThrow(/^line 3: /);
    await expect(reading).rejects.toThrow(problem);
  });

  it("stop at an oversized line without reading the rest of it", async () => {
    let chunks = 0;
    const endless = async function* (): AsyncGenerator<Buffer> {
      yield Buffer.from(lineOf(["1"]));
      for (; ; chunks++) yield Buffer.alloc(100, "1");
    };
    await expect(plain(readJsonLines(endless(), 1_000))).rejects.toThrow(
      "line 2: expected at most 1000 bytes",
    );
    expect(chunks).toBe(10);
  });

  it("are read or get a MalformedInput, whatever byte is changed", async () => {
    const line = Buffer.from(lineOf(["1.5", "NaN", '"Inf"'], '{"__name__":"a","b":"\\n"}'));
    await fc.assert(
      fc.asyncProperty(fc.nat(line.length - 1), fc.nat(255), async (at, byte) => {
        await readLines(Buffer.from(line.with(at, byte))).catch((error) =>
          expect(error).toBeInstanceOf(MalformedInput),
        );
      }),
      { numRuns: 500 },
    );
  });
});

it("the text format yields its series before long labels fill the memory", async () => {
  let lines = 0;
  const input = async function* (): AsyncGenerator<Buffer> {
    while (lines < 1_000) yield Buffer.from(`a{b="${String(lines++).padEnd(900)}"} 1 ${t}\n`);
  };
  await readExposition(input(), { lineBytesMax: 1_000 }).next();
  expect(lines).toBe(9);
});

describe("the native format", () => {
  const varints = (...numbers: (number | bigint)[]): Buffer =>
    Buffer.from(
      numbers.flatMap((number) => {
        const bytes = [];
        let rest = BigInt.asUintN(64, (BigInt(number) << 1n) ^ (BigInt(number) >> 63n));
        for (; rest > 127n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
        return [...bytes, Number(rest)];
      }),
    );
  const part = (bytes: Buffer): Buffer => Buffer.concat([Buffer.of(0, 0, 0, bytes.length), bytes]);
  const column = (bytes: Buffer): Buffer => Buffer.concat([Buffer.of(bytes.length), bytes]);

  /** Three samples a second apart, whose first mantissa is 150 and whose exponent is −2. */
  function streamOf(isNew: boolean, encoding: number, values: Buffer, startMs = 0, endMs = 2 * t): Buffer {
    const range = Buffer.alloc(16);
    range.writeBigInt64BE(BigInt(2 * startMs));
    range.writeBigInt64BE(BigInt(2 * endMs), 8);
    const head = [
      varints(t, ...(isNew ? [t + 2_000] : []), 150),
      Buffer.of(3),
      varints(-2),
      Buffer.of(2, encoding, ...(isNew ? [64] : [])),
    ];
    const block = Buffer.concat([...head, column(varints(1_000)), column(values)]);
    return Buffer.concat([range, part(Buffer.from("a\x01job\x01x\x001y\x01")), part(block)]);
  }

  describe.each([false, true])("with the header of 1.82: %s", (isNew) => {
    it.each([
      [1, zstdCompressSync(varints(10, 5)), [1.5, 1.6, 1.75]],
      [2, varints(-100), [1.5, 0.5, -0.5]],
      [3, varints(), [1.5, 1.5, 1.5]],
      [4, zstdCompressSync(varints(10, 5)), [1.5, 1.6, 1.65]],
      [5, varints(10, 5), [1.5, 1.6, 1.75]],
      [6, varints(2n ** 63n - 152n, 1), [1.5, "stale", 1 / 0]],
    ])("has the encoding %i", async (encoding, bytes, values) => {
      expect(await plain(readNativeStream(chunksOf(streamOf(isNew, encoding, bytes), 7)))).toEqual([
        { labels: { __name__: "a", job: "x\x01y" }, timestampsMs: [t, t + 1_000, t + 2_000], values },
      ]);
    });
  });

  it("leaves out the samples of a block that are outside of the stream's range", async () => {
    const stream = streamOf(true, 3, varints(), t + 1, t + 1_000);
    const filtered: number[] = [];
    const [series] = await plain(readNativeStream(chunksOf(stream), (samples) => filtered.push(samples)));
    expect([series!.timestampsMs, filtered]).toEqual([[t + 1_000], [2]]);
  });

  it("names the block that is cut off or damaged", async () => {
    const stream = streamOf(true, 5, varints(10, 5));
    for (let length = 17; length < stream.length; length++)
      await expect(plain(readNativeStream(chunksOf(stream.subarray(0, length))))).rejects.toThrow(
        "block 1: it is cut off",
      );
    await fc.assert(
      fc.asyncProperty(fc.nat(stream.length - 1), fc.nat(255), async (at, byte) => {
        await plain(readNativeStream(chunksOf(Buffer.from(stream.with(at, byte))))).catch((error) =>
          expect(error).toBeInstanceOf(MalformedInput),
        );
      }),
      { numRuns: 500 },
    );
  });
});

describe("remote read", () => {
  it("decodes every XOR chunk to the bits that were encoded", () => {
    const check = (timestampsMs: Float64Array, values: Float64Array): void => {
      const decoded = decodeXorChunk(encodeXorChunk(timestampsMs, values, 0, values.length));
      expect([decoded.timestampsMs, bitsOf(decoded.values)]).toEqual([timestampsMs, bitsOf(values)]);
    };
    check(
      Float64Array.from(awkwardSamples, ([timestampMs]) => timestampMs),
      Float64Array.from(awkwardSamples, ([, value]) => value),
    );
    const bits = fc
      .tuple(fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }), fc.nat(63))
      .map(([some, shift]) => some << BigInt(shift));
    fc.assert(
      fc.property(fc.array(bits, { minLength: 1 }), (all) =>
        check(
          Float64Array.from(all, (_, i) => t + i * i),
          new Float64Array(BigUint64Array.from(all).buffer),
        ),
      ),
    );
  });

  it("shows the error that Prometheus writes into a stream", async () => {
    const reading = plain(readChunkedResponse(chunksOf("context deadline exceeded\n"), () => {}));
    await expect(reading).rejects.toThrow("it ends with: context deadline exceeded");
  });

  it("asks for chunks first, and for samples otherwise", () => {
    expect(remoteReadBody({ startMs: 1, endMs: 2, matchers: [] }).subarray(-4)).toEqual(
      Buffer.of(0x12, 2, 1, 0),
    );
  });
});
