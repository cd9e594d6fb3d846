import fc from "fast-check";
import { expect, it } from "vitest";
import { commonPrefixLength, isSameBytes } from "../src/sample/wire-walk.ts";
import { check } from "./support/check.ts";

it("finds the first byte in which two runs differ, wherever it is", () => {
  const property = fc.property(fc.uint8Array({ maxLength: 40, size: "max" }), fc.nat(7), (run, bit) => {
    const { length } = run;
    for (let changed = 0; changed <= length; changed++) {
      const bytes = Uint8Array.of(...run, ...run);
      if (changed < length) bytes[length + changed]! ^= 1 << bit;
      const view = new DataView(bytes.buffer);
      expect(commonPrefixLength(view, 0, length, length)).toBe(changed);
      expect(isSameBytes(view, 0, view, length, length)).toBe(changed === length);
    }
  });
  check(property);
});
