import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { expect, it, vi } from "vitest";
import { Program } from "../../../tools/harness/program.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { type Answer, samplesOf } from "./support/prometheus.ts";

const programs = resolve(import.meta.dirname, "../../../.mon");
const isFull = process.env.MON_TEST === "full" && existsSync(join(programs, "vmagent"));
const timeout = 900_000;
const patient = { ...waiting, timeout: 300_000, interval: 1_000 };
const ids = ["a", "b", "c"];

async function startCluster(): Promise<BrokerCluster> {
  const cluster = await BrokerCluster.start(ids);
  await cluster.settled(ids);
  return cluster;
}

/** Starts a broker that was killed, on its ports. */
async function restart(cluster: BrokerCluster, nodeId: string): Promise<void> {
  const { grpcPort, httpPort, peerPort } = cluster.broker(nodeId);
  const ports = ["--grpc-port", grpcPort, "--http-port", httpPort, "--peer-port", peerPort];
  await cluster.startWith(nodeId, ports.map(String));
}

/** The answer to a range query with a step of a second, by the series' labels. */
async function rangeOf(
  url: string,
  query: string,
  start: number,
  end: number,
): Promise<Map<string, unknown>> {
  const parameters = new URLSearchParams({ query, start: `${start}`, end: `${end}`, step: "1" });
  const { data } = (await (await fetch(`${url}/api/v1/query_range?${parameters}`)).json()) as Answer;
  return new Map(
    data.result.map(({ metric, values }) => [JSON.stringify(Object.entries(metric).sort()), values]),
  );
}

/** Compares series by series, because a diff of all of them takes minutes to print. */
function expectSame(found: ReadonlyMap<string, unknown>, wanted: ReadonlyMap<string, unknown>): void {
  for (const [series, values] of wanted) expect(found.get(series), series).toEqual(values);
  expect(found.size).toBe(wanted.size);
}

/** Checks that queries typical of the node_exporter dashboard return the same from mon as from Prometheus. */
async function expectDashboard(
  mon: string,
  prometheus: string,
  instance: string,
  time: number,
): Promise<void> {
  const ask = async (url: string, path: string, parameters: Record<string, string>) =>
    ((await (await fetch(`${url}/api/v1/${path}?${new URLSearchParams(parameters)}`)).json()) as Answer).data;
  for (const label of ["job", "nodename", "instance"]) {
    const of = (url: string) =>
      ask(url, `label/${label}/values`, { "match[]": 'node_uname_info{job="node"}' });
    expect(await of(mon), label).toEqual(await of(prometheus));
  }
  const own = `instance="${instance}",job="node"`;
  const cores = `count(count(node_cpu_seconds_total{${own}}) by (cpu))`;
  const panels = [
    `100 * (1 - avg(rate(node_cpu_seconds_total{mode='idle',${own}}[1h])))`,
    `sum by (instance) (irate(node_cpu_seconds_total{${own},mode!="idle"}[1h])) / on (instance) group_left sum by (instance) (irate(node_cpu_seconds_total{${own}}[1h]))`,
    `scalar(node_load1{${own}}) * 100 / ${cores}`,
    `(1 - node_memory_MemAvailable_bytes{${own}} / node_memory_MemTotal_bytes{${own}}) * 100`,
    `node_filesystem_size_bytes{${own},device!~'rootfs'} - node_filesystem_avail_bytes{${own},device!~'rootfs'}`,
    `irate(node_network_receive_bytes_total{${own},device=~"[a-z]+[0-9]*"}[1h]) * 8`,
    `node_time_seconds{${own}} - node_boot_time_seconds{${own}}`,
  ];
  for (const query of panels) {
    const of = async (url: string) => {
      const { result } = await ask(url, "query_range", {
        query,
        start: `${time}`,
        end: `${time}`,
        step: "60",
      });
      return result.map(({ metric, values }) => [metric, Number(values[0]![1]).toPrecision(9)]);
    };
    const wanted = await of(prometheus);
    expect(wanted, query).not.toEqual([]);
    expect(await of(mon), query).toEqual(wanted);
  }
}

it.runIf(isFull)(
  "three brokers have all that Prometheus scrapes of node_exporter, though two were killed in turn",
  { timeout },
  async () => {
    await using temp = await TempDirectory.create();
    await using cluster = await startCluster();
    const options = { cwd: temp.path, until: /msg="Listening on" address=(\S+)/ };
    const listen = "--web.listen-address=127.0.0.1:0";
    const exporter = await Program.start(
      join(programs, "node-exporter/bin/prometheus-node-exporter"),
      [listen],
      options,
    );
    await using _exporter = exporter.program;
    const queue = "{ batch_send_deadline: 200ms, min_backoff: 50ms, max_backoff: 1s }";
    await writeFile(
      join(temp.path, "prometheus.yml"),
      `global: { scrape_interval: 2s }
scrape_configs: [{ job_name: node, static_configs: [{ targets: ['${exporter.found}'] }] }]
remote_write: [{ url: '${cluster.broker("a").httpUrl}/api/v1/write', queue_config: ${queue} }]
`,
    );
    const start = Math.floor(Date.now() / 1_000);
    const prometheus = await Program.start(
      join(programs, "promtool/bin/prometheus"),
      [listen, "--config.file=prometheus.yml", "--storage.tsdb.path=data"],
      options,
    );
    await using _prometheus = prometheus.program;
    const url = `http://${prometheus.found}`;
    const scrapesAt = async (server: string): Promise<number> =>
      [...(await samplesOf(server, "up[1h]", Date.now() / 1_000)).values()][0]?.length ?? 0;
    const threeMore = async (server: string): Promise<void> => {
      const before = await vi.waitFor(() => scrapesAt(server), patient);
      await vi.waitFor(async () => expect(await scrapesAt(server)).toBeGreaterThan(before + 2), patient);
    };
    await threeMore(cluster.broker("c").httpUrl);
    // Prometheus writes to the first.
    for (const nodeId of ["a", "b"]) {
      await cluster.broker(nodeId).kill();
      await threeMore(url);
      await restart(cluster, nodeId);
      await cluster.settled(ids);
    }
    const end = Math.floor(Date.now() / 1_000);
    await threeMore(url);

    const all = '{job="node"}';
    const [samples, steps] = [await samplesOf(url, `${all}[1h]`, end), await rangeOf(url, all, start, end)];
    expect(samples.size).toBeGreaterThan(100);
    for (const { httpUrl } of cluster.brokers.values()) {
      await vi.waitFor(async () => expectSame(await samplesOf(httpUrl, `${all}[1h]`, end), samples), patient);
      expectSame(await rangeOf(httpUrl, all, start, end), steps);
    }
    await expectDashboard(cluster.broker("b").httpUrl, url, exporter.found, end);
  },
);

it.runIf(isFull)(
  "three brokers have two hours of vmagent's backlog, though one was killed while it came, and vmalert goes by them",
  { timeout },
  async () => {
    await using temp = await TempDirectory.create();
    await using cluster = await startCluster();
    const [a, c] = [cluster.broker("a").httpUrl, cluster.broker("c").httpUrl];
    const options = { cwd: temp.path, until: /starting http server at http:\/\/([^/]+)\// };
    await cluster.broker("a").kill();
    const agent = await Program.start(
      join(programs, "vmagent/bin/vmagent"),
      [
        ...["-httpListenAddr=127.0.0.1:18430", "-remoteWrite.tmpDataPath=queue"],
        // With this rate limit, sending the backlog takes some seconds.
        ...[`-remoteWrite.url=${a}/api/v1/write`, "-remoteWrite.rateLimit=100000"],
      ],
      options,
    );
    await using _agent = agent.program;
    const end = Math.floor(Date.now() / 1_000);
    const times = Array.from({ length: 480 }, (_, i) => end - (479 - i) * 15);
    const series = Array.from({ length: 200 }, (_, i) => ({ instance: `web-${i % 10}:9100`, part: `${i}` }));
    const valueAt = (time: number, place: number): number => (time % 10_000) + place * 10_000;
    for (const time of times) {
      const lines = series.map(
        ({ instance, part }, i) =>
          `work_total{instance="${instance}",part="${part}"} ${valueAt(time, i)} ${time}000\n`,
      );
      const sent = await fetch(`http://${agent.found}/api/v1/import/prometheus`, {
        method: "POST",
        body: lines.join(""),
      });
      expect(sent.status).toBe(204);
    }
    await restart(cluster, "a");
    await vi.waitFor(async () => expect((await samplesOf(c, 'work_total{part="0"}[3h]', end)).size).toBe(1), {
      ...patient,
      interval: 100,
    });
    await cluster.broker("b").kill();
    await restart(cluster, "b");
    await cluster.settled(ids);

    for (const [instance, places] of Map.groupBy(series.keys(), (i) => series[i]!.instance)) {
      const wanted = new Map(
        places.map((i) => [
          JSON.stringify(Object.entries({ __name__: "work_total", ...series[i] })),
          times.map((time) => [time, `${valueAt(time, i)}`]),
        ]),
      );
      const query = `work_total{instance="${instance}"}[3h]`;
      for (const { httpUrl } of cluster.brokers.values())
        await vi.waitFor(async () => expectSame(await samplesOf(httpUrl, query, end), wanted), patient);
    }

    await writeFile(
      join(temp.path, "rules.yml"),
      "groups: [{ name: a, interval: 1s, rules: [{ alert: Worked, expr: 'count_over_time(work_total{part=\"0\"}[3h]) == 480' }] }]\n",
    );
    const alerts = await Program.start(
      join(programs, "vmagent/bin/vmalert"),
      // No receiver handles the alerts; they are only stored as series.
      [
        "-rule=rules.yml",
        "-httpListenAddr=127.0.0.1:18881",
        `-notifier.url=${c}`,
        `-datasource.url=${c}`,
        `-remoteWrite.url=${a}`,
      ],
      options,
    );
    await using _alerts = alerts.program;
    await vi.waitFor(async () => {
      const firing = 'ALERTS{alertname="Worked",alertstate="firing"}[5m]';
      expect((await samplesOf(c, firing, Date.now() / 1_000)).size).toBe(1);
    }, patient);
  },
);
