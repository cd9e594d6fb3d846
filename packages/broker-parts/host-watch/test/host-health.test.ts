import { type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { noInstance } from "@mon/store/internal";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { HostNode } from "../src/host-node.ts";
import { configOf, startedOn, temporaryFile } from "./support/started-node.ts";

const second = 1_000;
const minute = 60 * second;
const intervalMs = 10 * second;
const stale = { value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } };

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] }));
afterEach(() => void vi.useRealTimers());

/** A report whose samples all have the same labels. The value undefined is a stale marker. */
function reportOf(
  hostId: string,
  values: Readonly<Record<string, number | undefined>>,
  labels: Readonly<Record<string, string>> = {},
  ageMs = 0,
): Fragment {
  const samples = Object.entries(values).map(([name, value]) => ({
    name,
    labels,
    kind: Kind.gauge,
    ...(value === undefined ? stale : { value }),
  }));
  return fragmentFromSamples(hostId, Date.now() - ageMs, samples);
}

/** Lets time pass, in which these reports arrive every ten seconds. */
async function pass(node: HostNode, lengthMs: number, reports: () => Fragment[] = () => []): Promise<void> {
  for (let ms = 0; ms < lengthMs; ms += intervalMs) {
    node.watch.received(reports());
    await vi.advanceTimersByTimeAsync(intervalMs);
  }
}

function statesOf(node: HostNode): Record<string, string> {
  return Object.fromEntries(Array.from(node.watch.hosts, ({ key, state }) => [key, state]));
}

async function labelsOf(node: HostNode, key: string): Promise<Record<string, string>> {
  return Object.fromEntries((await node.watch.find(key))!.labels);
}

async function restarted(node: HostNode, file: string, set: readonly string[] = []): Promise<HostNode> {
  await node.stop();
  return await startedOn(file, set);
}

const target = { instance: "db-1:9100", job: "node" };
const scrape = (): Fragment[] => [reportOf("db-1", { node_load1: 1, up: 1 }, target)];

describe("a sign of life", () => {
  it.each([
    ["ALERTS", { ALERTS: 1, ALERTS_FOR_STATE: 5 }],
    ["a recorded series", { "instance:up:max": 0 }],
    ["a recorded series without a colon", { node_is_up: 0 }],
    ["a failed probe", { probe_duration_seconds: 5, probe_success: 0, up: 1 }],
  ])("is not %s", async (name, values) => {
    const node = await startedOn(undefined);
    await pass(node, minute, scrape);
    expect(statesOf(node)).toEqual({ "db-1": "healthy" });
    const labels = { instance: name.includes("probe") ? "db-1" : target.instance };
    await pass(node, minute, () => [reportOf("db-1", { up: 0 }, target), reportOf("db-1", values, labels)]);
    expect(statesOf(node)).toEqual({ "db-1": "down" });
    await pass(node, intervalMs, scrape);
    expect(statesOf(node)).toEqual({ "db-1": "healthy" });
  });

  it.each([
    ["hours ago", (deathMs: number) => Date.now() - deathMs + 4 * 60 * minute],
    ["a backfill at twice the pace", (deathMs: number) => 4 * 60 * minute - (Date.now() - deathMs)],
    ["a backfill at half the pace", (deathMs: number) => 4 * 60 * minute + (Date.now() - deathMs) / 2],
    ["just before its death", (deathMs: number) => Date.now() - deathMs],
  ])("is not a sample of a dead host from %s", async (_, ageMsOf) => {
    const node = await startedOn(undefined);
    await pass(node, minute, scrape);
    const deathMs = Date.now() - intervalMs;
    await pass(node, minute, () => [reportOf("db-1", { node_load1: 1 }, target, ageMsOf(deathMs))]);
    expect(statesOf(node)).toEqual({ "db-1": "down" });
  });

  it.each([
    ["four hours ago", 4 * 60 * minute],
    ["now", 0],
  ])("is not a history that ends %s and is loaded series by series", async (_, endAgoMs) => {
    const node = await startedOn(undefined);
    const endMs = Date.now() - endAgoMs;
    const hostIds = Array.from({ length: 6 }, (_, i) => `old-${i}`);
    for (let series = 0; series < 20; series++) {
      const ages = Array.from({ length: 40 }, (_, i) => Date.now() - endMs + (39 - i) * 15 * second);
      for (const hostId of hostIds)
        node.watch.received(ages.map((ageMs) => reportOf(hostId, { [`node_cpu_${series}`]: 1 }, {}, ageMs)));
      await vi.advanceTimersByTimeAsync(2 * second);
    }
    for (const lengthMs of [minute, 16 * minute]) {
      await pass(node, lengthMs);
      expect(Object.values(statesOf(node))).toEqual(hostIds.map(() => "registered"));
      expect(node.watch.silence).toMatchObject({ outages: [], unheardSinceMs: undefined });
    }
  });

  it("continues while a sender falls behind, and when a clock is set back", async () => {
    const node = await startedOn(undefined);
    const changes: string[] = [];
    let lagMs = 0;
    const reports = (stepMs: number) => (): Fragment[] => {
      lagMs += 5 * second;
      changes.push(...Object.values(statesOf(node)));
      return [reportOf("slow", { node_load1: 1 }, {}, lagMs), reportOf("set", { node_load1: 1 }, {}, stepMs)];
    };
    await pass(node, minute, reports(0));
    await pass(node, 12 * minute, reports(2 * minute));
    expect(changes).not.toContain("down");
    expect(statesOf(node)).toEqual({ slow: "healthy", set: "healthy" });
  });

  it("is a sample of another program with the `instance` of a failed target", async () => {
    const node = await startedOn(undefined);
    await pass(node, minute, () =>
      [
        ["collector", { system_memory_usage_bytes: 1 }, {}] as const,
        ["service", { requests: 1 }, { job: "cart" }] as const,
        ["recorded", { availability: 1 }, { job: "node" }] as const,
      ].flatMap(([instance, values, labels]) => [
        reportOf(instance, { up: 0 }, { instance, job: "node" }),
        reportOf(instance, values, { instance, ...labels }),
      ]),
    );
    expect(statesOf(node)).toEqual({ collector: "healthy", service: "healthy", recorded: "registered" });
  });

  it("makes no host of a job's name, but of Telegraf's label", async () => {
    const node = await startedOn(undefined);
    await pass(node, minute, () => [
      reportOf("node", { "job:up:sum": 2 }, { instance: noInstance, job: "node" }),
      reportOf("anonymous", { k6_vus: 2 }, { instance: noInstance }),
      reportOf("web-1", { cpu_usage_idle: 2 }, { host: "web-1", instance: noInstance }),
    ]);
    expect(statesOf(node)).toEqual({ "web-1": "healthy" });
  });

  it("ends with a target that Prometheus removes, even in the batch of its last scrape", async () => {
    const node = await startedOn(undefined);
    await pass(node, minute, scrape);
    node.watch.received([
      reportOf("db-1", { node_load1: 1, up: 1 }, target, second),
      reportOf("db-1", { node_load1: undefined, up: undefined }, target),
    ]);
    await pass(node, minute);
    expect(statesOf(node)).toEqual({});
  });
});

describe.each([6, 240])("a host whose clock is set back by %i minutes (P10)", (minutes) => {
  const behind = (): Fragment[] => [reportOf("db-1", { node_load1: 1 }, target, minutes * minute)];

  it("is degraded and never down, also across a restart, until the clock is corrected", async () => {
    const file = await temporaryFile();
    let node = await startedOn(file);
    await pass(node, minute, scrape);
    for (let start = 0; start < 2; start++) {
      await pass(node, 10 * minute, behind);
      const { transitions, sources } = (await node.watch.find("db-1"))!;
      expect(transitions.map(({ to }) => to)).not.toContain("down");
      expect(transitions.at(-1)).toMatchObject({ to: "degraded", reason: "its clock is behind" });
      expect(sources.get("report")!.seenMs).toBeGreaterThan(Date.now() - minute);
      expect([...node.watch.takeClockOffsets()]).toEqual([["db-1", -minutes * minute]]);
      await node.watch.maintain("db-1", undefined);
      if (start === 0) node = await restarted(node, file);
    }
    await pass(node, intervalMs, scrape);
    expect(statesOf(node)).toEqual({ "db-1": "healthy" });
    for (const offsets of [[["db-1", 0]], []]) expect([...node.watch.takeClockOffsets()]).toEqual(offsets);
  });

  it("returns from down only when its reports keep their pace, and is down when they stop", async () => {
    const node = await startedOn(undefined);
    await pass(node, minute, scrape);
    await pass(node, minute);
    await pass(node, 2 * intervalMs, behind);
    expect(statesOf(node)).toEqual({ "db-1": "down" });
    await pass(node, minute, behind);
    expect(statesOf(node)).toEqual({ "db-1": "degraded" });
    await pass(node, 3 * intervalMs);
    expect(statesOf(node)).toEqual({ "db-1": "down" });
  });

  it("is healthy while another sender has current samples of it", async () => {
    const node = await startedOn(undefined);
    await pass(node, minute, scrape);
    await pass(node, 2 * minute, () => [...behind(), ...scrape()]);
    expect((await node.watch.find("db-1"))!.transitions.map(({ to }) => to)).toEqual([
      "registered",
      "healthy",
    ]);
  });
});

describe("a host whose reports stop", () => {
  const set = ["hosts.shortLivedMs=3m"];
  const uuid = "0b7e4d1c-58f0-4c5e-9d55-0d5a6f1c2b3a";
  const senders = (node: HostNode, hostIds: readonly string[]) => (): Fragment[] => {
    node.watch.sawInstance("process");
    return [
      reportOf("machine", { node_load1: 1 }, { pod: "node-exporter-x7k2p" }),
      reportOf("registered", { requests: 1 }),
      reportOf("job", { requests: 1 }),
      reportOf("service", { requests: 1 }),
      reportOf("process", { requests: 1 }),
      reportOf("pod", { requests: 1 }, { pod: "cart-5d4f" }),
      reportOf(uuid, { requests: 1 }, { instance: uuid }),
    ].filter(({ hostId }) => hostIds.includes(hostId));
  };

  it.each(["without a restart", "after a restart"])(
    "is down if it is a machine, or has ended (%s)",
    async (when) => {
      const file = await temporaryFile();
      let node = await startedOn(file, set);
      await node.watch.see({ source: "api", hostId: "registered", atMs: Date.now() });
      const old = ["service", "process", "pod", uuid];
      await pass(node, 3 * minute, senders(node, old));
      await pass(node, minute, senders(node, [...old, "machine", "registered", "job"]));
      expect(Object.values(statesOf(node))).toEqual(Array(7).fill("healthy"));
      if (when === "after a restart") {
        // This waits until the records are in the file.
        for (const key of Object.keys(statesOf(node))) await node.watch.maintain(key, undefined);
        node = await restarted(node, file, set);
      }
      await pass(node, minute);
      expect(statesOf(node)).toEqual({ machine: "down", registered: "down", service: "down" });
    },
  );

  it.each(["without a restart", "after a restart"])("has ended if it was only probed (%s)", async (when) => {
    const file = await temporaryFile();
    let node = await startedOn(file, set);
    const probes = (probe_success: number) => (): Fragment[] =>
      ["site", "machine", "service", "registered"].map((id) =>
        reportOf(id, { probe_success, up: 1 }, { job: "ping" }),
      );
    await node.watch.see({ source: "api", hostId: "registered", atMs: Date.now() });
    // The site first becomes a machine by its age, as it did in earlier releases.
    await pass(node, 4 * minute, () => [
      reportOf("site", { up: 1 }),
      ...senders(node, ["machine", "service"])(),
    ]);
    await pass(node, minute, probes(1));
    if (when === "after a restart") {
      for (const key of Object.keys(statesOf(node))) await node.watch.maintain(key, undefined);
      node = await restarted(node, file, set);
    }
    await pass(node, minute, probes(0));
    expect(statesOf(node)).toEqual({ machine: "down", registered: "down", service: "down" });
  });

  it("is suspect while all hosts are silent, and down after hosts.doubtTimeoutMs (P11)", async () => {
    const node = await startedOn(undefined);
    node.configure(configOf("hosts.doubtTimeoutMs=2m"));
    await pass(node, minute, () => [..."abcdef"].map((hostId) => reportOf(hostId, { node_load1: 1 })));
    await pass(node, 2 * minute);
    expect(node.watch.silence).toMatchObject({ suspect: [..."abcdef"], outages: [] });
    await pass(node, 2 * intervalMs);
    expect(node.watch.silence).toMatchObject({ suspect: [], outages: [{ hosts: [..."abcdef"] }] });
  });

  it("does not become a machine by running again and again", async () => {
    const node = await startedOn(undefined, set);
    for (let run = 0; run < 3; run++) {
      await pass(node, minute, senders(node, ["job"]));
      await pass(node, minute);
      expect(statesOf(node)).toEqual({});
    }
  });

  it("is removed if an older broker watched it and it is the name of a job", async () => {
    const node = await startedOn(undefined);
    node.watch.note({ source: "report", hostId: "anonymous", atMs: Date.now() });
    await pass(node, intervalMs, () => [reportOf("anonymous", { k6_vus: 2 }, { instance: noInstance })]);
    expect(statesOf(node)).toEqual({});
  });
});

it("labels that all series share are labels of the host, below those that it was given", async () => {
  const file = await temporaryFile();
  let node = await startedOn(file);
  const reports = (role: string) => (): Fragment[] => [
    reportOf("db-1", { node_load1: 1, up: 1 }, { ...target, region: "eu", role }),
    reportOf("db-1", { pg_up: 1, up: 1 }, { instance: "db-1:9187", job: "postgres", region: "eu", role }),
    reportOf("db-1", { "instance:load:max": 1 }, { instance: target.instance }),
  ];
  await pass(node, minute, reports("db"));
  expect(await labelsOf(node, "db-1")).toEqual({ region: "eu", role: "db" });
  expect(node.watch.page({ labels: new Map([["role", "db"]]) }).total).toBe(1);
  await node.watch.relabel("db-1", new Map([["region", "us"]]));
  node = await restarted(node, file);
  expect(await labelsOf(node, "db-1")).toEqual({ region: "us", role: "db" });
  await pass(node, minute, reports("replica"));
  expect(await labelsOf(node, "db-1")).toEqual({ region: "us", role: "replica" });
  await pass(node, 21 * minute, reports("primary"));
  expect(await labelsOf(node, "db-1")).toEqual({ region: "us", role: "primary" });
});

describe("localhost", () => {
  const local = { instance: "localhost:9100", job: "node" };
  const up = (labels: Readonly<Record<string, string>>) =>
    reportOf("localhost", { up: 1 }, { ...local, ...labels });
  const booted = (seconds: number) => reportOf("localhost", { node_boot_time_seconds: seconds }, local);
  const agent = (bootMs: number) =>
    reportOf("localhost", { system_uptime_seconds: (Date.now() - bootMs) / second });

  it.each([
    ["an external label", () => [up({ machine: "a" }), up({ machine: "b" })]],
    ["their start times", () => [booted(1_700_000_000), booted(1_700_100_000)]],
    ["their uptimes", () => [agent(0), agent(1_000_000)]],
  ])("is mixed when two machines differ in %s", async (_, reports) => {
    const node = await startedOn(undefined);
    await pass(node, 2 * intervalMs, reports);
    expect(node.watch.silence.mixed).toEqual(["localhost"]);
    vi.setSystemTime(Date.now() + 30 * minute);
    expect(node.watch.silence.mixed).toEqual([]);
  });

  it("is one machine with several exporters, a reboot and a new label", async () => {
    const node = await startedOn(undefined);
    const other = () => up({ instance: "localhost:9090", job: "prometheus" });
    await pass(node, minute, () => [up({}), other(), booted(1_700_000_000), agent(0)]);
    await pass(node, minute, () => [up({ zone: "a" }), other(), booted(1_700_100_000), agent(1_000_000)]);
    expect(node.watch.silence.mixed).toEqual([]);
  });
});

it("takes labels from old samples until the host reports live, and not afterwards", async () => {
  const node = await startedOn(undefined);
  const old = (): Fragment[] => [reportOf("db-1", { node_load1: 1 }, { region: "eu" }, 60 * minute)];
  await pass(node, intervalMs, old);
  expect(await labelsOf(node, "db-1")).toEqual({ region: "eu" });

  const live = (): Fragment[] => [reportOf("db-1", { node_load1: 1 }, { region: "us", role: "db" })];
  await pass(node, minute, live);
  node.watch.receivedHistory(old());
  await pass(node, intervalMs, live);
  expect(await labelsOf(node, "db-1")).toEqual({ region: "us", role: "db" });
});
