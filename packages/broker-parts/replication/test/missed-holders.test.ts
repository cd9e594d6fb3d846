import { defaults } from "@mon/hashring/internal";
import { expect, it } from "vitest";
import { missedHolders } from "../src/missed-holders.ts";
import type { Rings } from "../src/rings.ts";
import { Topology } from "../src/topology.ts";

it.each([
  { absent: ["a1"], coveredZones: [], missed: [] },
  { absent: ["a1", "a2"], coveredZones: [], missed: ["a1", "a2"] },
  { absent: ["a1", "a2"], coveredZones: ["a", "b", "c"], missed: [] },
  { absent: ["b2", "c1"], coveredZones: ["a", "b", "c"], missed: ["b2", "c1"] },
])("without $absent and with the covered zones $coveredZones, $missed are missed", (given) => {
  const members = ["a1", "a2", "b1", "b2", "c1"].map((id) => ({ id, weight: 1, zone: id[0]! }));
  const parameters = { ...defaults, replicationFactor: 3 };
  const ring = { epoch: 1, members, parameters, coveredZones: given.coveredZones };
  const rings = { members: new Map(), ring, past: [] } as unknown as Rings;
  const silentMsOf = (id: string) => (id === "b1" ? undefined : given.absent.includes(id) ? 60_000 : 0);
  const view = { rings, topology: new Topology(rings) };
  expect(missedHolders(view, { nodeId: "b1", silentMsOf })).toEqual(given.missed);
});
