import { once } from "node:events";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join, resolve } from "node:path";
import { buffer } from "node:stream/consumers";
import { createClient } from "@connectrpc/connect";
import { FleetService } from "@mon/proto";
import { OTLPMetricExporter } from "@opentelemetry/exporter-metrics-otlp-proto";
import { resourceFromAttributes } from "@opentelemetry/resources";
import { MeterProvider, PeriodicExportingMetricReader } from "@opentelemetry/sdk-metrics";
import { expect, it, vi } from "vitest";
import { freePorts } from "../../../tools/harness/free-port.ts";
import { Program } from "../../../tools/harness/program.ts";
import { extractRelease, hasCommit, lastRelease } from "../../../tools/harness/release-sources.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { type Answer, samplesOf } from "./support/prometheus.ts";

const programs = resolve(import.meta.dirname, "../../../.mon");
const canRun =
  process.env.MON_TEST === "full" && existsSync(join(programs, "vmagent")) && hasCommit(lastRelease);
const patient = { timeout: 180_000, interval: 500 };
const ids = ["a", "b", "c"];

async function serve(listener: RequestListener): Promise<{ readonly address: string } & Disposable> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => void server.close().closeAllConnections(),
  };
}

/** Sends writes to the brokers in turn, and loses every fifth response, so that its sender repeats a request that was stored. */
class Balancer {
  isDown = false;
  /** The responses with which brokers have turned samples away permanently. */
  readonly rejections: string[] = [];
  #requests = 0;

  listenerFor(cluster: BrokerCluster): RequestListener {
    return async (request, response) => {
      const number = this.#requests++;
      try {
        const body = await buffer(request);
        if (this.isDown) throw new Error("the balancer is down");
        const { "content-type": type = "", "content-encoding": encoding } = request.headers;
        const answer = await fetch(cluster.broker(ids[number % ids.length]!).httpUrl + request.url, {
          method: "POST",
          headers: { "content-type": type, ...(encoding && { "content-encoding": encoding }) },
          body,
        });
        const text = await answer.text();
        if (answer.status >= 400 && answer.status < 500) this.rejections.push(text);
        response.writeHead(number % 5 === 0 ? 503 : answer.status).end();
      } catch {
        response.writeHead(503).end();
      }
    };
  }
}

it.runIf(canRun)(
  "Prometheus, an HA pair, vmagent and an SDK get no rejection or alert through an upgrade, retries, backlogs and restarts",
  { timeout: 900_000 },
  async () => {
    await using temp = await TempDirectory.create();
    await using old = await TempDirectory.create();
    await extractRelease(lastRelease, old.path);
    await using cluster = await BrokerCluster.start([]);
    for (const nodeId of ids) {
      cluster.sources.set(nodeId, old.path);
      await cluster.add(nodeId);
    }
    await cluster.settled(ids);
    const balancer = new Balancer();
    using front = await serve(balancer.listenerFor(cluster));
    let scrapes = 0;
    using exporter = await serve((_request, response) =>
      response.end(`queue_length 10\n# TYPE scrapes_total counter\nscrapes_total ${++scrapes}\n`),
    );
    const afterSeconds = async (seconds: number): Promise<void> => {
      const wanted = scrapes + 4 * seconds;
      await vi.waitUntil(() => scrapes >= wanted, patient);
    };

    const url = `http://${front.address}/api/v1/write`;
    const jobOf = (job: string): string =>
      `scrape_configs: [{ job_name: ${job}, static_configs: [{ targets: ['${exporter.address}'], labels: { instance: ${job}-1 } }] }]`;
    await using running = new AsyncDisposableStack();
    const startPrometheus = async (name: string, job: string, labels: string) => {
      await writeFile(
        join(temp.path, `${name}.yml`),
        `global: { scrape_interval: 1s, evaluation_interval: 1s, external_labels: { ${labels} } }\n${jobOf(job)}
rule_files: [rules.yml]
remote_write: [{ url: '${url}', queue_config: { batch_send_deadline: 200ms, min_backoff: 50ms, max_backoff: 1s } }]`,
      );
      const { program, found } = await Program.start(
        join(programs, "promtool/bin/prometheus"),
        ["--web.listen-address=127.0.0.1:0", `--config.file=${name}.yml`, `--storage.tsdb.path=${name}`],
        { cwd: temp.path, until: /msg="Listening on" address=(\S+)/ },
      );
      return { program: running.use(program), url: `http://${found}` };
    };
    const [vmagentPort] = await freePorts(1);
    const startVmagent = async (): Promise<Program> => {
      await writeFile(join(temp.path, "vmagent.yml"), `global: { scrape_interval: 1s }\n${jobOf("vmagent")}`);
      const { program } = await Program.start(
        join(programs, "vmagent/bin/vmagent"),
        [
          `-httpListenAddr=127.0.0.1:${vmagentPort}`,
          "-promscrape.config=vmagent.yml",
          `-remoteWrite.url=${url}`,
        ],
        { cwd: temp.path, until: /starting http server/ },
      );
      return running.use(program);
    };
    const startService = (): MeterProvider => {
      const exporter = new OTLPMetricExporter({ url: `http://${front.address}/v1/metrics` });
      const provider = new MeterProvider({
        resource: resourceFromAttributes({ "service.name": "sdk", "service.instance.id": "sdk-1" }),
        readers: [new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 1_000 })],
      });
      const meter = provider.getMeter("shop", "1.0.0");
      meter.createObservableGauge("queue.length").addCallback((result) => result.observe(10));
      meter.createObservableCounter("scrapes").addCallback((result) => result.observe(scrapes));
      running.defer(() => provider.shutdown().catch(() => {}));
      return provider;
    };
    await writeFile(
      join(temp.path, "rules.yml"),
      "groups: [{ name: a, rules: [{ record: 'job:scrapes:sum', expr: 'sum by (job) (scrapes_total)' }] }]",
    );
    const single = await startPrometheus("single", "single", "");
    const startReplica = (name: string) => startPrometheus(name, "pair", `cluster: eu, __replica__: ${name}`);
    const [left] = [await startReplica("left"), await startReplica("right")];
    const vmagent = await startVmagent();
    const service = startService();
    const startMs = Date.now();
    const restart = async (nodeId: string): Promise<void> => {
      await cluster.restart(nodeId);
      await cluster.settled(ids);
      await afterSeconds(3);
    };
    await afterSeconds(15);

    for (const nodeId of ids) {
      await cluster.broker(nodeId).stop();
      cluster.sources.delete(nodeId);
      await restart(nodeId);
    }
    // The labels change 15 seconds after the last upgrade, and the backlog spans that moment.
    await afterSeconds(8);
    balancer.isDown = true;
    await afterSeconds(8);
    balancer.isDown = false;
    await afterSeconds(25);
    const settledMs = Date.now();
    await cluster.broker("b").kill();
    await restart("b");
    await Promise.all([
      left.program.stop("SIGTERM"),
      vmagent.stop("SIGTERM"),
      service.shutdown().catch(() => {}),
    ]);
    await Promise.all([startReplica("left"), startVmagent(), startService()]);
    await afterSeconds(20);
    const end = Math.floor(Date.now() / 1_000);
    await afterSeconds(10);

    expect(balancer.rejections).toEqual([]);
    const samples = await samplesOf(single.url, '{job="single"}[1h]', end);
    for (const { httpUrl, transport, alerts } of cluster.brokers.values()) {
      const { groups } = await createClient(FleetService, transport).listRejections({});
      expect(groups.filter(({ effect }) => effect !== "refused")).toEqual([]);
      await vi.waitFor(
        async () => expect(await samplesOf(httpUrl, '{job="single"}[1h]', end)).toEqual(samples),
        patient,
      );
      const valuesOf = async (query: string, fromMs: number): Promise<Record<string, number[]>> => {
        const range = new URLSearchParams({
          query,
          start: `${Math.ceil(fromMs / 1_000)}`,
          end: `${end}`,
          step: "1",
        });
        const { data } = (await (await fetch(`${httpUrl}/api/v1/query_range?${range}`)).json()) as Answer;
        return Object.fromEntries(
          data.result.map(({ metric, values }) => [
            Object.values(metric).join(),
            [...new Set(values.map(([, value]) => Number(value)))],
          ]),
        );
      };
      const once = { single: [10], vmagent: [10], sdk: [10] };
      expect(await valuesOf('sum by (job) (queue_length{job!="pair"})', startMs)).toEqual(once);
      // The last release stores both replicas of the pair.
      expect(await valuesOf("sum by (job) (queue_length)", settledMs)).toEqual({ ...once, pair: [10] });
      expect(await valuesOf("sum(resets(scrapes_total[1h]))", settledMs)).toEqual({ "": [0] });
      const history = await alerts.listAlertHistory({ startMs: BigInt(startMs) });
      const fired = history.alerts.filter(({ periods }) => periods.some(({ firedAtMs }) => firedAtMs > 0n));
      expect(fired.map(({ labels }) => labels.alertname).filter((name) => name !== "MonWatchdog")).toEqual(
        [],
      );
    }
  },
);
