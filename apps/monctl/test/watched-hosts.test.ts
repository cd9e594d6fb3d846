import { create } from "@bufbuild/protobuf";
import { FleetHostsSchema, HostSource, HostState, WatchedHostSchema } from "@mon/proto";
import { expect, it } from "vitest";
import type { Broker } from "../src/broker.ts";
import { fetchWatchedHosts } from "../src/watched-hosts.ts";

const common = { state: HostState.DOWN, sinceMs: 5n, labels: { site: "a" }, agentVersion: "" };
const host = create(WatchedHostSchema, {
  ...common,
  key: "web-1",
  sources: [HostSource.REPORT],
  lastTransition: { reason: "its reports stopped" },
});

it.each([
  ["pages for a small fleet", 2n, 2, "web-1"],
  ["columns for a large one", 10_000n, 2, "web-2"],
  ["pages if the columns are truncated", 10_000n, 3, "web-1"],
])("reads %s", async (_, total, columnsTotal, key) => {
  const columns = create(FleetHostsSchema, {
    total: columnsTotal,
    keys: ["db-1", "web-2"],
    states: [HostState.HEALTHY, HostState.DOWN],
    sinceMs: [1n, 5n],
    reasons: ["its reports stopped", ""],
    reasonIndexes: [1, 0],
    labelSets: [{ values: common.labels }],
    labelSetIndexes: [0, 0],
    agentVersions: ["", ""],
    sourceMasks: [0, 1 << HostSource.REPORT],
  });
  const broker = {
    hosts: { findHosts: async () => ({ hosts: [host], total, nextPageToken: "" }) },
    fleet: { getFleet: async () => ({ hosts: columns }) },
  } as unknown as Broker;
  expect(await fetchWatchedHosts(broker, "web-")).toMatchObject([
    { ...common, key, reason: "its reports stopped", isOnlyReported: true },
  ]);
});
