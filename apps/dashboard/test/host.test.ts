import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { HostLatestSchema, HostResourcesSchema, WatchedHostSchema } from "@mon/proto";
import { describe, expect, it } from "vitest";
import { type HostRow, hostRow } from "../src/hosts/host.ts";

const now = 1_700_000_000_000;

function rowAt(
  atMs: number,
  before?: HostRow,
  values: MessageInitShape<typeof HostLatestSchema>["values"] = [],
): HostRow {
  const latest = create(HostLatestSchema, { hostId: "web-1", lastSeenMs: BigInt(atMs), values });
  return hostRow({
    watched: create(WatchedHostSchema, { key: "web-1", hostId: "web-1" }),
    latest,
    before,
    asOfMs: atMs + 100,
  });
}

describe("a host's row", () => {
  it("learns the rhythm of a host from its newest instants", () => {
    const first = rowAt(now);
    expect(first.intervalMs).toBeNull();
    const second = rowAt(now + 15_000, first);
    expect(second.intervalMs).toBe(15_000);
    expect(rowAt(now + 15_000, second).intervalMs, "nothing new").toBe(15_000);
    expect(rowAt(now + 45_000, second).intervalMs, "one missed report does not change it").toBe(15_000);
  });

  it("never goes back in time", () => {
    expect(rowAt(now - 5_000, rowAt(now)).lastSeenMs).toBe(now);
  });

  it("has the vitals that the host reports", () => {
    const resources = create(HostResourcesSchema, { hostId: "web-1", cpu: 0.4, lastSeenMs: BigInt(now) });
    const watched = create(WatchedHostSchema, { key: "web-1", hostId: "web-1" });
    const row = hostRow({ watched, resources, latest: undefined, before: undefined, asOfMs: now });
    expect([row.vitals.cpu, row.vitals.disk, row.lastSeenMs, row.recent]).toEqual([0.4, undefined, now, []]);
  });

  it("has the newest metrics of a host without vitals", () => {
    const values = [1, 4, 2, 3].map((place) => ({
      sample: { name: `metric_${place}`, value: place },
      timestampMs: BigInt(now + place),
    }));
    const { recent } = rowAt(now, undefined, values);
    expect(recent.map(({ name }) => name)).toEqual(["metric_4", "metric_3", "metric_2"]);
  });

  it("goes by what the broker knows of its reports when no values were read", () => {
    const watched = create(WatchedHostSchema, { key: "web-1", hostId: "web-1", lastReportMs: BigInt(now) });
    const row = hostRow({ watched, latest: undefined, before: undefined, asOfMs: now + 400_000 });
    expect([row.lastSeenMs, row.freshness]).toEqual([now, "silent"]);
  });
});
