import { describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const timeout = 300_000;
const set = (...settings: string[]): string[] => settings.flatMap((setting) => ["--set", setting]);
const isFull = process.env.MON_TEST === "full";
const switchedFault = import.meta.resolve("./support/switched-fault.ts");

async function metricOf({ httpUrl }: BrokerProcess, name: string, labels = {}): Promise<number> {
  return metricValue(await (await fetch(`${httpUrl}/metrics`)).text(), name, labels);
}

async function select({ httpUrl }: BrokerProcess, query: string): Promise<unknown> {
  return await (await fetch(`${httpUrl}/api/v1/query?${new URLSearchParams({ query })}`)).json();
}

describe("the canary", { timeout }, () => {
  async function nextSuccess(broker: BrokerProcess): Promise<void> {
    const successes = () => metricOf(broker, "mon_canary_checks_total", { result: "ok" });
    const before = await successes();
    await expect.poll(successes, waiting).toBeGreaterThan(before);
  }

  /** Deletes the samples of all canaries through the first broker, between two successful checks. */
  async function expectNoLossByDelete(brokers: readonly BrokerProcess[]): Promise<void> {
    await Promise.all(brokers.map(nextSuccess));
    const first = brokers[0]!;
    const stored = `count(mon_canary_timestamp_seconds @ ${Date.now() / 1_000})`;
    const result = [{ value: [expect.any(Number), `${brokers.length}`] }];
    expect(await select(first, stored)).toMatchObject({ data: { result } });
    const url = `${first.httpUrl}/api/v1/admin/tsdb/delete_series?match[]=mon_canary_timestamp_seconds`;
    expect((await fetch(url, { method: "POST" })).status).toBe(204);
    expect(await select(first, stored)).toMatchObject({ data: { result: [] } });
    await Promise.all(brokers.map(nextSuccess));
    for (const broker of brokers)
      expect(await metricOf(broker, "mon_canary_checks_total", { result: "verify" })).toBe(0);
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
    await expectNoLossByDelete([...cluster.brokers.values()]);
  });
});

describe.runIf(isFull)("the starter rule", { timeout }, () => {
  /** Switches a fault on until an alert fires, and off until it ends. @returns the alert's summary */
  async function summaryDuring(fault: string, alert: string): Promise<string | undefined> {
    await using inbox = await AlertInbox.start();
    await using broker = await BrokerProcess.start({
      args: ["--node-id", "a", ...inbox.args],
      preload: [...inbox.preload, switchedFault],
      env: { FAULT: fault },
    });
    broker.signal("SIGUSR2");
    const { annotations } = await inbox.fires(alert);
    broker.signal("SIGUSR2");
    await inbox.ends(alert);
    return annotations.summary;
  }

  it("MonCanaryFailing fires when the store loses writes, and ends when it keeps them", async () => {
    expect(await summaryDuring("store", "MonCanaryFailing")).toContain("broker a has lost or changed");
  });

  it("MonCpuBusy fires when the main thread is always busy, and ends when it is idle", async () => {
    expect(await summaryDuring("cpu", "MonCpuBusy")).toMatch(/^broker a uses [\d.]+% of the CPU/);
  });

  it("MonMemoryFull fires when the process fills its limit, and ends when the memory is freed", async () => {
    expect(await summaryDuring("memory", "MonMemoryFull")).toMatch(/^broker a uses [\d.]+% of its memory/);
  });

  it("MonQueriesFailing fires when queries exceed a limit, and ends when that is raised", async () => {
    await using inbox = await AlertInbox.start();
    const args = ["--node-id", "a", ...inbox.args, ...set("query.samplesMax=1000")];
    await using broker = await BrokerProcess.start({ args, preload: inbox.preload });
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
