import { expect, it } from "vitest";
import { queryRange } from "../src/index.ts";
import { MemorySource } from "./support/memory-source.ts";

it.each([
  ["end()", 160],
  ["range()", 150],
  ["last_over_time(vector(time())[5s:1s] @ end())", 160],
])("%s uses the requested end, and not the last step", async (query, value) => {
  const range = { startMs: 10_000, endMs: 160_000, stepMs: 60_000 };
  const { series } = await queryRange(new MemorySource(), query, range);
  expect([...series[0]!.values]).toEqual([value, value, value]);
});
