import { beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import type { SentSeries } from "../../../tools/harness/encode-write.ts";
import { histogramOf } from "../../../tools/harness/histograms.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { writeBody } from "../../../tools/harness/write-body.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const isFull = process.env.MON_TEST === "full";
const minuteMs = 60_000;
const endMs = Math.floor(Date.now() / minuteMs) * minuteMs - 10 * minuteMs;
const ids = ["a", "b", "c"];
const settings = ["query.cacheBytesMax=0", "alerts.starterRules=false", "store.retentionMs=30d"];
const flagsOf = (all: string[]) => all.flatMap((setting) => ["--set", setting]);

/** The series of 30 hosts at some minutes before the end. Two of the hosts share an instance. */
function fleet(minutes: readonly number[]): SentSeries[] {
  return Array.from({ length: 30 }, (_, host): SentSeries[] => {
    const target = { host_name: `web-${host}`, instance: `pod-${host || 1}:80`, region: `r${host % 3}` };
    const samplesOf = (valueAt: (minute: number) => number) =>
      minutes.map((minute) => [endMs - minute * minuteMs - host, valueAt(minute)] as const);
    const histograms = minutes
      .filter((minute) => minute < 30)
      .map((minute) => ({
        timestampMs: endMs - minute * minuteMs,
        histogram: histogramOf(
          { 1: 60 - 2 * minute, [2 + (host % 4)]: 90 - 2 * minute },
          { negative: { 0: 1 } },
        ),
      }));
    return [
      {
        labels: { __name__: "requests_total", ...target },
        samples: samplesOf((minute) => ((999 - minute) * (host + 1)) % 7_001),
      },
      {
        labels: { __name__: "load", ...target },
        samples: samplesOf((minute) => ((minute * 37 + host) % 101) / 10),
      },
      { labels: { __name__: "latency", ...target }, samples: [], histograms },
    ];
  })
    .flat()
    .filter(({ samples, histograms = [] }) => samples.length + histograms.length > 0);
}

const queries = [
  "load",
  "avg by (region) (rate(requests_total[5m]))",
  "sum(increase(requests_total[11h]))",
  "sum(sum_over_time(load[2h])) / sum(count_over_time(load[2h]))",
  "topk(3, max_over_time(load[7h] offset 1m))",
  "count(requests_total / load > 100)",
  "min_over_time(min(load)[1h:7m])",
  "histogram_quantile(0.9, sum by (region) (rate(latency[10m])))",
  "quantile_over_time(2, load[3m])",
];

async function write({ httpUrl }: BrokerProcess, series: SentSeries[]): Promise<void> {
  const headers = { "content-type": "application/x-protobuf", "content-encoding": "snappy" };
  const request = { method: "POST", headers, body: new Uint8Array(writeBody(series)) };
  await vi.waitFor(async () => {
    const response = await fetch(`${httpUrl}/api/v1/write`, request);
    const text = await response.text();
    expect([response.status, text]).toEqual([204, ""]);
  }, waiting);
}

/** Returns the responses to a query at one time and over a range, with values rounded to 12 digits. */
async function responsesOf({ httpUrl }: BrokerProcess, query: string) {
  const end = endMs / 1_000;
  const rounded = (_: string, value: unknown) =>
    typeof value === "string" && Number.isFinite(Number(value))
      ? (Number(value) * Math.SQRT2).toPrecision(12)
      : value;
  const paths = [`query?time=${end}`, `query_range?start=${end - 36_000}&end=${end}&step=3600`];
  return await Promise.all(
    paths.map(async (path) =>
      JSON.parse(
        await (await fetch(`${httpUrl}/api/v1/${path}&query=${encodeURIComponent(query)}`)).text(),
        rounded,
      ),
    ),
  );
}

/** On a busy machine, members may suspect each other. Their responses then say that they may be incomplete. */
function completeResponsesOf(member: BrokerProcess, query: string) {
  return vi.waitFor(async () => {
    const responses = await responsesOf(member, query);
    expect(JSON.stringify(responses)).not.toContain("may be incomplete");
    return responses;
  }, waiting);
}

async function divisionsOf({ httpUrl }: BrokerProcess): Promise<number> {
  return metricValue(await (await fetch(`${httpUrl}/metrics`)).text(), "mon_query_divisions_total", {
    outcome: "divided",
  });
}

describe.each(isFull ? ["embedded", "redis"] : ["embedded"])("three brokers with the store %s", (store) => {
  let alone: BrokerProcess;
  let cluster: BrokerCluster;

  async function writeToBoth(minutes: readonly number[]): Promise<void> {
    await Promise.all([alone, cluster.broker("a")].map((broker) => write(broker, fleet(minutes))));
  }

  async function expectEqualResults(nodeId: string): Promise<void> {
    const member = cluster.broker(nodeId);
    for (const query of queries) {
      const expected = await responsesOf(alone, query);
      expect(expected[0].data.result, query).not.toEqual([]);
      // Every response has to be right, but a busy machine may keep one from being divided.
      for (let attempt = 1; ; attempt++) {
        const before = await divisionsOf(member);
        expect(await completeResponsesOf(member, query), query).toEqual(expected);
        if ((await divisionsOf(member)) >= before + 2) break;
        expect(attempt, `${query} is not divided`).toBeLessThan(50);
      }
    }
  }

  beforeAll(async () => {
    await using stack = new AsyncDisposableStack();
    const own = store === "redis" ? [...redisSettings(stack.use(await startDeployment("standalone")))] : [];
    alone = stack.use(await BrokerProcess.start({ args: flagsOf(settings) }));
    cluster = stack.use(await BrokerCluster.start(ids, flagsOf([...settings, ...own])));
    await cluster.settled(ids);
    await cluster.cleared("c");
    await writeToBoth(Array.from({ length: 360 }, (_, i) => 720 - 2 * i));
    // A delete flushes the journals, so that long ranges are read from summaries.
    await fetch(`${cluster.broker("a").httpUrl}/api/v1/admin/tsdb/delete_series?match[]=nothing`, {
      method: "POST",
    });
    await writeToBoth([0.5]);
    const started = stack.move();
    return () => started.disposeAsync();
  });

  it("divide queries, and have the results of a standalone broker (R23)", () => expectEqualResults("c"));

  it("divide the queries of rules", async () => {
    const { alerts } = cluster.broker("a");
    const divisions = () => Promise.all(ids.map((id) => divisionsOf(cluster.broker(id))));
    const before = await divisions();
    const rules = [{ record: "loaded", expr: "count(last_over_time(load[2h]))" }];
    await alerts.applyRules({
      name: "mine",
      text: JSON.stringify({ groups: [{ name: "mine", interval: "1s", rules }] }),
    });
    await expect.poll(divisions, waiting).not.toEqual(before);
    const url = `${cluster.broker("c").httpUrl}/api/v1/query?query=loaded`;
    await expect
      .poll(async () => (await fetch(url)).json(), waiting)
      .toMatchObject({ data: { result: [{ value: [expect.anything(), "30"] }] } });
    await alerts.removeRules({ name: "mine" });
  });

  it("report the error of a standalone broker when a part fails", async () => {
    const query = 'sum(rate({__name__=~"load|requests_total"}[5m]))';
    const [response] = await responsesOf(cluster.broker("c"), query);
    expect(response).toMatchObject({
      errorType: "execution",
      error: expect.stringContaining("same labelset"),
    });
  });

  it("do so while one is dead, and when it returns without the samples that it missed (P3, P5)", async () => {
    await cluster.broker("b").kill();
    await writeToBoth([150.5]);
    await expectEqualResults("c");
    await writeToBoth([0]);
    await cluster.restart("b");
    await cluster.settled(ids);
    await expectEqualResults("b");
  });

  it.runIf(store === "embedded" && isFull)(
    "list, count and read many series as a standalone broker does, also while one is dead",
    async () => {
      const podsOf = (first: number, count: number) =>
        Array.from(
          { length: count },
          (_, i): SentSeries => ({
            labels: { __name__: `pod_${i % 7}`, instance: `node-${i % 12}:80`, pod: `pod-${first + i}` },
            samples: [[endMs, 1]],
          }),
        );
      const countsOf = async ({ httpUrl, query }: BrokerProcess) => {
        const get = async (path: string, init?: RequestInit) =>
          JSON.parse(await (await fetch(`${httpUrl}/${path}`, init)).text());
        const isOfPods = ({ name }: { name: string }) => name.startsWith("pod_");
        const call = { method: "POST", headers: { "content-type": "application/json" }, body: "{}" };
        const body = JSON.stringify({ startMs: endMs, endMs: endMs + 1, selector: '{pod=~".+"}' });
        const changes = await get("mon.v1.ChangeService/FindChanges", { ...call, body });
        const { largest } = (await get("mon.v1.UsageService/GetUsage", call)).metrics;
        return [
          (await query.listMetrics({})).metrics.filter(isOfPods),
          (await get("api/v1/status/tsdb")).data.seriesCountByMetricName.filter(isOfPods),
          largest.filter(isOfPods).map(({ name, series }: Record<string, unknown>) => [name, series]),
          [changes.seriesExamined],
        ];
      };
      const writeAndCompare = async (series: SentSeries[]) => {
        await Promise.all([alone, cluster.broker("a")].map((broker) => write(broker, series)));
        const expected = await countsOf(alone);
        expect(expected.map(({ length }) => length)).toEqual([7, 7, 7, 1]);
        expect(expected[3][0]).toBeGreaterThanOrEqual(48_000);
        expect(await countsOf(cluster.broker("c"))).toEqual(expected);
      };
      await writeAndCompare(podsOf(0, 48_000));
      await cluster.broker("b").kill();
      await writeAndCompare(podsOf(48_000, 5));
    },
  );
});
