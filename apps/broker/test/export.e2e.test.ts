import { execFile } from "node:child_process";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { Kind } from "@mon/proto";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import {
  encodeFamily,
  encodeWrite,
  type SentSeries,
  snappyLiteral,
} from "../../../tools/harness/encode-write.ts";
import { freePort } from "../../../tools/harness/free-port.ts";
import { Program } from "../../../tools/harness/program.ts";
import { programFolder } from "../../../tools/harness/programs.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { monctl } from "./support/monctl.ts";
import { samplesOf } from "./support/prometheus.ts";
import { reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";
const timeout = 300_000;
const hourMs = 3_600_000;
const nowMs = Date.now() - 1_000;
const selector = '{job="test"}';
const binary = (program: string, name: string): string => join(programFolder(program), "bin", name);
const flagsOf = (...settings: string[]): string[] =>
  ["intake.keepNames=true", "alerts.starterRules=false", ...settings].flatMap((setting) => [
    "--set",
    setting,
  ]);

/** A number cannot carry the bits of a NaN, so these values are replaced in the encoded request. */
const nans = {
  stale: [1e101, 0x7ff0_0000_0000_0002n],
  go: [1e102, 0x7ff8_0000_0000_0001n],
  negative: [1e103, 0xfff8_0000_0000_0000n],
} as const;
const oddValues = [
  -0,
  5e-324,
  0.1 + 0.2,
  Number.MAX_VALUE,
  Infinity,
  -Infinity,
  Number.NaN,
  nans.go[0],
  nans.negative[0],
  nans.stale[0],
  1,
];

/** One sample a second, until `agoMs` before now. */
function seriesOf(labels: Record<string, string>, values: readonly number[], agoMs = 0): SentSeries {
  const samples = values.map((value, i) => [nowMs - agoMs - 1_000 * (values.length - 1 - i), value] as const);
  return { labels: { job: "test", ...labels }, samples };
}

const sent = [
  seriesOf({ __name__: "odd", instance: "db-1:9100", text: 'a,"b";=c\\\né 温' }, oddValues),
  seriesOf({ __name__: "ended", instance: "db-1:9100" }, [1, nans.stale[0]]),
  seriesOf({ __name__: "job:load:sum" }, [1, 2]),
  seriesOf({ __name__: "http.server.load", "a.b": "c", instance: "db-1:9100" }, [3]),
  seriesOf({ __name__: "wait_seconds_bucket", le: "+Inf", instance: "db-1:9100" }, [4, 5], 30 * hourMs),
  seriesOf({ __name__: "wait_seconds_bucket", le: "+Inf", instance: "db-1:9100" }, [6, 7]),
];

async function write(broker: BrokerProcess, series: readonly SentSeries[]): Promise<number> {
  const request = Buffer.concat([
    encodeWrite(series),
    encodeFamily("wait_seconds", { type: 3, help: 'A "wait".\n', unit: "seconds" }),
  ]);
  for (const [value, bits] of Object.values(nans)) {
    const standIn = Buffer.from(Float64Array.of(value).buffer);
    for (let at = request.indexOf(standIn); at >= 0; at = request.indexOf(standIn))
      request.writeBigUInt64LE(bits, at);
  }
  const headers = { "content-type": "application/x-protobuf", "content-encoding": "snappy" };
  return (
    await fetch(`${broker.httpUrl}/api/v1/write`, { method: "POST", headers, body: snappyLiteral(request) })
  ).status;
}

async function fill(broker: BrokerProcess): Promise<void> {
  await vi.waitFor(async () => expect(await write(broker, sent)).toBe(204), waiting);
  const jobs = { name: "jobs_total", kind: Kind.COUNTER, labels: { job: "test" } };
  const pod = { name: "pod_load", labels: { job: "test", instance: "pod" } };
  const reports = [
    ...[0, 1, 2, 3].map((value) => reportOf("web-1", nowMs - 30_000 * (3 - value), [{ ...jobs, value }])),
    // A pod moves to a host whose id sorts first.
    reportOf("node-b", nowMs - 60_000, [{ ...pod, value: 1 }]),
    reportOf("node-a", nowMs, [{ ...pod, value: 2 }]),
  ];
  expect((await broker.monitor.push({ reports })).outcome).toMatchObject({ reportsStored: reports.length });
}

interface Line {
  readonly metric: Record<string, string>;
  readonly values: readonly unknown[];
  readonly timestamps: readonly number[];
  readonly mon?: { readonly nan?: string };
}

async function exported(url: string): Promise<string> {
  const response = await fetch(`${url}/api/v1/export`, {
    method: "POST",
    body: new URLSearchParams({ "match[]": selector }),
  });
  expect(response.status).toBe(200);
  return await response.text();
}

function linesOf(text: string): Line[] {
  return text.split("\n").flatMap((line) => (line === "" ? [] : JSON.parse(line)));
}

/** Each sample with its labels and its bits, whatever host it is stored under. */
function bitsOf(text: string): unknown[] {
  return linesOf(text)
    .flatMap(({ metric, values, timestamps, mon }) =>
      values.map((value, i) => ({ key: `${JSON.stringify(metric)} ${timestamps[i]}`, value, nan: mon?.nan })),
    )
    .sort((a, b) => a.key.localeCompare(b.key));
}

async function tsdbStatus(
  broker: BrokerProcess,
  query = "",
): Promise<{ data: Record<string, unknown>; warnings?: string[] }> {
  return (await fetch(`${broker.httpUrl}/api/v1/status/tsdb?${query}`)).json() as never;
}

const setups = [
  ["embedded", ["a"]],
  ["embedded", ["a", "b", "c"]],
  ["packed", ["a", "b"]],
  ["plain", ["a"]],
] as const;

describe.each(setups.slice(0, isFull ? undefined : 1))(
  "with the %s store and the brokers %j",
  { timeout },
  (store, ids) => {
    let cluster: BrokerCluster;
    /** Samples are written to the first broker and read from this one. */
    let reader: BrokerProcess;

    beforeAll(async () => {
      await using stack = new AsyncDisposableStack();
      const redis = store === "embedded" ? undefined : stack.use(await startDeployment("standalone"));
      const settings = redis ? [...redisSettings(redis), `store.redis.layout=${store}`] : [];
      cluster = stack.use(await BrokerCluster.start(ids, flagsOf("limits.seriesPerHostMax=40", ...settings)));
      await cluster.settled(ids);
      // Until then, a read depends on the broker that formed the cluster.
      if (store === "embedded") await cluster.cleared("a");
      reader = cluster.broker(ids.at(-1)!);
      await fill(cluster.broker("a"));
      const all = stack.move();
      return () => all.disposeAsync();
    }, timeout);

    // This test comes first, because the sizes change when the samples leave the journal.
    it("shows the usage of one copy, and what has grown", async () => {
      const usage = JSON.parse(await monctl(reader, "usage", selector, "--json"));
      expect(usage).toMatchObject({ total: { series: 8, seriesYesterday: 1 }, partial: false });
      expect(usage.hosts).toContainEqual(
        expect.objectContaining({ name: "web-1", series: 1, samplesPerSecond: expect.closeTo(1 / 30, 2) }),
      );
      expect(usage.grown.hosts[0]).toMatchObject({ name: "db-1", growth: 3 });
      expect(usage.grown.metrics.map(({ name }: { name: string }) => name)).not.toContain(
        "wait_seconds_bucket",
      );
      if (store === "embedded")
        expect(usage.metrics).toContainEqual(expect.objectContaining({ name: "jobs_total", bytes: 4 * 8 }));
    });

    it("exports each sample once, with its bits", async () => {
      const lines = linesOf(await exported(reader.httpUrl));
      expect(lines.flatMap(({ values }) => values)).toHaveLength(
        sent.flatMap(({ samples }) => samples).length + 6,
      );
      expect(
        lines.filter(({ metric }) => metric.__name__ === "odd").map(({ values, mon }) => [values, mon?.nan]),
      ).toEqual([
        [oddValues.slice(0, 4), undefined],
        [["Infinity"], undefined],
        [["-Infinity"], undefined],
        [["NaN"], undefined],
        [["NaN"], "7ff8000000000001"],
        [["NaN"], "fff8000000000000"],
        [[null], undefined],
        [[1], undefined],
      ]);
    });

    it.each([
      ["a relative start and a line length", "start=-1h&max_rows_per_line=1", [[6], [7]]],
      ["milliseconds", `end=${nowMs - 1_000}`, [[4, 5, 6]]],
      ["seconds and dates", `start=${nowMs / 1_000}&end=${new Date(nowMs).toISOString()}`, [[7]]],
    ])("takes %s", async (_, query, expected) => {
      const response = await fetch(`${reader.httpUrl}/api/v1/export?match[]=wait_seconds_bucket&${query}`);
      expect(linesOf(await response.text()).map(({ values }) => values)).toEqual(expected);
    });

    it.runIf(isFull || ids.length === 1).each(["jsonl.gz", "csv", "om"])(
      "gives an empty broker the same samples by a file .%s",
      async (suffix) => {
        await using target = await BrokerProcess.start({ args: flagsOf() });
        const file = join(target.directory, `export.${suffix}`);
        await monctl(reader, "export", selector, "--file", file);
        await monctl(target, "import", file);
        const [before, after] = await Promise.all([exported(reader.httpUrl), exported(target.httpUrl)]);
        expect(bitsOf(after)).toEqual(bitsOf(before));
        if (suffix !== "jsonl.gz") return;
        // Hosts, kinds and descriptions are the same too.
        expect(after.split("\n").sort()).toEqual(before.split("\n").sort());
      },
    );

    it("counts series with equal labels once, with and without a selector", async () => {
      const counts = { name: "job=test", value: 7 };
      expect(
        (await tsdbStatus(reader, `match[]=${selector}&limit=1&focusLabel=instance`)).data,
      ).toMatchObject({
        headStats: { numSeries: 7 },
        seriesCountByLabelValuePair: [counts],
        seriesCountByFocusLabelValue: [{ name: "db-1:9100", value: 4 }],
      });
      const { data } = await tsdbStatus(reader, "topN=10000");
      expect(data.seriesCountByLabelValuePair).toEqual(
        expect.arrayContaining([counts, { name: "instance=pod", value: 1 }]),
      );
    });

    it("finds what changed, and examines each series once", async () => {
      const reports = Array.from({ length: 80 }, (_, index) => {
        const [hostId, minutesAgo] = [`queue-${index % 2}`, 2 * (index >> 1)];
        const value = hostId === "queue-1" && minutesAgo < 20 ? 9 : 3;
        return reportOf(hostId, nowMs - minutesAgo * 60_000, [{ name: "backlog", value }]);
      });
      await cluster.broker("a").monitor.push({ reports });
      const window = ["--start", `${nowMs - 19 * 60_000}`, "--end", `${nowMs}`];
      expect(JSON.parse(await monctl(reader, "changes", "backlog", ...window, "--json"))).toMatchObject({
        hosts: [{ name: "queue-1", series: [{ before: 3, during: 9 }] }],
        seriesExamined: 2,
        partial: false,
      });
    });

    it("names the metric and the label that took a host to its limit", async () => {
      const paths = Array.from({ length: 10 }, (_, i) => `/page/${i}`);
      for (let version = 0; version < 5; version++) {
        const samples = paths.map((path) => ({
          name: "requests",
          value: 1,
          labels: { path, version: `v${version}` },
        }));
        await cluster.broker("a").monitor.push({ reports: [reportOf("shop", nowMs + version, samples)] });
      }
      const finding = expect.objectContaining({
        kind: "hosts_series_limit",
        summary:
          "shop is at its series limit: requests grew by its label version, which has at least 5 values",
      });
      await vi.waitFor(
        async () => expect((await reader.admin.status({})).findings).toContainEqual(finding),
        waiting,
      );
    });

    it("neither exports nor counts a series that was deleted", async () => {
      expect(await write(cluster.broker("a"), [seriesOf({ __name__: "mistake" }, [1, 2])])).toBe(204);
      const deleted = await fetch(`${reader.httpUrl}/api/v1/admin/tsdb/delete_series?match[]=mistake`, {
        method: "POST",
      });
      expect(deleted.status).toBe(204);
      const answers = [
        exported(reader.httpUrl),
        monctl(reader, "usage", selector),
        tsdbStatus(reader, "limit=10000"),
      ];
      expect(JSON.stringify(await Promise.all(answers))).not.toContain("mistake");
    });

    it.runIf(ids.length === 3)("is complete without one broker, and fails without two", async () => {
      const whole = await exported(reader.httpUrl);
      await cluster.broker("a").kill();
      expect(bitsOf(await exported(reader.httpUrl))).toEqual(bitsOf(whole));
      expect(JSON.parse(await monctl(reader, "usage", selector, "--json"))).toMatchObject({
        total: { series: 8 },
        missing: [expect.stringContaining("the store of a is not counted")],
      });
      await cluster.broker("b").kill();
      for (const path of ["api/v1/export", "federate"])
        expect((await fetch(`${reader.httpUrl}/${path}?match[]=${selector}`)).status).toBe(503);
      expect((await tsdbStatus(reader)).warnings).not.toHaveLength(0);
      const file = join(reader.directory, "partial.jsonl.gz");
      await expect(monctl(reader, "export", "--file", file)).rejects.toThrow("the export is incomplete");
      expect((await readdir(reader.directory)).filter((name) => name.startsWith("partial"))).toEqual([]);
      await expect(monctl(reader, "export", "--file", file, "--allow-partial")).rejects.toMatchObject({
        code: 1,
      });
      expect((await readFile(file)).length).toBeGreaterThan(100);
    });
  },
);

describe("other programs", { timeout }, () => {
  let broker: BrokerProcess;

  beforeAll(async () => {
    broker = await BrokerProcess.start({ args: flagsOf() });
    await fill(broker);
    return () => broker[Symbol.asyncDispose]();
  }, timeout);

  it("promtool makes blocks of the OpenMetrics, with all samples but the stale markers", async () => {
    const promtool = (...args: string[]) =>
      promisify(execFile)(binary("promtool", "promtool"), ["tsdb", ...args], { cwd: broker.directory });
    await monctl(broker, "export", "--file", join(broker.directory, "all.om"));
    await promtool("create-blocks-from", "openmetrics", "all.om", "blocks");
    await mkdir(join(broker.directory, "blocks", "wal"));
    const dumped = (await promtool("dump", "blocks")).stdout
      .split("\n")
      .filter((line) => line.includes('job="test"'));
    const samples = linesOf(await exported(broker.httpUrl)).flatMap(({ values, timestamps }) =>
      timestamps.filter((_, i) => values[i] !== null),
    );
    expect(dumped.map((line) => Number(line.split(" ").at(-1))).sort()).toEqual(samples.sort());
    expect(dumped).toContain(`{__name__="pod_load", instance="pod", job="test"} 1 ${nowMs - 60_000}`);
    expect(dumped).toContain(
      `{U__a_2e_b="c", __name__="U__http_2e_server_2e_load", instance="db-1:9100", job="test"} 3 ${nowMs}`,
    );
  });

  it("Prometheus scrapes the last values from /federate", async () => {
    const params = JSON.stringify({ "match[]": [selector, "odd"], max_lookback: ["1h"] });
    const job = `job_name: mon, scrape_interval: 1s, honor_labels: true, metrics_path: /federate, params: ${params}`;
    const config = `scrape_configs: [{ ${job}, static_configs: [{ targets: ['127.0.0.1:${broker.httpPort}'] }] }]`;
    await writeFile(join(broker.directory, "prometheus.yml"), config);
    const args = [
      "--config.file=prometheus.yml",
      "--storage.tsdb.path=prometheus",
      "--web.listen-address=127.0.0.1:0",
    ];
    const until = /msg="Listening on" address=(\S+)/;
    const { program, found } = await Program.start(binary("promtool", "prometheus"), args, {
      cwd: broker.directory,
      until,
    });
    await using _ = program;
    const last = (labels: object, value: string) =>
      [JSON.stringify(Object.entries({ job: "test", ...labels }).sort()), [[nowMs / 1_000, value]]] as const;
    const expected = new Map([
      last(sent[0]!.labels, "1"),
      last({ __name__: "job:load:sum" }, "2"),
      last({ __name__: "http_server_load", a_b: "c", instance: "db-1:9100" }, "3"),
      last(sent[5]!.labels, "7"),
      last({ __name__: "jobs_total", instance: "web-1" }, "3"),
      last({ __name__: "pod_load", instance: "pod" }, "2"),
    ]);
    await vi.waitFor(
      async () =>
        expect(await samplesOf(`http://${found}`, `${selector}[1h]`, Date.now() / 1_000)).toEqual(expected),
      waiting,
    );
  });

  it("VictoriaMetrics imports all finite samples of /api/v1/export", async () => {
    const address = `127.0.0.1:${await freePort()}`;
    const args = ["-storageDataPath=victoria", `-httpListenAddr=${address}`];
    const until = /starting (?:http )?server at/;
    await using _ = (
      await Program.start(binary("vmagent", "victoria-metrics"), args, { cwd: broker.directory, until })
    ).program;
    const body = await exported(broker.httpUrl);
    await vi.waitFor(
      async () =>
        expect((await fetch(`http://${address}/api/v1/import`, { method: "POST", body })).status).toBe(204),
      waiting,
    );
    // VictoriaMetrics rounds the values of a series to twelve digits of its largest.
    const samplesIn = (text: string): string[] =>
      linesOf(text.replaceAll("+Inf", "1"))
        .flatMap(({ metric, values, timestamps }) =>
          values.flatMap((value, i) =>
            typeof value === "number"
              ? JSON.stringify([
                  Object.entries(metric).sort(),
                  timestamps[i],
                  metric.__name__ === "odd" || value,
                ])
              : [],
          ),
        )
        .sort();
    await vi.waitFor(async () => {
      await fetch(`http://${address}/internal/force_flush`);
      expect(samplesIn(await exported(`http://${address}`))).toEqual(samplesIn(body));
    }, waiting);
  });
});
