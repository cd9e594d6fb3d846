import { appendFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import { type Client, createClient } from "@connectrpc/connect";
import { HostService, HostSource, HostState } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { BrokerProcess, type BrokerProcessOptions } from "../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";

const hostsOf = (broker: BrokerProcess): Client<typeof HostService> =>
  createClient(HostService, broker.transport);

it("a broker that is alone knows after kill -9 what it has answered for, and brings it into a cluster", {
  timeout: 120_000,
}, async () => {
  await using temp = await TempDirectory.create();
  const options: BrokerProcessOptions = { dataDir: temp.path, args: ["--node-id", "a"] };
  const untilMs = BigInt(Date.now() + 3_600_000);
  const db = {
    key: "db-1",
    state: HostState.REGISTERED,
    sources: [HostSource.API],
    labels: { zone: "b" },
    maintenance: { untilMs, by: "anonymous", reason: "disks" },
  };
  {
    await using broker = await BrokerProcess.start(options);
    const hosts = hostsOf(broker);
    await hosts.registerHost({ hostId: "gone" });
    await hosts.registerHost({ hostId: "db-1", labels: { zone: "a" } });
    await hosts.updateHost({ key: "db-1", labels: { values: { zone: "b" } } });
    await hosts.updateHost({ key: "db-1", maintenance: { untilMs, reason: "disks" } });
    await hosts.unregisterHost({ key: "gone" });
    await broker.kill();
  }
  // Simulate a line that was half written when the broker died.
  await appendFile(join(temp.path, "hosts.jsonl"), '[1,0,[["half');
  {
    await using broker = await BrokerProcess.start(options);
    const known = async () => expect((await hostsOf(broker).findHosts({})).hosts).toMatchObject([db]);
    await vi.waitFor(known, waiting);
    expect(broker.stdout).not.toContain("not all hosts");
    const isNow = (state: HostState) => async () =>
      expect((await hostsOf(broker).getHost({ key: "web-1" })).host).toMatchObject({ state });
    await hostsOf(broker).registerHost({ hostId: "web-1" });
    await vi.waitFor(isNow(HostState.REGISTERED), waiting);
    // The stored history keeps only the last transition of each second.
    const nextSecondMs = 1_000 * (Math.floor(Date.now() / 1_000) + 1);
    await vi.waitFor(() => expect(Date.now()).toBeGreaterThanOrEqual(nextSecondMs), waiting);
    await broker.monitor.heartbeat({ hostId: "web-1" });
    await vi.waitFor(isNow(HostState.HEALTHY), waiting);
    await broker.stop();
  }
  const args = ["--node-id", "a", "--bootstrap", "--peer-port", "0"];
  await using member = await BrokerProcess.start({ ...options, args });
  await vi.waitFor(async () => {
    const { hosts } = await hostsOf(member).findHosts({});
    expect(hosts).toMatchObject([db, { key: "web-1" }]);
  }, waiting);
  // The reasons for the host's transitions are read back from the store.
  const { transitions } = await hostsOf(member).getHost({ key: "web-1" });
  expect(transitions.map(({ to, reason }) => [to, reason])).toEqual([
    [HostState.REGISTERED, "nothing is known of its health"],
    [HostState.HEALTHY, "its heartbeat comes"],
  ]);
  await vi.waitFor(() => expect(readFile(join(temp.path, "hosts.jsonl"))).rejects.toThrow("ENOENT"), waiting);
});
