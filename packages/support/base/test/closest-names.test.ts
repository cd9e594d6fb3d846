import { expect, it } from "vitest";
import { closestNames } from "../src/closest-names.ts";

it("returns similar names in any case, the most similar first, and no others", () => {
  const names = ["node_load15", "up", "node_load1", "node_memory_MemTotal_bytes"];
  expect(closestNames("node_laod1", names)).toEqual(["node_load1", "node_load15"]);
  expect(closestNames("node_laod1", names, 1)).toEqual(["node_load1"]);
  expect(closestNames("node_memory_memtotal_byte", names)).toEqual(["node_memory_MemTotal_bytes"]);
  expect(closestNames("disk", names)).toEqual([]);
});
