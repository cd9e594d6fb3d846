import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { ConfigError } from "@mon/config-file/internal";
import { ScanState } from "@mon/proto";
import { fragmentFromSamples, Kind } from "@mon/store";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import type { HostNode } from "../src/host-node.ts";
import { configOf, startedOn, temporaryFile } from "./support/started-node.ts";

const loopback = "hosts.ranges=[127.0.0.0/8]";
const signal = new AbortController().signal;
const waiting = { timeout: 60_000 };

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] }));
afterEach(() => void vi.useRealTimers());

function started(...set: string[]): Promise<HostNode> {
  return startedOn(undefined, set);
}

/** A port on 127.0.0.1 that accepts connections, and counts them. */
async function listening(): Promise<{ readonly port: number; connections: number }> {
  const server = createServer((socket) => {
    place.connections++;
    socket.destroy();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  const place = { port: (server.address() as AddressInfo).port, connections: 0 };
  return place;
}

const stateOf = async (node: HostNode, key: string) => (await node.watch.find(key))?.state;

it("hosts.ranges and hosts.checks apply to checks, registrations and the list of hosts", async () => {
  await using temp = await TempDirectory.create();
  const { port } = await listening();
  const address = `127.0.0.1:${port}`;
  const file = join(temp.path, "hosts.json");
  await writeFile(file, JSON.stringify([{ hostId: "listed", address }]));
  const node = await started(`hosts.file=${file}`);
  const register = () => node.discovery.registrar.register({ hostId: "web", address }, undefined, signal);
  await expect(register()).rejects.toThrow("loopback");
  expect(node.watch.listProblemCount).toBe(1);

  const config = configOf(loopback);
  const check = {
    hosts: "web",
    checkId: "port",
    kind: "tcp",
    port,
    intervalMs: 1_000,
    timeoutMs: 900,
  } as const;
  node.configure({ ...config, hosts: { ...config.hosts, checks: [check] } });
  await register();
  await vi.waitFor(async () => {
    expect((await node.watch.find("web"))?.checks.get("port")?.status).toBe("passing");
    expect((await node.watch.find("listed"))?.addresses).toEqual([address]);
  }, waiting);
  expect(node.watch.listProblemCount).toBe(0);
});

it("an invalid configuration changes nothing", async () => {
  const node = await started("hosts.ranges=[127.0.0.2]");
  const config = configOf("hosts.ranges=[127.0.0.1]");
  const checks = [{ hosts: "*", checkId: "port", kind: "tcp", host: "127.0.0.2", port: 1 }] as const;
  expect(() => node.configure({ ...config, hosts: { ...config.hosts, checks } })).toThrow(ConfigError);
  expect(() => node.configure(configOf("hosts.ranges=[127.0.0.1]", "hosts.scan.ranges=[127.0.0.2]"))).toThrow(
    ConfigError,
  );
  const sent = { hostId: "web", address: "127.0.0.1:1" };
  await expect(node.discovery.registrar.register(sent, undefined, signal)).rejects.toThrow("127.0.0.1");
});

it("hosts.scan starts, changes and ends scheduled scans", async () => {
  const agent = await listening();
  const node = await started();
  const scan = [loopback, "hosts.scan.ranges=[127.0.0.1]", `hosts.scan.port=${agent.port}`];
  const finished = (count: number) =>
    vi.waitFor(async () => {
      const scans = await node.discovery.scans.list();
      expect(scans.map(({ state }) => state)).toEqual(Array(count).fill(ScanState.DONE));
    }, waiting);
  node.configure(configOf(...scan, "hosts.scan.excludes=[127.0.0.1]"));
  await vi.advanceTimersByTimeAsync(10_000);
  await finished(1);
  expect(agent.connections).toBe(0);

  node.configure(configOf(...scan, "hosts.scan.intervalMs=1m"));
  await vi.advanceTimersByTimeAsync(60_000);
  await finished(2);
  expect(agent.connections).toBeGreaterThan(0);

  node.configure(configOf(loopback));
  await vi.advanceTimersByTimeAsync(70_000);
  await finished(2);
});

it.each(["hosts.ranges=[127.0.0.1]", "hosts.scan.excludes=[127.0.0.200]"])(
  "a scan keeps to hosts.scan.probesPerSecond, and is cancelled by %s",
  async (narrowed) => {
    const { port } = await listening();
    const node = await started();
    node.configure(configOf(loopback, "hosts.scan.probesPerSecond=1"));
    const { scans } = node.discovery;
    await scans.start({
      ranges: ["127.0.0.0/24"],
      excludes: [],
      port,
      probesPerSecond: 0,
      allowLarge: false,
    });
    await vi.advanceTimersByTimeAsync(3_000);
    expect((await scans.list())[0]?.looked).toBeLessThan(10);
    node.configure(configOf(...(narrowed.startsWith("hosts.ranges") ? [] : [loopback]), narrowed));
    await vi.waitFor(async () => {
      const problem = expect.stringContaining("no longer allow");
      expect(await scans.list()).toMatchObject([{ state: ScanState.CANCELLED, problem }]);
    }, waiting);
  },
);

it("agents.heartbeatIntervalMs applies to a host when its agent follows it", async () => {
  const node = await started();
  const beat = async (hostId: string, everyMs: number): Promise<void> => {
    for (let i = 0; i < 3; i++) {
      await vi.advanceTimersByTimeAsync(everyMs);
      node.watch.heartbeat(hostId, Date.now());
      expect(await stateOf(node, hostId)).toMatch(/registered|healthy/);
    }
  };
  node.watch.registered("web", "1.0.0");
  await beat("web", 30_000);
  node.configure(configOf("agents.heartbeatIntervalMs=2s"));
  await beat("web", 30_000);
  await beat("web", 2_000);
  await vi.advanceTimersByTimeAsync(12_000);
  expect(await stateOf(node, "web")).toBe("down");

  node.configure(configOf("agents.heartbeatIntervalMs=1m"));
  await vi.advanceTimersByTimeAsync(12_000);
  expect(await stateOf(node, "web")).toBe("down");
  node.watch.heartbeat("web", Date.now());
  await beat("web", 60_000);
});

it.each([
  ["for a moment", 1_000, 30_000],
  ["for long, so that senders wait before they connect", 3_600_000, 140_000],
])("after the broker was away %s, it names a host that died meanwhile", async (_, awayMs, namedMs) => {
  const file = await temporaryFile();
  const samples = [{ name: "node_load1", labels: [], kind: Kind.gauge, value: 1, flags: 0 }];
  const report = async (node: HostNode, hostIds: readonly string[], forMs: number): Promise<void> => {
    for (let ms = 0; ms < forMs; ms += 10_000) {
      await vi.advanceTimersByTimeAsync(10_000);
      node.watch.received(hostIds.map((hostId) => fragmentFromSamples(hostId, Date.now(), samples)));
    }
  };
  const before = await startedOn(file);
  await report(before, ["alive", "dead"], 60_000);
  const lastMs = Date.now();
  await vi.waitFor(async () => expect(await readFile(file, "utf8")).toContain("healthy"), waiting);
  await before.stop();
  vi.setSystemTime(Date.now() + awayMs);

  const node = await startedOn(file);
  await vi.advanceTimersByTimeAsync(namedMs - 20_000);
  expect(await stateOf(node, "alive")).not.toBe("down");
  await report(node, ["alive"], 20_000);
  expect(await node.watch.find("dead")).toMatchObject({ state: "down", sinceMs: lastMs });
  await report(node, ["alive"], 10_000);
  expect(await stateOf(node, "alive")).toBe("healthy");
});
