import { expect, it } from "vitest";
import { type Host, HostRegistry, outagesOf } from "../../src/hosts.ts";

const minute = 60_000;

/** Hosts that report, of which some have been silent since a minute. */
function hostsOf(
  hosts: Readonly<Record<string, { silentMs?: number; labels?: Record<string, string>; address?: string }>>,
): readonly Host[] {
  const registry = new HostRegistry();
  for (const [hostId, { silentMs, labels = {}, address }] of Object.entries(hosts)) {
    registry.see({ source: "report", hostId, address, labels: new Map(Object.entries(labels)), atMs: 0 });
    const is = silentMs === undefined ? "regular" : "silent";
    registry.report(hostId, { is, lastMs: silentMs ?? 0, intervalMs: 15_000 });
  }
  registry.judge(60 * minute);
  return [...registry.hosts];
}

it("hosts that fall silent together are one event", () => {
  const hosts = hostsOf({
    "db-1": { silentMs: 10 * minute },
    "db-7": { silentMs: 11 * minute },
    "web-1": { silentMs: 20 * minute },
    "web-2": {},
  });
  expect(outagesOf(hosts)).toEqual([
    { sinceMs: 10 * minute, hosts: ["db-1", "db-7"], common: "db-*" },
    { sinceMs: 20 * minute, hosts: ["web-1"], common: "" },
  ]);
});

it("counts the hosts that have the same trait and still report", () => {
  const silent = { silentMs: minute };
  const hosts = hostsOf({ "db-1": silent, "db-2": silent, "db-3": {}, a: {}, b: {}, c: {} });
  expect(outagesOf(hosts)).toMatchObject([{ hosts: ["db-1", "db-2"], common: "db-*", commonCount: 3 }]);
});

it.each([
  ["a label", { labels: { rack: "r12", site: "a" } }, { labels: { rack: "r1", site: "a" } }, "rack=r12"],
  ["a network", { network: "10.2.3" }, { network: "10.2.4" }, "10.2.3.0/24"],
  ["nothing", {}, {}, ""],
])("names what they have in common: %s", (_, silent, other, common) => {
  const at = (traits: object, last: number): object =>
    "network" in traits ? { address: `${traits.network}.${last}:7410` } : traits;
  const hosts = hostsOf({
    a: { ...at(silent, 1), silentMs: minute },
    b: { ...at(silent, 2), silentMs: minute },
    c: at(other, 3),
    d: at(other, 4),
  });
  expect(outagesOf(hosts)).toEqual([{ sinceMs: minute, hosts: ["a", "b"], common }]);
});

it("a host in maintenance is in no event", () => {
  const [host] = hostsOf({ "web-1": { silentMs: minute } });
  const maintenance = { untilMs: undefined, by: "ops", reason: "disks" };
  expect(outagesOf([{ ...host!, maintenance }])).toEqual([]);
});
