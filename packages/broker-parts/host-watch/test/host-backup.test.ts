import { HostRegistry } from "@mon/hostmgr/hosts";
import { expect, it } from "vitest";
import { HostBackup } from "../src/host-backup.ts";

const labels = new Map([["rack", "7"]]);
const maintenance = { untilMs: 2_000, by: "anna", reason: "new disk" };

function brokerAt(nowMs: number) {
  const registry = new HostRegistry();
  const backup = new HostBackup(
    {
      get hosts() {
        return registry.hosts;
      },
      see: async (sighting) => registry.see(sighting)?.key,
      async relabel(key, given) {
        registry.relabel(key, given);
        return true;
      },
      async maintain(key, window) {
        registry.maintain(key, window);
        return true;
      },
    },
    { now: () => nowMs },
  );
  return { registry, backup };
}

function saved(): string {
  const { registry, backup } = brokerAt(0);
  for (const address of ["127.0.0.1:1", "127.0.0.1:2"])
    registry.see({ source: "api", hostId: "db-1", address, labels, leaseMs: 500, atMs: 0 });
  for (const hostId of ["web-1", "web-2"]) registry.see({ source: "report", hostId, atMs: 0 });
  registry.maintain("web-1", maintenance);
  registry.see({ source: "file", hostId: "listed", labels, atMs: 0 });
  return backup.save()!;
}

it("restores registrations with a new lease, labels and maintenance, and no other hosts", async () => {
  const { registry, backup } = brokerAt(1_000);
  for (const dryRun of [true, false]) expect(await backup.restore(saved(), { dryRun })).toBe(2);
  expect([...registry.hosts]).toMatchObject([
    {
      key: "db-1",
      addresses: ["127.0.0.1:1", "127.0.0.1:2"],
      labels,
      sources: new Map([["api", { seenMs: 1_000, leaseMs: 500 }]]),
    },
    { key: "web-1", maintenance },
  ]);
  expect(await backup.restore(saved(), { dryRun: false })).toBe(0);
});

it("keeps newer labels and addresses, and leaves out maintenance that has ended", async () => {
  const { registry, backup } = brokerAt(3_000);
  const newer = new Map([["rack", "8"]]);
  registry.see({ source: "scan", hostId: "db-1", address: "127.0.0.1:3", labels: newer, atMs: 3_000 });
  await backup.restore(saved(), { dryRun: false });
  expect(registry.host("db-1")).toMatchObject({ labels: newer, addresses: ["127.0.0.1:3"] });
  expect(registry.host("db-1")?.sources.has("api")).toBe(true);
  expect(registry.host("web-1")?.maintenance).toBeUndefined();
});

it("does not take an address from the host that has it now", async () => {
  const { registry, backup } = brokerAt(0);
  registry.see({ source: "api", hostId: "db-2", address: "127.0.0.1:2", atMs: 0 });
  await backup.restore(saved(), { dryRun: false });
  expect(["db-1", "db-2"].map((key) => registry.host(key)?.addresses)).toEqual([
    ["127.0.0.1:1"],
    ["127.0.0.1:2"],
  ]);
});

it("restores more hosts than one command can hold", async () => {
  const { registry, backup } = brokerAt(0);
  for (let i = 0; i < 1_001; i++) registry.see({ source: "api", hostId: `db-${i}`, atMs: 0 });
  expect(await brokerAt(0).backup.restore(backup.save()!, { dryRun: false })).toBe(1_001);
});
