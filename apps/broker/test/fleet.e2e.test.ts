import { type Client, Code, createClient } from "@connectrpc/connect";
import { FleetService, HostSource, HostState, Reason } from "@mon/proto";
import { afterAll, beforeAll, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { until } from "../../../tools/harness/until.ts";

const minute = 60_000;
const nowMs = Math.floor(Date.now() / minute) * minute;
let broker: BrokerProcess;
let fleet: Client<typeof FleetService>;

function sample(name: string, value: number, labels: Readonly<Record<string, string>> = {}) {
  const all = Object.entries({ region: "eu", ...labels });
  return { name, value, labels: all.map(([label, text]) => ({ name: label, value: text })) };
}

function report(hostId: string, timestampMs: number, load: number) {
  const disk = (mountpoint: string, available: number) => [
    sample("node_filesystem_size_bytes", 100, { mountpoint }),
    sample("node_filesystem_avail_bytes", available, { mountpoint }),
  ];
  const samples = [sample("node_load1", load), ...disk("/", 75), ...disk("/data", 25)];
  return { hostId, timestampMs: BigInt(timestampMs), samples };
}

beforeAll(async () => {
  broker = await BrokerProcess.start();
  fleet = createClient(FleetService, broker.transport);
  const past = Array.from({ length: 60 }, (_, i) =>
    report("old", nowMs - (120 - i) * minute, i < 30 ? 1 : 3),
  );
  await broker.monitor.push({ reports: [...past, report("live", Date.now(), 7)] });
});
afterAll(() => broker[Symbol.asyncDispose]());

it("lists all hosts with the labels of their series, and sends them again only after a change", async () => {
  const { version, hosts } = await fleet.getFleet({});
  expect(hosts).toMatchObject({
    total: 2,
    keys: ["old", "live"],
    labelSets: [{ values: { region: "eu" } }],
    labelSetIndexes: [0, 0],
    sourceMasks: [1 << HostSource.REPORT, 1 << HostSource.REPORT],
  });
  expect((await fleet.getFleet({ knownVersion: version })).hosts).toBeUndefined();

  await broker.hosts.updateHost({ key: "old", maintenance: { reason: "disks" } });
  await until("the maintenance to be listed", async () => {
    const { hosts: changed } = await fleet.getFleet({ knownVersion: version });
    return changed?.maintenance.old?.reason === "disks";
  });
});

it("returns the last resources of all hosts, with the fullest file system", async () => {
  const { resources } = await fleet.getFleetResources({});
  const of = (hostId: string) => {
    const { hostIds, load, disk, mountPoints, cpu } = resources!;
    return [load, disk, mountPoints, cpu].map((column) => column[hostIds.indexOf(hostId)]);
  };
  expect(of("live")).toEqual([7, 0.75, "/data", Number.NaN]);
  expect(of("old")).toEqual([3, 0.75, "/data", Number.NaN]);
});

it("returns the means of a past range, and refuses a reversed one", async () => {
  const [startMs, endMs] = [BigInt(nowMs - 101 * minute), BigInt(nowMs - 81 * minute)];
  const { resources } = await fleet.getFleetResources({ startMs, endMs });
  expect(resources!.load[resources!.hostIds.indexOf("old")]).toBeCloseTo(2);
  expect(resources!.load[resources!.hostIds.indexOf("live")]).toBeNaN();
  for (const call of [fleet.getFleetResources, fleet.getTimeline])
    await expect(call({ startMs: endMs, endMs: startMs })).rejects.toMatchObject({
      code: Code.InvalidArgument,
    });
});

it("has the stored states of hosts and the changes of the configuration on the timeline", async () => {
  const state = (hostId: string, host: string, agoMs: number, value: HostState) => ({
    hostId,
    timestampMs: BigInt(nowMs - agoMs),
    samples: [sample("mon_host_state", value, { host })],
  });
  await broker.monitor.push({
    reports: [
      state(broker.nodeId, "old", 90 * minute, HostState.DOWN),
      state(broker.nodeId, "old", 30 * minute, HostState.HEALTHY),
      state("not-a-broker", "live", 30 * minute, HostState.DOWN),
    ],
  });
  await broker.admin.changeConfig({ set: { "query.timeoutMs": "20000" }, options: { comment: "longer" } });
  const range = { startMs: BigInt(nowMs - 60 * minute), endMs: BigInt(Date.now() + minute) };
  const { episodes, configEvents } = await fleet.getTimeline(range);
  const [startMs, endMs] = [BigInt(nowMs - 90 * minute), BigInt(nowMs - 30 * minute)];
  expect(episodes).toMatchObject([{ key: "old", state: HostState.DOWN, startMs, endMs }]);
  expect(configEvents[0]).toMatchObject({ keys: ["query.timeoutMs"] });
});

it("lists rejected samples by host", async () => {
  const bad = { hostId: "live", timestampMs: BigInt(Date.now()), samples: [sample("ratio", Number.NaN)] };
  await broker.monitor.push({ reports: [bad, bad] });
  expect((await fleet.listRejections({ hostId: "live" })).groups).toMatchObject([
    { hostId: "live", name: "ratio", reason: Reason.VALUE_NAN, count: 2n },
  ]);
  expect((await fleet.listRejections({ hostId: "old" })).groups).toEqual([]);
});

it("finds the resources of machines among a thousand devices", async () => {
  const devices = Array.from({ length: 1_100 }, (_, i) => `device-${i}`);
  const samples = [sample("temperature_celsius", 20)];
  await broker.monitor.push({
    reports: devices.map((hostId) => ({ hostId, timestampMs: BigInt(Date.now()), samples })),
  });
  const { hosts } = await broker.query.queryHostResources({
    hosts: [...devices.slice(0, 998), "live", "old"],
  });
  expect(hosts.map(({ hostId, load }) => [hostId, load])).toEqual([
    ["live", 7],
    ["old", 3],
  ]);
  await until("the shared result to have the devices", async () => {
    const { hostIds, load } = (await fleet.getFleetResources({})).resources!;
    return hostIds.length > devices.length && load[hostIds.indexOf("old")] === 3;
  });
});
