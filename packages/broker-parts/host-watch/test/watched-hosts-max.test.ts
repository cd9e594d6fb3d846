import { expect, it } from "vitest";
import { watchedHostsMax } from "../src/watched-hosts-max.ts";

it("watches fewer hosts where the heap is small", () => {
  const heaps = [4_096, 256].map((size) => size * 1024 * 1024);
  expect(heaps.map((bytes) => watchedHostsMax(bytes))).toEqual([213371, 6882]);
});
