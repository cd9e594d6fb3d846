import { create } from "@bufbuild/protobuf";
import { FindHostsResponseSchema, HostState } from "@mon/proto";
import { expect, it } from "vitest";
import { fleetFrom } from "../src/hosts/fleet.ts";

it("hosts in maintenance are counted, and are no trouble", () => {
  const { DOWN, SUSPECT, HEALTHY } = HostState;
  const expected = create(FindHostsResponseSchema, {
    total: 7n,
    byState: [
      { state: HEALTHY, hosts: 4n },
      { state: SUSPECT, hosts: 1n },
      { state: DOWN, hosts: 2n },
    ],
    hosts: [
      { key: "db-1", state: DOWN, lastTransition: { reason: "its reports stopped" } },
      { key: "db-2", state: DOWN, lastTransition: { reason: "its reports stopped" } },
      { key: "web-1", state: SUSPECT },
      { key: "web-2", state: HEALTHY },
    ],
  });
  const maintained = create(FindHostsResponseSchema, {
    total: 1n,
    byState: [{ state: DOWN, hosts: 1n }],
    hosts: [{ key: "db-3", state: DOWN }],
  });
  const fleet = fleetFrom({ expected, maintained });
  expect([fleet.total, fleet.maintained, fleet.byState.get(DOWN)]).toEqual([8, 1, 3]);
  expect(fleet.troubles).toEqual([
    { state: "down", count: 2, names: ["db-1", "db-2"], isSilence: true },
    { state: "suspect", count: 1, names: ["web-1"], isSilence: false },
  ]);
});
