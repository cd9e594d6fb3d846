import { expect, it } from "vitest";
import { rememberedHostsMax } from "../src/host-memory.ts";

it("remembers fewer hosts that are written to where the heap is small", () => {
  const heaps = [4_096, 256].map((size) => size * 1024 * 1024);
  expect(heaps.map((bytes) => rememberedHostsMax(bytes))).toEqual([200_000, 13_421]);
});
