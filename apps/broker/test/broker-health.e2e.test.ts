import { describe, expect, it } from "vitest";
import { BrokerProcess, type BrokerProcessOptions } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const set = (...settings: string[]): string[] => settings.flatMap((setting) => ["--set", setting]);
const isFull = process.env.MON_TEST === "full";

async function metricOf({ httpUrl }: BrokerProcess, name: string, labels = {}): Promise<number> {
  return metricValue(await (await fetch(`${httpUrl}/metrics`)).text(), name, labels);
}

async function select({ httpUrl }: BrokerProcess, query: string): Promise<unknown> {
  return await (await fetch(`${httpUrl}/api/v1/query?${new URLSearchParams({ query })}`)).json();
}

describe("the canary", () => {
  async function nextSuccess(broker: BrokerProcess): Promise<void> {
    const successes = () => metricOf(broker, "mon_canary_checks_total", { result: "ok" });
    const before = await successes();
    await expect.poll(successes, waiting).toBeGreaterThan(before);
  }

  /** Deletes the samples of all canaries through the first broker, between two successful checks. */
  async function expectNoLossByDelete(brokers: readonly BrokerProcess[], isShared = false): Promise<void> {
    await Promise.all(brokers.map(nextSuccess));
    const first = brokers[0]!;
    const stored = `count(mon_canary_timestamp_seconds @ ${Date.now() / 1_000})`;
    const result = [{ value: [expect.any(Number), `${brokers.length}`] }];
    expect(await select(first, stored)).toMatchObject({ data: { result } });
    const url = `${first.httpUrl}/api/v1/admin/tsdb/delete_series?match[]=mon_canary_timestamp_seconds`;
    expect((await fetch(url, { method: "POST" })).status).toBe(204);
    const losses = (broker: BrokerProcess) =>
      metricOf(broker, "mon_canary_checks_total", { result: "verify" });
    // The other brokers learn of a delete from a shared store at its end, so a check during it may fail.
    const during = await Promise.all(brokers.map((one) => (isShared && one !== first ? losses(one) : 0)));
    expect(await select(first, stored)).toMatchObject({ data: { result: [] } });
    await Promise.all(brokers.map(nextSuccess));
    expect(await Promise.all(brokers.map(losses))).toEqual(during);
  }

  it("is neither a host nor a sender, and is not affected by ranges or deletes", async () => {
    const args = set("alerts.everyMs=1s", 'intake.ranges=[{"metric":"*","max":100,"action":"drop"}]');
    await using broker = await BrokerProcess.start({ args });
    await expectNoLossByDelete([broker]);
    expect(await broker.query.listHosts({})).toMatchObject({ hosts: [], hostsTotal: 0n });
    expect(await select(broker, "mon_host_up")).toMatchObject({ data: { result: [] } });
    expect(await metricOf(broker, "mon_intake_samples_total")).toBe(0);
  });

  it.runIf(isFull).each(["level", "redis"])("accepts another broker's delete from %s", async (kind) => {
    await using redis = kind === "redis" ? await startDeployment("standalone") : undefined;
    const args = set("alerts.everyMs=1s", ...(redis === undefined ? [] : redisSettings(redis)));
    await using cluster = await BrokerCluster.start(["a", "b"], args);
    await cluster.settled(["a", "b"]);
    await expectNoLossByDelete([...cluster.brokers.values()], kind === "redis");
  });
});

describe.runIf(isFull)("the starter rule", () => {
  function startBroker(
    { args, preload }: AlertInbox,
    settings: readonly string[] = [],
    options: BrokerProcessOptions = {},
  ): Promise<BrokerProcess> {
    return BrokerProcess.start({
      ...options,
      args: ["--node-id", "a", ...args, ...set(...settings)],
      preload,
    });
  }

  it("MonCanaryFailing fires when the store hangs, and ends when it responds again", async () => {
    await using deployment = await startDeployment("standalone");
    await using inbox = await AlertInbox.start();
    await using _broker = await startBroker(inbox, redisSettings(deployment));
    const redis = deployment.servers[0]!;
    redis.signal("SIGSTOP");
    expect((await inbox.fires("MonCanaryFailing")).annotations.summary).toMatch(/^broker a .* test sample/);
    redis.signal("SIGCONT");
    await inbox.ends("MonCanaryFailing");
  });

  it("MonCpuBusy fires when senders saturate the main thread, and ends when they stop", async () => {
    await using inbox = await AlertInbox.start();
    await using broker = await startBroker(inbox);
    // JSON is expensive to decode, and a repeated batch does not wait for the disk.
    const samples = Array.from({ length: 5_000 }, (_, i) => ({ name: `v${i}`, value: i }));
    const body = JSON.stringify({ reports: [{ hostId: "web-1", timestampMs: Date.now(), samples }] });
    const request = { method: "POST", body, headers: { "content-type": "application/json" } };
    const flood = async (): Promise<void> => {
      while (!inbox.firing.includes("MonCpuBusy"))
        await (await fetch(`${broker.httpUrl}/mon.v1.MonitorService/Push`, request)).text();
    };
    const [{ annotations }] = await Promise.all([
      inbox.fires("MonCpuBusy"),
      ...Array.from({ length: 16 }, flood),
    ]);
    expect(annotations.summary).toMatch(/^broker a uses [\d.]+% of the CPU/);
    await inbox.ends("MonCpuBusy");
  });

  it("MonMemoryFull fires when series fill the heap, and ends when they are deleted", async () => {
    await using inbox = await AlertInbox.start();
    const env = { NODE_OPTIONS: "--max-old-space-size=256" };
    await using broker = await startBroker(inbox, ["store.kind=memory"], { env });
    let hosts = 0;
    const utilization = () => metricOf(broker, "mon_memory_utilization_ratio");
    const isFiringAfterWrites = async (): Promise<boolean> => {
      for (let ratio = await utilization(); ratio < 0.92; ) {
        const hostId = `web-${hosts++}`;
        const samples = Array.from({ length: 200 }, (_, i) => ({
          name: "requests",
          labels: { url: `/${hostId}/${i}`.padEnd(1_000, "x") },
          value: 1,
        }));
        await broker.monitor.push({ reports: [reportOf(hostId, Date.now(), samples)] });
        // A scrape costs more than a push.
        if (ratio > 0.8 || hosts % 20 === 0) ratio = await utilization();
      }
      return inbox.firing.includes("MonMemoryFull");
    };
    // Filling the heap takes as long as the machine needs, so it has no time limit of its own.
    await isFiringAfterWrites();
    await expect.poll(isFiringAfterWrites, waiting).toBe(true);
    expect((await inbox.fires("MonMemoryFull")).annotations.summary).toMatch(
      /^broker a uses [\d.]+% of its memory/,
    );
    const url = `${broker.httpUrl}/api/v1/admin/tsdb/delete_series?match[]=requests`;
    expect((await fetch(url, { method: "POST" })).status).toBe(204);
    await inbox.ends("MonMemoryFull");
  });

  it("HostClockOff fires when the clock of a host without heartbeats is set back, and ends when it is corrected", async () => {
    await using inbox = await AlertInbox.start();
    await using cluster = await BrokerCluster.start(["a", "b"], inbox.args, { preload: inbox.preload });
    await cluster.settled(["a", "b"]);
    let behindMs = 0;
    let turn = 0;
    using _sender = setInterval(() => {
      const reports = [reportOf("db-1", Date.now() - behindMs, [{ name: "node_load1", value: 1 }])];
      // The last request may be cut off when the test ends.
      cluster
        .broker(turn++ % 2 ? "a" : "b")
        .monitor.push({ reports })
        .catch(() => {});
    }, 2_000);
    await expect
      .poll(() => metricOf(cluster.broker("a"), "mon_hosts", { state: "healthy" }), waiting)
      .toBe(1);
    behindMs = 3_600_000;
    expect((await inbox.fires("HostClockOff")).annotations.summary).toMatch(
      /^the clock of db-1 is 1h .* behind/,
    );
    expect(inbox.firing).not.toContain("HostDown");
    behindMs = 0;
    await inbox.ends("HostClockOff");
  });

  it("MonQueriesFailing fires when queries exceed a limit, and ends when that is raised", async () => {
    await using inbox = await AlertInbox.start();
    await using broker = await startBroker(inbox, ["query.samplesMax=1000"]);
    const isFiringAfterQueries = async (): Promise<boolean> => {
      for (const query of ["sum_over_time(vector(1)[1h:1s])", "invalid{"]) await select(broker, query);
      return inbox.firing.includes("MonQueriesFailing");
    };
    await expect.poll(isFiringAfterQueries, waiting).toBe(true);
    const { annotations } = await inbox.fires("MonQueriesFailing");
    expect(annotations.summary).toMatch(/^[\d.]+% of the queries to broker a fail$/);
    await broker.admin.changeConfig({ set: { "query.samplesMax": "1000000" } });
    await expect.poll(isFiringAfterQueries, waiting).toBe(false);
  });
});
