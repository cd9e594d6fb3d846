import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { formatBytes, parseBytes } from "../src/bytes.ts";
import { formatDuration, parseDuration } from "../src/duration.ts";

const kinds = [
  {
    kind: "duration",
    parse: parseDuration,
    format: formatDuration,
    sizes: { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 },
  },
  {
    kind: "size",
    parse: parseBytes,
    format: formatBytes,
    sizes: { B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 },
  },
];

describe.each(kinds)("a $kind", ({ parse, format, sizes }) => {
  const units = Object.entries(sizes);

  test("is its number times its unit, exactly, or nothing", () => {
    fc.assert(
      fc.property(fc.maxSafeNat(), fc.constantFrom(...units), (count, [unit, size]) => {
        const exact = BigInt(count) * BigInt(size);
        const expected = exact <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(exact) : undefined;
        expect(parse(`${count}${unit}`)).toBe(expected);
      }),
    );
  });

  test("without a unit is in base units", () => {
    fc.assert(
      fc.property(fc.maxSafeNat(), (count) => {
        expect(parse(`${count}`)).toBe(count);
      }),
    );
  });

  test("reads back as it was written", () => {
    const values = fc.oneof(
      fc.maxSafeNat(),
      fc.tuple(fc.nat(8_000), fc.constantFrom(...units)).map(([count, [, size]]) => count * size),
    );
    fc.assert(
      fc.property(values, (value) => {
        expect(parse(format(value))).toBe(value);
      }),
    );
  });

  test("of any other text is nothing", () => {
    const shape = /^\d+$|^(\d+(\.\d+)? ?([ywdhms]|ms|[kKMGT]?B|[KMGT]iB?) ?)+$/;
    const near = fc.stringMatching(/^[-+ ]?[0-9._e]{0,5} ?[a-zA-Z]{0,4}$/);
    fc.assert(
      fc.property(fc.oneof(fc.string(), near), (text) => {
        fc.pre(!shape.test(text));
        expect(parse(text)).toBeUndefined();
      }),
    );
  });
});

test.each([
  ["7d", 604_800_000],
  ["500ms", 500],
  ["10m", 600_000],
  ["1h", 3_600_000],
])("the duration %s is %d ms", (text, ms) => {
  expect(parseDuration(text)).toBe(ms);
  expect(formatDuration(ms)).toBe(text);
});

test.each([
  ["4MiB", 4_194_304],
  ["256KiB", 262_144],
  ["1GiB", 1_073_741_824],
])("the size %s is %d bytes", (text, bytes) => {
  expect(parseBytes(text)).toBe(bytes);
  expect(formatBytes(bytes)).toBe(text);
});

test.each<readonly [string, number | undefined]>([
  ["36h30m", 131_400_000],
  ["1h 30m", 5_400_000],
  ["4w", 2_419_200_000],
  ["1y1w1d1h1m1s1ms", 32_230_861_001],
  ["1.1s", 1_100],
  ...["30m1h", "1h1h", "1h30", "0.5ms", "1M", "1,5h", "1h ", "7 days"].map(
    (text) => [text, undefined] as const,
  ),
])("reads the duration %j as %s", (text, ms) => {
  expect(parseDuration(text)).toBe(ms);
});

test.each<readonly [string, number | undefined]>([
  ["128MB", 128_000_000],
  ["128 MB", 128_000_000],
  ["64kB", 64_000],
  ["128Mi", 134_217_728],
  ["1.5GiB", 1_610_612_736],
  ...["128M", "128mb", "128Mb", "0.1KiB", "1GiB1MiB"].map((text) => [text, undefined] as const),
])("reads the size %j as %s", (text, bytes) => {
  expect(parseBytes(text)).toBe(bytes);
});
