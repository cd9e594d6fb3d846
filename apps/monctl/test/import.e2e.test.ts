import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { freePort } from "../../../tools/harness/free-port.ts";
import { Program } from "../../../tools/harness/program.ts";
import { programFolder } from "../../../tools/harness/programs.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { until } from "../../../tools/harness/until.ts";
import { startDeployment } from "./support/deployments.ts";
import { runToEnd } from "./support/run.ts";

const isFull = process.env.MON_TEST === "full";
const binary = (program: string, name: string): string => join(programFolder(program), "bin", name);

/** Runs vmctl in a terminal, without which version 1.79 does not start. @throws with its output when it fails */
async function vmctl(...args: string[]): Promise<void> {
  const command = [binary("vmagent", "vmctl"), ...args].map((word) => `'${word}'`).join(" ");
  await promisify(execFile)("script", ["--quiet", "--return", "--command", command, "/dev/null"]).catch(
    ({ stdout }) => {
      throw new Error(`vmctl failed: ${stdout}`);
    },
  );
}

let folder: string;
let prometheus: string;
let victoria: string;
let snapshot: string;
/** The time of the last scrape of the node_exporter, and a time after its series have ended, in seconds. */
let times: { readonly scraped: number; readonly ended: number };

/** The result of an instant query, by labels. */
async function ask(url: string, query: string, time: number): Promise<Record<string, unknown>> {
  const response = await fetch(
    `${url}/api/v1/query?${new URLSearchParams({ query, time: String(time), nocache: "1" })}`,
  );
  const { data } = (await response.json()) as {
    data: { result: { metric: object; value?: [number, string]; values?: unknown }[] };
  };
  return Object.fromEntries(
    data.result.map(({ metric, value, values }) => [
      JSON.stringify(Object.entries(metric).sort()),
      values ?? Number(value![1]),
    ]),
  );
}

/** A Prometheus scrapes a node_exporter until that is removed. Its snapshot then fills a VictoriaMetrics. */
beforeAll(async () => {
  await using stack = new AsyncDisposableStack();
  folder = stack.use(await TempDirectory.create()).path;
  const start = async (
    file: string,
    args: readonly string[],
    until = /msg="Listening on" address=(\S+)/,
  ): Promise<string> => {
    const { program, found } = await Program.start(file, args, { cwd: folder, until });
    stack.use(program);
    return found;
  };
  const listen = "--web.listen-address=127.0.0.1:0";
  const collectors = ["cpu", "meminfo", "loadavg", "netdev", "uname"].map((name) => `--collector.${name}`);
  const target = await start(binary("node-exporter", "prometheus-node-exporter"), [
    listen,
    "--collector.disable-defaults",
    ...collectors,
  ]);
  const configure = (targets: string): Promise<void> =>
    writeFile(
      join(folder, "prometheus.yml"),
      `scrape_configs: [{ job_name: node, scrape_interval: 500ms, static_configs: [{ targets: [${targets}] }] }]`,
    );
  await configure(`'${target}'`);
  prometheus = `http://${await start(binary("promtool", "prometheus"), [listen, "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.enable-admin-api", "--web.enable-lifecycle"])}`;
  const now = async (query: string): Promise<unknown[]> =>
    Object.values(await ask(prometheus, query, Date.now() / 1_000).catch(() => ({})));
  await until(
    "some scrapes",
    async () => (await now("count_over_time(node_load1[1h]) > 5")).length > 0,
    180_000,
  );
  await configure("");
  await fetch(`${prometheus}/-/reload`, { method: "POST" });
  await until("stale markers", async () => (await now("up")).length === 0, 180_000);
  times = { scraped: ((await now("node_load1[1h]"))[0] as [number][]).at(-1)![0], ended: Date.now() / 1_000 };
  const taken = await fetch(`${prometheus}/api/v1/admin/tsdb/snapshot`, { method: "POST" });
  snapshot = join(
    folder,
    "data",
    "snapshots",
    ((await taken.json()) as { data: { name: string } }).data.name,
  );

  const address = `127.0.0.1:${await freePort()}`;
  victoria = `http://${address}`;
  const flags = ["-storageDataPath=victoria", `-httpListenAddr=${address}`, "-search.latencyOffset=1ms"];
  await start(binary("vmagent", "victoria-metrics"), flags, /starting (?:http )?server at/);
  await until("VictoriaMetrics", () =>
    fetch(`${victoria}/internal/force_flush`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  await vmctl(
    "prometheus",
    "-s",
    "--vm-disable-progress-bar",
    "--prom-snapshot",
    snapshot,
    "--vm-addr",
    victoria,
  );
  await fetch(`${victoria}/internal/force_flush`);
  await until(
    "its series",
    async () => Object.keys(await ask(victoria, "node_load1[1h]", times.ended)).length > 0,
  );
  const all = stack.move();
  return () => all.disposeAsync();
}, 600_000);

/** vmctl 1.79 may drop the last few series of a snapshot, which are `up` and the exporter's own. */
const exported = '{__name__=~"go_.+|node_.+"}';
/** Queries on which all three servers agree by definition. VictoriaMetrics has its own `rate` and look-back. */
const commonQueries = [
  `${exported}[1h]`,
  "count_over_time(node_load1[1h])",
  "max by (mode) (max_over_time(node_cpu_seconds_total[1h]))",
  "sum by (instance) (min_over_time(node_memory_MemFree_bytes[1h]))",
];
const prometheusQueries = [
  exported,
  "rate(node_cpu_seconds_total[1m])",
  "node_memory_MemFree_bytes / node_memory_MemTotal_bytes",
];

async function expectSameResults(mon: string, source: string): Promise<void> {
  for (const query of source === prometheus ? [...commonQueries, ...prometheusQueries] : commonQueries)
    for (const time of [times.scraped, times.ended]) {
      const [got, expected] = await Promise.all([ask(mon, query, time), ask(source, query, time)]);
      if (time === times.scraped) expect(Object.keys(expected), query).not.toEqual([]);
      expect(comparable(got), `${query} at ${time}`).toEqual(comparable(expected));
    }
}

/** The servers print numbers differently, and may round the last digit of a rate differently. */
function comparable(result: object): unknown {
  return JSON.parse(JSON.stringify(result), (_, value) =>
    typeof value === "string"
      ? Number(value)
      : typeof value === "number"
        ? Number(value.toPrecision(14))
        : value,
  );
}

describe.runIf(isFull).each(["Prometheus", "VictoriaMetrics"])("a real %s", { timeout: 300_000 }, (kind) => {
  const source = (): string => (kind === "Prometheus" ? prometheus : victoria);

  it("gives the same query results as mon after monctl import", async () => {
    await using broker =
      kind === "Prometheus" ? await startDeployment("a cluster") : await BrokerProcess.start();
    const { code, stdout, stderr } = await runToEnd(
      ["import", "--from", source(), "--broker", broker.address],
      { env: { XDG_STATE_HOME: folder } },
    );
    expect([code, stdout], stderr).toEqual([0, expect.stringContaining("sample counts match")]);
    await expectSameResults(broker.httpUrl, source());
  });

  it("gives the same query results as mon after vmctl, which fails while samples are rejected", async () => {
    await using broker = await BrokerProcess.start({ args: ["--set", "limits.seriesPerSourceMax=5"] });
    const args =
      kind === "Prometheus"
        ? [
            "prometheus",
            "-s",
            "--vm-disable-progress-bar",
            "--prom-snapshot",
            snapshot,
            "--vm-addr",
            broker.httpUrl,
          ]
        : ["vm-native", "--vm-native-src-addr", victoria, "--vm-native-dst-addr", broker.httpUrl];
    await expect(vmctl(...args)).rejects.toThrow(/\d+ samples were rejected \(series_limit\)/);
    expect(
      (await runToEnd(["config", "set", "limits.seriesPerSourceMax=1000", "--broker", broker.address])).code,
    ).toBe(0);
    await vmctl(...args);
    await expectSameResults(broker.httpUrl, source());
  });
});

it.runIf(isFull)(
  "vmctl vm-native copies exactly the samples within its time filter",
  { timeout: 300_000 },
  async () => {
    await using broker = await BrokerProcess.start();
    const seconds = Array.from({ length: 50 }, (_, i) => Math.floor(times.ended) - 3_000 + 60 * i);
    const body = seconds.map((second, i) => `power ${i} ${second}000\n`).join("");
    await fetch(`${victoria}/api/v1/import/prometheus`, { method: "POST", body });
    const samplesIn = async (url: string) => Object.values(await ask(url, "power[1h]", times.ended)).flat();
    await until("the samples", async () => {
      await fetch(`${victoria}/internal/force_flush`);
      // vmctl first lists the names of the metrics, which can lag behind the samples.
      const names = await fetch(
        `${victoria}/api/v1/label/__name__/values?start=${seconds[10]}&end=${seconds[29]}`,
      );
      return (await names.text()).includes("power") && (await samplesIn(victoria)).length === seconds.length;
    });
    await vmctl(
      "vm-native",
      `--vm-native-src-addr=${victoria}`,
      `--vm-native-dst-addr=${broker.httpUrl}`,
      `--vm-native-filter-time-start=${seconds[10]}`,
      `--vm-native-filter-time-end=${seconds[29]}`,
    );
    expect(await samplesIn(broker.httpUrl)).toEqual(
      seconds.map((second, i) => [second, `${i}`]).slice(10, 30),
    );
  },
);
