import { expect, it } from "vitest";
import { isHostId, KeySpace } from "../src/keys/key-space.ts";

it.each(["", "-a", ".a", "a b", "a:b", "{a}", "a}", "a\n", "ä", "a".repeat(129), "a\0"])(
  "takes no host id that could leave its place: %j",
  (text) => {
    expect(isHostId(text)).toBe(false);
  },
);

it.each(["", "a b", "a{b", "a}", "ä", "a".repeat(65)])(
  "refuses a prefix that could not be told apart: %j",
  (prefix) => {
    expect(() => new KeySpace(prefix)).toThrow(RangeError);
  },
);
