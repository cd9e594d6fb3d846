import { Readable } from "node:stream";
import { InvalidInputError } from "@mon/base/internal";
import { expect, it } from "vitest";
import { readExposition } from "../src/formats/exposition.ts";
import { readSampledResponse } from "../src/formats/remote-read-client.ts";
import { MalformedInput } from "../src/formats/series-samples.ts";
import { atLine } from "../src/formats/text-lines.ts";

// An import responds to MalformedInput with 400, and to an unexpected error with 500.
it.each([
  ["a malformed sample", "up{ 1 1700000000"],
  ["an unknown type", "# TYPE up level"],
  ["an escaped code point beyond Unicode", "U__up_ffffff_ 1 1700000000"],
  [
    "a label that overflows the stack of a regular expression",
    `up{a="${"\\n".repeat(8_000_000)} 1 1700000000`,
  ],
])("%s is malformed input", async (_, line) => {
  const first = readExposition(Readable.from([Buffer.from(`${line}\n`)])).next();
  await expect(first).rejects.toThrow(MalformedInput);
  await expect(first).rejects.toThrow(/^line 1: /);
});

it("a programming error in a parser is not malformed input", () => {
  expect(() => atLine(1, () => new Array(-1))).toThrow(RangeError);
});

// After this error, `monctl import` asks for a shorter range.
it("a response of remote read above the limit is invalid input", () => {
  const threeBytesInSnappy = Buffer.from([3, 8, 1, 2, 3]);
  expect(() => readSampledResponse(threeBytesInSnappy, 2)).toThrow(InvalidInputError);
});
