import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { OTLPMetricExporter } from "@opentelemetry/exporter-metrics-otlp-proto";
import { MeterProvider, PeriodicExportingMetricReader } from "@opentelemetry/sdk-metrics";
import { describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { freePorts } from "../../../tools/harness/free-port.ts";
import { Program } from "../../../tools/harness/program.ts";
import { programFolder } from "../../../tools/harness/programs.ts";
import { extractRelease, hasCommit, lastRelease } from "../../../tools/harness/release-sources.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { writeBody } from "../../../tools/harness/write-body.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { monctl } from "./support/monctl.ts";

async function valuesOf({ httpUrl }: BrokerProcess, query: string, atMs = Date.now()): Promise<number[]> {
  const response = await fetch(
    `${httpUrl}/api/v1/query?${new URLSearchParams({ query, time: `${atMs / 1_000}` })}`,
  );
  const { data } = (await response.json()) as { data: { result: { value: [number, string] }[] } };
  return data.result.map(({ value }) => Number(value[1]));
}

/** Sends a counter and an exponential histogram by OTLP, and one gauge from both replicas of a pair. */
async function send({ httpUrl }: BrokerProcess, atMs: number): Promise<void> {
  const point = { startTimeUnixNano: "1000000", timeUnixNano: `${atMs}000000` };
  const buckets = { count: 1, positive: { bucketCounts: [1] } };
  const metrics = [
    {
      name: "orders",
      sum: { isMonotonic: true, aggregationTemporality: 2, dataPoints: [{ ...point, asInt: 7 }] },
    },
    {
      name: "rows",
      exponentialHistogram: { aggregationTemporality: 2, dataPoints: [{ ...point, ...buckets }] },
    },
  ];
  const body = JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ scope: { name: "app" }, metrics }] }] });
  const headers = { "content-type": "application/json" };
  expect(await (await fetch(`${httpUrl}/v1/metrics`, { method: "POST", headers, body })).json()).toEqual({});
  for (const __replica__ of ["a", "b"]) {
    const labels = { __name__: "queue", __replica__, cluster: "eu", instance: "web-1" };
    const write = writeBody([{ labels, samples: [[atMs, 10]] }]);
    expect((await fetch(`${httpUrl}/api/v1/write`, { method: "POST", body: write })).status).toBe(204);
  }
}

describe.runIf(hasCommit(lastRelease))("an upgrade from the last release", { timeout: 600_000 }, () => {
  it("changes the labels of a standalone broker at one timestamp, and ends the former series", async () => {
    await using temp = await TempDirectory.create();
    await extractRelease(lastRelease, temp.path);
    const dataDir = join(temp.path, "data");
    await using old = await BrokerProcess.start({ dataDir, sources: temp.path });
    const beforeMs = Date.now();
    await send(old, beforeMs);
    await old.stop();
    await using upgraded = await BrokerProcess.start({ dataDir });
    await upgraded.logged("the labels of OTLP streams and HA pairs change at this timestamp");
    const afterMs = Date.now() + 6_000;
    await upgraded.stop();
    await using broker = await BrokerProcess.start({ dataDir });
    for (const atMs of [beforeMs, afterMs, afterMs]) await send(broker, atMs);
    const sums =
      'label_replace({__name__=~"orders_total|queue|rows_count"}, "name", "$1", "__name__", "(.*)")';
    const query = `sort(sum by (name) (${sums}))`;
    expect(await valuesOf(broker, query, beforeMs)).toEqual([1, 7, 20]);
    expect(await valuesOf(broker, query, afterMs)).toEqual([1, 7, 10]);
    expect(await valuesOf(broker, 'orders_total{otel_scope_name="app"}', afterMs)).toEqual([7]);
  });

  it.runIf(process.env.MON_TEST === "full")(
    "rolls under Prometheus, vmagent and an OpenTelemetry SDK",
    async () => {
      await using temp = await TempDirectory.create();
      await extractRelease(lastRelease, temp.path);
      const ids = ["a", "b", "c"];
      const ports = await freePorts(ids.length);
      const portOf = (id: string) => ["--http-port", `${ports[ids.indexOf(id)]}`];
      await using cluster = await BrokerCluster.start([]);
      for (const id of ids) {
        cluster.sources.set(id, temp.path);
        await cluster.add(id, portOf(id));
      }
      await cluster.settled(ids);
      await using target = createServer((_, response) => response.end("queue 10\n"));
      await once(target.listen(0, "127.0.0.1"), "listening");
      const jobs = `scrape_configs: [{ job_name: q, static_configs: [{ targets: ["127.0.0.1:${(target.address() as AddressInfo).port}"] }] }]`;
      await using running = new AsyncDisposableStack();
      for (const [i, id] of ["a", "b"].entries()) {
        const url = `${cluster.broker(id).httpUrl}/api/v1/write`;
        const globalOf = (labels: string) =>
          `global: { scrape_interval: 1s, external_labels: { ${labels} } }\n${jobs}\n`;
        const own = globalOf(`cluster: eu, prometheus_replica: prometheus-k8s-shard-1-${i}`);
        await writeFile(join(temp.path, `p${i}.yml`), `${own}remote_write: [{ url: "${url}" }]`);
        await writeFile(join(temp.path, `v${i}.yml`), globalOf(`cluster: us, prometheus_replica: r${i}`));
        const prometheus = await Program.start(
          join(programFolder("promtool"), "bin/prometheus"),
          [`--config.file=p${i}.yml`, `--storage.tsdb.path=p${i}`, "--web.listen-address=127.0.0.1:0"],
          { cwd: temp.path, until: /Listening on/ },
        );
        running.use(prometheus.program);
        const vmagent = await Program.start(
          join(programFolder("vmagent"), "bin/vmagent"),
          [
            `-promscrape.config=v${i}.yml`,
            `-remoteWrite.url=${url}`,
            `-remoteWrite.tmpDataPath=v${i}`,
            "-httpListenAddr=127.0.0.1:0",
          ],
          { cwd: temp.path, until: /started vmagent/ },
        );
        running.use(vmagent.program);
        const exporter = new OTLPMetricExporter({ url: `${cluster.broker(id).httpUrl}/v1/metrics` });
        const meters = new MeterProvider({
          readers: [new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 1_000 })],
        });
        running.defer(() => meters.shutdown());
        meters
          .getMeter("app")
          .createCounter("orders")
          .add(100 * 10 ** i);
      }
      const sums = () => valuesOf(cluster.broker("c"), "sort(sum by (cluster) (queue) or sum(orders_total))");
      await expect.poll(sums, waiting).toEqual([20, 20, expect.any(Number)]);

      for (const id of ids) {
        await cluster.broker(id).stop();
        cluster.sources.delete(id);
        await cluster.startWith(id, ["--peer-port", `${cluster.broker(id).peerPort}`, ...portOf(id)]);
        await cluster.settled(ids);
      }
      await expect.poll(sums, { timeout: 90_000, interval: 500 }).toEqual([10, 10, 1_100]);
      // Each series has one sample a second, although its replicas write to different brokers.
      const counts = () => valuesOf(cluster.broker("c"), "count_over_time(queue[10s] offset 10s) and queue");
      await expect.poll(counts, { timeout: 90_000, interval: 500 }).toEqual([10, 10]);
      expect(await monctl(cluster.broker("c"), "rejections")).not.toMatch(/ rejected /);
    },
  );
});
