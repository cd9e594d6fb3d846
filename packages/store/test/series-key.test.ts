import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { liveHeapBytes } from "../../../tools/harness/live-heap.ts";
import { type Label, seriesKey } from "../src/index.ts";
import { check, nightly } from "./support/check.ts";

/** Values that imitate the syntax of a series key. */
const hostileValue = fc.oneof(
  fc.constantFrom(
    '"',
    '\\"',
    '",b="',
    '"}',
    "\\",
    "\n",
    ",",
    "{",
    "}",
    "=",
    "",
    "\u2028",
    "\ud800",
    "\\ud800",
  ),
  fc
    .array(fc.constantFrom('"', "\\", ",", "b", "=", "}", "{", "\n", "u0000", "\0"), { maxLength: 6 })
    .map((parts) => parts.join("")),
);

const arbitrarySeries = fc.record({
  name: fc.constantFrom("a", "ab", "a:b", 'a{a="b"}', '"a"', "a{"),
  labels: fc
    .uniqueArray(
      fc.record<Label>({ name: fc.constantFrom("a", "b", "c", 'a="b",b', '"a"', ""), value: hostileValue }),
      {
        maxLength: 3,
        selector: ({ name }) => name,
      },
    )
    .map((labels) => labels.toSorted((a, b) => (a.name < b.name ? -1 : 1))),
});

describe("a series key", () => {
  it("is Prometheus's selector", () => {
    const labels = [
      { name: "device", value: "sda" },
      { name: "path", value: 'C:\\"x"' },
    ];
    expect(seriesKey({ name: "disk_bytes_total", labels })).toBe(
      String.raw`disk_bytes_total{device="sda",path="C:\\\"x\""}`,
    );
    expect(seriesKey({ name: "up", labels: [] })).toBe("up");
  });

  it("is another one for a name that reads like a name with labels", () => {
    const [b, c] = [
      { name: "b", value: "1" },
      { name: "c", value: "2" },
    ];
    const alike = [
      { name: 'a{b="1",c="2"}', labels: [] },
      { name: "a", labels: [{ name: 'b="1",c', value: "2" }] },
      { name: "a", labels: [b, c] },
    ];
    expect(new Set(alike.map(seriesKey)).size).toBe(3);
  });

  it("is equal for equal series and for no others, whatever stands in names and values", () => {
    check(
      fc.property(arbitrarySeries, arbitrarySeries, (a, b) => {
        expect(seriesKey(a) === seriesKey(b)).toBe(JSON.stringify(a) === JSON.stringify(b));
        expect(seriesKey(structuredClone(a))).toBe(seriesKey(a));
      }),
      nightly(5_000),
    );
  });
});

it("makes keys that take little more memory than their text", async () => {
  const labels = Array.from({ length: 10 }, (_, i) => ({ name: `label_${i}`, value: `value-${i}` }));
  const before = await liveHeapBytes();
  const keys = Array.from({ length: 50_000 }, (_, i) => seriesKey({ name: `metric_${i}`, labels }));
  const bytesPerKey = ((await liveHeapBytes()) - before) / keys.length;
  expect(bytesPerKey).toBeLessThan(1.5 * keys[0]!.length);
});
