import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { remoteReadBody } from "@mon/prometheus/formats";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { collect } from "../../../tools/harness/collect.ts";
import {
  encodeScrapedHistogram,
  encodeWrite2,
  type SentSeries,
  snappyLiteral,
} from "../../../tools/harness/encode-write.ts";
import { histogramOf } from "../../../tools/harness/histograms.ts";
import { Program } from "../../../tools/harness/program.ts";
import { programFolder } from "../../../tools/harness/programs.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { monctl } from "./support/monctl.ts";

const isFull = process.env.MON_TEST === "full";
const timeout = 300_000;
const minuteMs = 60_000;
const nowMs = Date.now() - 1_000;
const target = { instance: "web-1:80", job: "test" };
/** A number cannot carry the bits of a stale marker, so this value is replaced in the encoded request. */
const stale = 1e101;
const flagsOf = (...settings: string[]): string[] =>
  ["alerts.starterRules=false", ...settings].flatMap((setting) => ["--set", setting]);

/** One histogram a minute, until `agoMs` before now. */
function seriesOf(name: string, all: readonly ReturnType<typeof histogramOf>[], agoMs = 0): SentSeries {
  const histograms = all.map((histogram, i) => ({
    timestampMs: nowMs - agoMs - (all.length - 1 - i) * minuteMs,
    histogram,
  }));
  return { labels: { __name__: name, ...target }, samples: [], histograms };
}

/** Six hours of a counter that gains a bucket. */
const latency = seriesOf(
  "latency",
  Array.from({ length: 360 }, (_, i) => histogramOf({ 1: i, 2: 2 * i, ...(i > 200 && { 4: 1 }) })),
);
/** Floats, then histograms with odd values, then a stale marker. */
const changing: SentSeries = {
  ...seriesOf("changing", [
    histogramOf({ 0: 0.5, 2: 1 }, { customBounds: [0, 2.5], sum: Number.NaN }),
    histogramOf(
      {},
      { schema: 3, negative: { 0: 1 }, zeroThreshold: 0.001, zeroCount: 2, sum: -0, resetHint: 3 },
    ),
    histogramOf({}, { sum: stale }),
  ]),
  samples: Array.from({ length: 300 }, (_, i) => [nowMs - (310 - i) * minuteMs, i]),
};

/** @returns the status, the counts of written floats and histograms, and the body */
async function write({ httpUrl }: BrokerProcess, ...series: SentSeries[]): Promise<string> {
  const request = encodeWrite2(series);
  const at = request.indexOf(Buffer.from(Float64Array.of(stale).buffer));
  if (at >= 0) request.writeBigUInt64LE(0x7ff0_0000_0000_0002n, at);
  const response = await fetch(`${httpUrl}/api/v1/write`, {
    method: "POST",
    headers: {
      "content-type": "application/x-protobuf;proto=io.prometheus.write.v2.Request",
      "content-encoding": "snappy",
    },
    body: new Uint8Array(snappyLiteral(request)),
  });
  const written = ["samples", "histograms"].map((kind) =>
    response.headers.get(`x-prometheus-remote-write-${kind}-written`),
  );
  return [response.status, ...written, await response.text()].join(" ").trim();
}

async function get(url: string, path: string, parameters: Record<string, string> = {}) {
  return JSON.parse(await (await fetch(`${url}/api/v1/${path}?${new URLSearchParams(parameters)}`)).text());
}

/** Returns the result of an instant query, which must have no warnings. */
async function ask(url: string, query: string, atMs = nowMs) {
  const { data, warnings, error } = await get(url, "query", { query, time: String(atMs / 1_000) });
  expect([error, warnings]).toEqual([undefined, undefined]);
  return data.result;
}

describe.each(isFull ? ["embedded", "packed", "plain", "cluster"] : ["packed", "cluster"])(
  "native histograms in the store: %s",
  { timeout },
  (store) => {
    let writer: BrokerProcess;
    let reader: BrokerProcess;
    const valueOfQuery = async (query: string): Promise<number> =>
      Number((await ask(reader.httpUrl, query))[0].value[1]);

    beforeAll(async () => {
      await using stack = new AsyncDisposableStack();
      const redis =
        store === "packed" || store === "plain" ? stack.use(await startDeployment("standalone")) : undefined;
      const args = flagsOf(
        "limits.seriesPerSourceMax=50",
        "limits.histogramBucketsMax=60",
        "store.retentionGraceMs=0",
        ...(redis ? [...redisSettings(redis), `store.redis.layout=${store}`] : []),
      );
      if (store === "cluster") {
        const cluster = stack.use(await BrokerCluster.start(["a", "b", "c"], args));
        await cluster.settled(["a", "b", "c"]);
        await cluster.cleared("c");
        [writer, reader] = [cluster.broker("a"), cluster.broker("c")];
      } else writer = reader = stack.use(await BrokerProcess.start({ args }));
      expect(await write(writer, latency, changing)).toBe("204 300 363");
      if (store !== "cluster") {
        await writer.stop();
        writer = reader = stack.use(await writer.restart());
      }
      const started = stack.move();
      return () => started.disposeAsync();
    }, timeout);

    it("are returned whole, also over ranges for which floats are reduced (R37)", async () => {
      const buckets = [
        [0, "1", "2", "359"],
        [0, "2", "4", "718"],
        [0, "8", "16", "1"],
      ];
      expect(await ask(reader.httpUrl, "latency")).toEqual([
        { metric: latency.labels, histogram: [nowMs / 1_000, { count: "1078", sum: "2156", buckets }] },
      ]);
      expect(await valueOfQuery("histogram_count(latency offset 5h)")).toBe(3 * 59);
      expect(await valueOfQuery("histogram_count(sum_over_time(latency[2d]))")).toBe(3 * 359 * 180 + 159);
      expect(await valueOfQuery("histogram_count(increase(latency[2h]))")).toBeCloseTo(360);
      expect(await valueOfQuery("count_over_time(changing[2d])")).toBe(302);
      expect(await ask(reader.httpUrl, "changing")).toEqual([]);
    });

    it("are listed once each, and left out where only floats fit (R37)", async () => {
      const { httpUrl, query } = reader;
      const match = { "match[]": '{job="test"}' };
      expect(new Set((await get(httpUrl, "series", match)).data)).toEqual(
        new Set([latency.labels, changing.labels]),
      );
      expect((await get(httpUrl, "labels", match)).data).toEqual(["__name__", "instance", "job"]);
      expect((await get(httpUrl, "label/__mon_part__/values")).data).toEqual([]);
      expect(
        (await get(httpUrl, "status/tsdb", { limit: "1000" })).data.seriesCountByMetricName,
      ).toContainEqual({ name: "latency", value: 1 });
      expect((await query.listMetrics({ hosts: ["web-1"] })).metrics[1]).toMatchObject({
        series: 1,
        hasNativeHistograms: true,
        labelNames: ["instance", "job"],
      });
      expect((await query.queryLatest({ name: "latency" })).hosts).toEqual([]);
      expect(
        (await collect(query.queryRange({ name: "latency", startMs: BigInt(nowMs - minuteMs) }))).flatMap(
          ({ series }) => series,
        ),
      ).toEqual([]);
      expect(await (await fetch(`${httpUrl}/federate?match[]=latency&max_lookback=1h`)).text()).toMatch(
        /^# Native histograms of latency.*\n$/,
      );
      expect(await monctl(reader, "query", "latency", "--latest")).toMatch(/web-1.*p95/);
      const usage = await monctl(reader, "usage", '{job="test"}', "--json");
      expect([usage.includes("latency"), usage.includes("__mon_part__")]).toEqual([true, false]);
      expect(await monctl(reader, "usage", "changing")).toMatch(/^1 series /);
    });

    it("are left out of Watch and of the search for changes (R37)", async () => {
      const labels = { instance: "web-2:80" };
      const histograms = { ...latency, labels: { ...labels, __name__: "wait" } };
      const floats = { labels: { ...labels, __name__: "load" } };
      expect(await write(writer, histograms, { ...floats, samples: [[nowMs, 1]] })).toBe("204 1 360");
      expect(JSON.parse(await monctl(reader, "changes", '{instance="web-2:80"}', "--json"))).toMatchObject({
        seriesTotal: 1,
        seriesExamined: 1,
        seriesChanged: 0,
      });

      const names: string[] = [];
      const stop = new AbortController();
      const watch = async (): Promise<void> => {
        for await (const { reports } of reader.query.watch({ hosts: ["web-2"] }, { signal: stop.signal }))
          names.push(...reports.flatMap(({ samples }) => samples.map(({ name }) => name)));
      };
      const ended = expect(watch()).rejects.toThrow("canceled");
      // A histogram is stored between any two floats that the stream shows.
      await vi.waitFor(async () => {
        const timestampMs = Date.now();
        expect(
          await write(writer, {
            ...histograms,
            histograms: [{ timestampMs, histogram: histogramOf({ 1: 1 }) }],
          }),
        ).toBe("204 0 1");
        await write(writer, { ...floats, samples: [[timestampMs, 1]] });
        expect(names.length).toBeGreaterThan(2);
      }, waiting);
      stop.abort();
      await ended;
      expect(new Set(names)).toEqual(new Set(["load"]));
    });

    it.runIf(store === "embedded")(
      "are shown as percentiles by monctl, which also replays rules on them",
      async () => {
        expect(await monctl(reader, "query", "sum(rate(latency[5m]))")).toMatch(
          /p50.* 2\.3[78].*\n.*p95.*\n.*p99/,
        );
        await using temp = await TempDirectory.create();
        const rules = join(temp.path, "rules.yml");
        await writeFile(
          rules,
          "groups: [{name: a, rules: [{alert: Many, expr: latency and histogram_count(latency) > 1000}]}]",
        );
        expect(await monctl(reader, "alert", "test", rules, "--since", "-2h")).toMatch(
          /^Many +1 .*instance=web-1:80/m,
        );
      },
    );

    it("are rejected whole at the limits (P13)", async () => {
      const withBuckets = (count: number) => seriesOf("latency", [histogramOf(new Array(count).fill(1))], 1);
      expect(await write(writer, withBuckets(61))).toMatch(
        /^400 0 0 1 native histogram rejected: latency of web-1: expected at most 60 buckets/,
      );
      expect(await write(writer, withBuckets(60))).toMatch(
        /^400 0 0 1 native histogram rejected: .* limit of series/,
      );
      expect(await valueOfQuery("count_over_time(latency[2d])")).toBe(360);
    });

    it("are omitted with a warning where two have mixed (P13)", async () => {
      // Only the samples of HA pairs are not compared with stored ones.
      for (const all of [[histogramOf({ 1: 1 }), histogramOf({ 1: 2 })], [histogramOf({ 2: 2 })]]) {
        const series = seriesOf("mixed", all);
        await write(writer, { ...series, labels: { ...series.labels, __replica__: "a" } });
      }
      const warnings = [expect.stringContaining("some histograms of mixed were omitted")];
      for (const query of ["histogram_count(mixed)", "count_over_time(mixed[2d])"])
        expect(await get(reader.httpUrl, "query", { query, time: String(nowMs / 1_000) })).toMatchObject({
          data: { result: [{ value: [nowMs / 1_000, "1"] }] },
          warnings,
        });
      await expect(monctl(reader, "export", "mixed")).rejects.toThrow("some histograms of mixed");
      const exported = await fetch(`${reader.httpUrl}/api/v1/export?match[]=mixed`);
      const matchers = [{ label: "__name__", type: "=", value: "mixed" } as const];
      const body = remoteReadBody({ matchers, startMs: nowMs - 60 * minuteMs, endMs: nowMs });
      const read = await fetch(`${reader.httpUrl}/api/v1/read`, {
        method: "POST",
        body: new Uint8Array(body),
      });
      for (const response of [exported, read])
        expect([response.ok, await response.text()]).toEqual([false, warnings[0]]);
      expect(JSON.parse(await monctl(reader, "delete", "mixed", "--dry-run", "--json")).missing).toEqual(
        warnings,
      );
    });

    it("are deleted whole, and come back from an export (P13)", async () => {
      await using temp = await TempDirectory.create();
      const selector = '{__name__=~"latency|changing"}';
      const read = () =>
        Promise.all(["latency[2d]", "changing[2d]", "changing"].map((query) => ask(reader.httpUrl, query)));
      const before = await read();
      for (const extension of store === "embedded" ? ["jsonl", "csv", "om"] : ["jsonl"]) {
        const file = join(temp.path, `export.${extension}`);
        await monctl(reader, "export", selector, "--file", file);
        await monctl(writer, "delete", selector.replace("}", ',__mon_part__!="checksum"}'), "--yes");
        expect(await read()).toEqual([[], [], []]);
        expect(JSON.parse(await monctl(writer, "import", file, "--json"))).toMatchObject({
          samplesRead: 663,
          samplesStored: 663,
        });
        expect(await read()).toEqual(before);
      }
    });

    it.skipIf(store === "plain")(
      "expire whole by a retention rule, which cannot select single parts (R37)",
      async () => {
        const rules = [
          { match: '{__mon_part__="p1"}', retentionMs: "1h" },
          { match: 'latency{__mon_part__!="p2"}', retentionMs: "3h" },
        ];
        await monctl(writer, "config", "set", `store.retentionRules=${JSON.stringify(rules)}`);
        await expect.poll(() => ask(reader.httpUrl, "latency[1d] offset 250m"), waiting).toEqual([]);
        expect(await valueOfQuery("count_over_time(latency[150m])")).toBe(150);
        expect(await valueOfQuery("count_over_time(changing[2d])")).toBe(302);
        expect(
          await write(writer, seriesOf("latency", [histogramOf({ 1: 1, 2: 1 })], 300 * minuteMs)),
        ).toMatch(/^400 0 0 1 native histogram rejected: .* expected a time from/);
      },
    );
  },
);

it("stores OTLP's exponential histograms as native ones by a setting, and records them with a rule", {
  timeout,
}, async () => {
  await using temp = await TempDirectory.create();
  const rules = join(temp.path, "rules.yml");
  await writeFile(
    rules,
    "groups: [{ name: a, interval: 1s, rules: [{ record: 'all:wait', expr: 'sum(wait_seconds)' }] }]",
  );
  await using broker = await BrokerProcess.start({
    args: flagsOf("otlp.nativeHistograms=true", `alerts.ruleFiles=[${rules}]`),
  });
  const send = async (point: object): Promise<unknown> => {
    const dataPoints = [{ timeUnixNano: `${Date.now()}000000`, ...point }];
    const metrics = [
      { name: "wait", unit: "s", exponentialHistogram: { aggregationTemporality: 2, dataPoints } },
    ];
    const body = JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics }] }] });
    return (
      await fetch(`${broker.httpUrl}/v1/metrics`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body,
      })
    ).json();
  };
  const recorded = () => ask(broker.httpUrl, "all:wait", Date.now());
  for (const invalid of [
    { scale: -5 },
    { count: 2, positive: { bucketCounts: [3] } },
    { count: 2, zeroCount: 1 },
    { zeroThreshold: "NaN" },
  ])
    expect(await send(invalid)).toMatchObject({ partialSuccess: { rejectedDataPoints: "1" } });
  expect(
    await send({
      count: 6,
      sum: 9,
      positive: { offset: -1, bucketCounts: [2, 0, 3] },
      negative: { bucketCounts: [1] },
    }),
  ).toEqual({});
  const buckets = [
    [1, "-2", "-1", "1"],
    [0, "0.5", "1", "2"],
    [0, "2", "4", "3"],
  ];
  await expect.poll(recorded, waiting).toEqual([
    {
      metric: { __name__: "all:wait" },
      histogram: [expect.any(Number), { count: "6", sum: "9", buckets }],
    },
  ]);
  await send({ flags: 1 });
  await expect.poll(recorded, waiting).toEqual([]);
});

it("returns the same buckets as the Prometheus that has sent them, or from which they were imported", {
  timeout,
}, async () => {
  await using temp = await TempDirectory.create();
  await using broker = await BrokerProcess.start({ args: flagsOf() });
  let scrapes = 0;
  // The histogram grows, is reset with a lower resolution, and disappears.
  await using exporter = createServer((_request, response) => {
    const n = (scrapes % 8) + 1;
    const options = {
      schema: scrapes < 8 ? 3 : 1,
      negative: { 2: n },
      zeroThreshold: 2 ** -128,
      zeroCount: n,
      sum: n / 7,
    };
    const histogram = histogramOf(
      { [-9]: n ** 3, [-8]: 1, 3: 2 ** 33 * n * n, ...(n > 4 && { 40: n }) },
      options,
    );
    response.setHeader(
      "content-type",
      "application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited",
    );
    response.end(++scrapes > 16 ? "" : encodeScrapedHistogram("latency", histogram));
  });
  await once(exporter.listen(0, "127.0.0.1"), "listening");
  await writeFile(
    join(temp.path, "rules.yml"),
    "groups: [{ name: a, rules: [{ record: 'latency:sum', expr: 'sum(latency)' }] }]",
  );
  await writeFile(
    join(temp.path, "prometheus.yml"),
    `global: { scrape_interval: 300ms, evaluation_interval: 300ms }
rule_files: [rules.yml]
scrape_configs: [{ job_name: app, static_configs: [{ targets: ['127.0.0.1:${(exporter.address() as AddressInfo).port}'] }] }]
remote_write: [{ url: '${broker.httpUrl}/api/v1/write', send_native_histograms: true, queue_config: { batch_send_deadline: 200ms } }]`,
  );
  const { program, found } = await Program.start(
    join(programFolder("promtool"), "bin/prometheus"),
    [
      "--config.file=prometheus.yml",
      "--storage.tsdb.path=data",
      "--web.listen-address=127.0.0.1:0",
      "--enable-feature=native-histograms",
    ],
    { cwd: temp.path, until: /msg="Listening on" address=(\S+)/ },
  );
  await using _prometheus = program;
  await expect.poll(() => scrapes, waiting).toBeGreaterThan(19);
  const atMs = Date.now();
  const read = (url: string) =>
    Promise.all(["latency[5m]", "latency:sum[5m]", "latency"].map((query) => ask(url, query, atMs)));
  const expected = await read(`http://${found}`);
  expect(expected.map((result) => result[0]?.histograms.length > 4)).toEqual([true, true, false]);
  await vi.waitFor(async () => expect(await read(broker.httpUrl)).toEqual(expected), waiting);

  await using other = await BrokerProcess.start({ args: flagsOf() });
  await monctl(
    other,
    "import",
    "--from",
    `http://${found}`,
    "--match",
    '{__name__=~"latency.*"}',
    "--start",
    "10m",
  );
  expect(await read(other.httpUrl)).toEqual(expected);
});

it("gives histograms and floats to a Prometheus that federates in Protobuf", { timeout }, async () => {
  await using broker = await BrokerProcess.start({ args: flagsOf() });
  const options = { schema: 3, negative: { 2: 1 }, zeroThreshold: 0.001, zeroCount: 2, sum: 4.5 };
  await write(broker, seriesOf("latency", [histogramOf({ [-9]: 1.5, [-8]: 0, 3: 2, 4: 1 }, options)]));
  await write(broker, seriesOf("idle", [histogramOf({})]));
  await write(broker, seriesOf("custom", [histogramOf({ 0: 1, 2: 2 }, { customBounds: [1, 2.5] })]));
  await write(broker, { labels: { __name__: "load", ...target }, samples: [[nowMs, 0.5]] });
  const params = `{ "match[]": ['{job="test"}'], max_lookback: [1h] }`;
  const job = `job_name: mon, scrape_interval: 300ms, honor_labels: true, metrics_path: /federate, params: ${params}`;
  await writeFile(
    join(broker.directory, "prometheus.yml"),
    `scrape_configs: [{ ${job}, static_configs: [{ targets: ['127.0.0.1:${broker.httpPort}'] }] }]`,
  );
  const { program, found } = await Program.start(
    join(programFolder("promtool"), "bin/prometheus"),
    [
      "--config.file=prometheus.yml",
      "--storage.tsdb.path=prometheus",
      "--web.listen-address=127.0.0.1:0",
      "--enable-feature=native-histograms",
    ],
    { cwd: broker.directory, until: /msg="Listening on" address=(\S+)/ },
  );
  await using _prometheus = program;
  const read = (url: string) => Promise.all(["latency", "load"].map((query) => ask(url, query, nowMs)));
  const expected = await read(broker.httpUrl);
  await vi.waitFor(async () => expect(await read(`http://${found}`)).toEqual(expected), waiting);
  expect(await ask(`http://${found}`, "custom_bucket", nowMs)).toHaveLength(3);
});
