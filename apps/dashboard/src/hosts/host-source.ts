import { HostSource } from "@mon/proto";

/** Ways in which brokers come to know of hosts, as in URLs and as labels. */
export const HOST_SOURCES: ReadonlyMap<string, { readonly source: HostSource; readonly text: string }> =
  new Map([
    ["report", { source: HostSource.REPORT, text: "their reports" }],
    ["file", { source: HostSource.FILE, text: "the list of hosts" }],
    ["api", { source: HostSource.API, text: "registration" }],
    ["scan", { source: HostSource.SCAN, text: "a scan" }],
    ["multicast", { source: HostSource.MULTICAST, text: "their beacons" }],
  ]);
