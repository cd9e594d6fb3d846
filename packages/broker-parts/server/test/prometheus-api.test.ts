import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { queryInstant } from "@mon/promql";
import { StoreSource } from "@mon/query";
import { HostSeriesSource } from "@mon/query-node";
import { ConcurrencyLimiter, type Route, routeOf } from "@mon/rpc";
import { fragmentFromSamples, Kind, MemoryStore, type Sample } from "@mon/store";
import { type CompleteStore, checksumPart, noInstance, partLabel, textOf } from "@mon/store/internal";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { prometheusRoutes } from "../src/prometheus-api/prometheus-routes.ts";

const nowMs = 1_700_000_000_000;
const store = new MemoryStore();
const limiter = new ConcurrencyLimiter(1, "queries");
const draining = new AbortController();
let server: Server;
let address: string;

/** What one host reports at one instant. */
async function report(
  hostId: string,
  timestampMs: number,
  samples: readonly Omit<Sample, "flags">[],
): Promise<void> {
  await store.write([
    fragmentFromSamples(
      hostId,
      timestampMs,
      samples.map((sample) => ({ ...sample, flags: 0 })),
    ),
  ]);
}

beforeAll(async () => {
  await store.open();
  for (let i = 0; i <= 10; i++) {
    const timestampMs = nowMs - (10 - i) * 60_000;
    for (const [rank, hostId] of ["web-1", "web-2"].entries()) {
      await report(hostId, timestampMs, [
        { name: "load", labels: [], kind: Kind.gauge, value: rank + i },
        {
          name: "sent_total",
          labels: [{ name: "dev", value: "eth0" }],
          kind: Kind.counter,
          value: (rank + 1) * 60 * i,
        },
      ]);
    }
    // It came by remote write, with labels of its own.
    await report("db", timestampMs, [
      { name: "load", labels: [{ name: "instance", value: "db:9100" }], kind: Kind.gauge, value: 100 },
    ]);
  }
  const routes = prometheusRoutes({
    source: new StoreSource(store),
    limiter,
    samplesMax: 100_000,
    timeoutMs: 30_000,
    clock: { now: () => nowMs } as never,
    clockProblem: () => undefined,
    draining: draining.signal,
    version: "1.2.3",
  });
  server = createServer((request, response) => {
    const found = routeOf(routes, request.method!, new URL(request.url!, "http://localhost").pathname);
    if (found === undefined) response.writeHead(404).end();
    else
      found
        .route(request, response, { key: found.key } as Parameters<Route>[2])
        .catch(() => response.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  address = `http://127.0.0.1:${(server.address() as AddressInfo).port}/api/v1`;
});

afterAll(async () => {
  server.close();
  await store.close();
});

async function get(
  path: string,
  parameters: Record<string, string> = {},
): Promise<{ status: number; body: unknown }> {
  const response = await fetch(`${address}/${path}?${new URLSearchParams(parameters)}`);
  return { status: response.status, body: await response.json() };
}

const at = nowMs / 1_000;

describe("query", () => {
  it("gives the host's id as instance, but for series that have that label", async () => {
    expect(await get("query", { query: "load" })).toEqual({
      status: 200,
      body: {
        status: "success",
        data: {
          resultType: "vector",
          result: [
            { metric: { __name__: "load", instance: "db:9100" }, value: [at, "100"] },
            { metric: { __name__: "load", instance: "web-1" }, value: [at, "10"] },
            { metric: { __name__: "load", instance: "web-2" }, value: [at, "11"] },
          ],
        },
      },
    });
  });

  it.each([
    ['load{instance="web-1"}', ["web-1"]],
    ['load{instance="db:9100"}', ["db:9100"]],
    ['load{instance="db"}', []],
    ['load{instance!="web-1"}', ["db:9100", "web-2"]],
    ['load{instance=~"web-.*|db:.*",instance!~".*2"}', ["db:9100", "web-1"]],
    ['load{instance=""}', []],
  ])("chooses by instance what it shows: %s", async (query, instances) => {
    const { body } = await get("query", { query });
    const { data } = body as { data: { result: { metric: { instance: string } }[] } };
    expect(data.result.map(({ metric }) => metric.instance)).toEqual(instances);
  });

  it("takes a form, an instant of the past, and a limit", async () => {
    const body = new URLSearchParams({
      query: "load",
      time: new Date(nowMs - 90_000).toISOString(),
      limit: "1",
    });
    const response = await fetch(`${address}/query`, { method: "POST", body });
    expect(await response.json()).toEqual({
      status: "success",
      data: {
        resultType: "vector",
        result: [{ metric: { __name__: "load", instance: "db:9100" }, value: [at - 90, "100"] }],
      },
      warnings: ["results truncated due to limit"],
    });
  });

  it("takes what vmalert posts: nothing, of a type that is no form, with all in the address", async () => {
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${address}/query?query=1`, { method: "POST", headers });
    expect(response.status).toBe(200);
  });

  it("leaves out a series that has ended: its last value is Prometheus's stale marker", async () => {
    const marker = { value: Number.NaN, nan: { high: 0x7ff00000, low: 2 } };
    const ended = { name: "ended", labels: [], kind: Kind.gauge, flags: 0, ...marker };
    await using other = new MemoryStore();
    await other.open();
    await other.write([fragmentFromSamples("gone", nowMs, [ended])]);
    const source = new HostSeriesSource(new StoreSource(other).view(), async () => {}, new Set());
    expect(await queryInstant(source, "ended", nowMs)).toMatchObject({ samples: [] });
  });

  it("says where a query is wrong, and what may have been meant", async () => {
    expect(await get("query", { query: "raet(load[5m])" })).toEqual({
      status: 400,
      body: {
        status: "error",
        errorType: "bad_data",
        error: `invalid parameter "query": 1:1: parse error: unknown function with name "raet": did you mean rate()?`,
      },
    });
  });

  it("answers what the data does not allow as an execution error", async () => {
    const { status, body } = await get("query", { query: "load * on () load" });
    expect([status, (body as { errorType: string }).errorType]).toEqual([422, "execution"]);
  });

  it("lets a long query wait for its turn, until its timeout", async () => {
    const leave = limiter.enter();
    const query = "max_over_time(max_over_time(vector(1)[1h:1s])[1h:1s])";
    const patient = get("query", { query });
    expect(await get("query", { query: "1" })).toMatchObject({ status: 200 });
    expect(await get("query", { query, timeout: "10ms" })).toMatchObject({
      status: 503,
      body: { errorType: "timeout" },
    });
    expect(await get("status/buildinfo", {})).toMatchObject({ status: 200 });
    await expect.poll(() => limiter.waiting).toBe(1);
    leave();
    expect(await patient).toMatchObject({ status: 200 });
  });

  it.each([
    "1700000000.000",
    "1.7e9",
    "1_700_000_000",
    "0x1.954fc4p30",
    "2023-11-14T22:13:20.000000001Z",
    "2023-11-14T23:13:20,000+01:00",
  ])("takes the time %s", async (time) => {
    expect(await get("query", { query: "time()", time })).toMatchObject({
      body: { data: { result: [1_700_000_000, "1700000000"] } },
    });
  });

  it.each([
    ["-292273086-05-16T16:47:06Z", "292277025-08-18T07:12:54.999999999Z"],
    ["-9223309901257974", "9223309901257974"],
    ["0001-01-01T00:00:00Z", "9999-12-31T23:59:59Z"],
    ["-Inf", "+Inf"],
  ])("takes the range from %s to %s", async (start, end) => {
    for (const path of ["series", "labels", "label/instance/values"]) {
      const all = await get(path, { "match[]": "load" });
      expect(await get(path, { "match[]": "load", start, end })).toEqual(all);
    }
    for (const time of [start, end])
      expect(await get("query", { query: "load or rate(load[5m])", time })).toMatchObject({
        body: { data: { result: [] } },
      });
  });

  it("looks back as far as lookback_delta says", async () => {
    const time = String(at + 600);
    const asked = { query: "count(load)", time, start: time, end: time, step: "1" };
    for (const path of ["query", "query_range"]) {
      expect(await get(path, asked)).toMatchObject({ body: { data: { result: [] } } });
      expect(await get(path, { ...asked, lookback_delta: "1h" })).toMatchObject({
        body: { data: { result: [{}] } },
      });
    }
  });
});

describe("query_range", () => {
  const range = { start: String(at - 120), end: String(at), step: "1m" };

  it("gives values at each step", async () => {
    expect(await get("query_range", { query: "sum(rate(sent_total[5m]))", ...range })).toMatchObject({
      body: {
        data: {
          resultType: "matrix",
          result: [
            {
              metric: {},
              values: [
                [at - 120, "3"],
                [at - 60, "3"],
                [at, "3"],
              ],
            },
          ],
        },
      },
    });
  });

  it.each([
    [{ step: "0" }, "zero or negative values are not accepted"],
    [{ step: "x" }, 'cannot parse "x" to a valid duration'],
    [{ step: "1ms" }, "exceeded maximum resolution of 11,000 points"],
    [{ end: "1" }, "end timestamp must not be before start time"],
    [{ start: "yesterday" }, 'cannot parse "yesterday" to a valid timestamp'],
    [{ query: "load[5m]" }, 'invalid expression type "range vector"'],
  ])("refuses %o", async (wrong, message) => {
    const { status, body } = await get("query_range", { query: "load", ...range, ...wrong });
    expect([status, (body as { error: string }).error]).toEqual([400, expect.stringContaining(message)]);
  });
});

describe("the catalogue", () => {
  it.each([
    ["labels", {}, ["__name__", "dev", "instance"]],
    ["labels", { "match[]": "load" }, ["__name__", "instance"]],
    ["label/__name__/values", {}, ["load", "sent_total"]],
    ["label/dev/values", {}, ["eth0"]],
    ["label/instance/values", {}, ["db:9100", "web-1", "web-2"]],
    ["label/instance/values", { "match[]": "sent_total" }, ["web-1", "web-2"]],
    [
      "series",
      { "match[]": 'sent_total{instance="web-2"}' },
      [{ __name__: "sent_total", dev: "eth0", instance: "web-2" }],
    ],
    ["metadata", { metric: "sent_total" }, { sent_total: [{ type: "counter", help: "", unit: "" }] }],
    ["query_exemplars", { query: "load" }, []],
    ["format_query", { query: "sum(load)by(instance)" }, "sum by (instance) (load)"],
  ])("answers %s %o", async (path, parameters, data) => {
    expect(await get(path, parameters as Record<string, string>)).toEqual({
      status: 200,
      body: { status: "success", data },
    });
  });

  it("lists instances from the targets of a store that indexes them", async ({ onTestFinished }) => {
    const targets = [
      { hostId: "web-9", labels: [] },
      { hostId: "db", labels: [{ name: "instance", value: "db:9187" }] },
      { hostId: "batch", labels: [{ name: "instance", value: noInstance }] },
    ];
    Object.assign(store, { targets: async () => targets });
    onTestFinished(() => void Reflect.deleteProperty(store, "targets"));
    expect((await get("label/instance/values")).body).toEqual({
      status: "success",
      data: ["db:9187", "web-9"],
    });
  });

  it("gives the same label values from a store's index, without listing series", async ({
    onTestFinished,
  }) => {
    const indexed = new MemoryStore();
    await indexed.open();
    const sample = (name: string, labels: Record<string, string>): Sample => ({
      name,
      labels: Object.entries(labels).map(([label, value]) => ({ name: label, value })),
      kind: Kind.gauge,
      value: 1,
      flags: 0,
    });
    await indexed.write([
      fragmentFromSamples("web-1", nowMs, [sample("up", { pod: "by-host" }), sample("up", {})]),
      fragmentFromSamples("db", nowMs, [
        sample("up", { instance: "web-1", pod: "by-label" }),
        sample("up", { instance: noInstance, pod: "without" }),
        sample("latency", { [partLabel]: checksumPart, pod: "histogram" }),
        sample("latency", { [partLabel]: "count", pod: "incomplete" }),
      ]),
    ]);
    const series = vi.spyOn(store, "series").mockImplementation((selector) => indexed.series(selector));
    onTestFinished(() => {
      series.mockRestore();
      Reflect.deleteProperty(store, "labelValues");
    });
    const requests: [string, Record<string, string>][] = [
      ["pod", {}],
      ["pod", { "match[]": '{instance="web-1"}' }],
      ["pod", { "match[]": 'up{instance=""}' }],
      ["pod", { limit: "2" }],
      ["absent", {}],
    ];
    const valuesOf = async (label: string, parameters: Record<string, string>) =>
      (await get(`label/${label}/values`, parameters)).body as { data: string[] };
    const ask = async () => {
      const bodies = [];
      for (const [label, parameters] of requests) bodies.push(await valuesOf(label, parameters));
      return bodies;
    };
    const listed = await ask();
    expect(listed[0]!.data).toEqual(["by-host", "by-label", "histogram", "without"]);

    const labelValues: CompleteStore["labelValues"] = async (label, selector) => {
      const all = (await collect(indexed.series(selector))).flatMap((host) => host.series);
      return [...new Set(all.map((one) => textOf(one, label)))].filter((value) => value !== "");
    };
    Object.assign(store, { labelValues });
    series.mockClear();
    expect(await ask()).toEqual(listed);
    expect(series).not.toHaveBeenCalled();
    expect((await valuesOf(partLabel, {})).data).toEqual([]);
  });

  it("has the syntax tree of a query", async () => {
    expect(await get("parse_query", { query: "-load offset 1m" })).toMatchObject({
      body: {
        data: { type: "unaryExpr", op: "-", expr: { type: "vectorSelector", name: "load", offset: 60_000 } },
      },
    });
  });

  it("names the Prometheus whose API this is", async () => {
    expect(await get("status/buildinfo")).toMatchObject({
      body: { data: { version: "2.42.0", revision: "mon 1.2.3" } },
    });
  });
});

it("explains which series and how many samples a query would read", async () => {
  const end = nowMs / 1_000;
  const query = new URLSearchParams({
    query: "rate(sent_total[5m])",
    start: `${end - 120}`,
    end: `${end}`,
    step: "60",
  });
  const examples = ["web-1", "web-2"].map((instance) => ({ __name__: "sent_total", dev: "eth0", instance }));
  expect(await (await fetch(`${address}/explain?${query}`)).json()).toEqual({
    status: "success",
    data: [{ selector: "sent_total[5m]", after: end - 420, until: end, series: 2, samples: 14, examples }],
  });
});

it("/federate keeps names distinct that underscores would merge", async () => {
  const sample = (name: string, ...labels: string[]) => ({
    name,
    labels: labels.map((label) => ({ name: label, value: "1" })),
    kind: Kind.gauge,
    value: 1,
  });
  await report("site", nowMs, [
    ...["温度", "湿度", "a.b", "a_b"].map((name) => sample(name)),
    sample("c.d", "e.f", "g.h", "g_h"),
    sample("room", "机房", "楼层"),
  ]);
  const text = await (await fetch(new URL('/federate?match[]={instance="site"}', address))).text();
  expect(text.match(/^[^#\s]+/gm)).toEqual([
    'U__a_2e_b{instance="site"}',
    'a_b{instance="site"}',
    'c_d{e_f="1",U__g_2e_h="1",g_h="1",instance="site"}',
    'room{instance="site",U___673a__623f_="1",U___697c__5c42_="1"}',
    'U___6e29__5ea6_{instance="site"}',
    'U___6e7f__5ea6_{instance="site"}',
  ]);
});
