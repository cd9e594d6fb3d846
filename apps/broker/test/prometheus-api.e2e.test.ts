import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-node";
import { Kind, MetadataService } from "@mon/proto";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { writeBody } from "../../../tools/harness/write-body.ts";

/**
 * Each case is a parameter in Prometheus's reference of an endpoint that mon serves. The tests of deletes and of targets have theirs.
 *
 * @see https://prometheus.io/docs/prometheus/latest/querying/api/
 */
const rules = `
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: { name: web }
spec:
  groups:
    - { name: a, interval: 1s, rules: [{ alert: Always, expr: vector(1), labels: { team: web } }] }
    - { name: b, rules: [{ record: r, expr: vector(1), labels: { team: db } }, { alert: Never, expr: absent(vector(1)) }] }
    - { name: c, rules: [{ record: s, expr: vector(1) }] }
`;
const t = Math.floor(Date.now() / 1_000) - 60;
const range = `start=${t - 10}&end=${t}&step=10`;
const old = `start=${t - 86_400 - 60}&end=${t - 86_400 + 60}`;
let temp: TempDirectory;
let broker: BrokerProcess;

beforeAll(async () => {
  temp = await TempDirectory.create();
  const file = join(temp.path, "rules.yaml");
  await writeFile(file, rules);
  const settings = [`alerts.ruleFiles=["${file}"]`, "alerts.starterRules=false"];
  broker = await BrokerProcess.start({ args: settings.flatMap((one) => ["--set", one]) });
  const series = (name: string, instance: string, label: string, ...seconds: number[]) => ({
    labels: { __name__: name, instance, [label]: instance },
    samples: seconds.map((second): [number, number] => [1_000 * second, 1]),
  });
  const body = writeBody([
    series("x", "h1", "new", t - 20, t - 10),
    series("x", "h2", "new", t - 20, t - 10),
    series("x", "h3", "old", t - 86_400),
    ...Array.from({ length: 2_000 }, (_, i) => ({
      labels: { __name__: "wide", instance: "h4", i: `${i}` },
      samples: [[1_000 * t, i]] as [number, number][],
    })),
  ]);
  expect((await fetch(`${broker.httpUrl}/api/v1/write`, { method: "POST", body })).status).toBe(204);
  await vi.waitFor(async () => expect((await dataOf("alerts")).alerts).toHaveLength(1), waiting);
}, 300_000);

afterAll(async () => {
  await broker[Symbol.asyncDispose]();
  await temp[Symbol.asyncDispose]();
});

async function dataOf(path: string): Promise<ReturnType<typeof JSON.parse>> {
  const response = await fetch(`${broker.httpUrl}/api/v1/${path}`);
  const { data, error } = JSON.parse(await response.text());
  expect(error).toBeUndefined();
  return data;
}

it("takes a metric's kind from its metadata, which ends with the delete of its last series", async () => {
  const post = async (path: string, body: string | Uint8Array = ""): Promise<void> =>
    expect((await fetch(`${broker.httpUrl}/api/v1/${path}`, { method: "POST", body })).status).toBe(204);
  const metadata = createClient(
    MetadataService,
    createConnectTransport({ baseUrl: broker.httpUrl, httpVersion: "1.1" }),
  );
  const helps = async (): Promise<string[]> =>
    Object.values<{ help: string }[]>(await dataOf("metadata")).flatMap(
      ([first]) => first!.help.match(/^My .*/) ?? [],
    );
  await metadata.describeMetrics({
    metrics: ["delay", "unused"].map((name) => ({ name, type: "summary", help: `My ${name}` })),
  });
  const samples: [number, number][] = [[1_000 * t, 1]];
  await post(
    "write",
    writeBody(
      ["delay_count", "delay_sum"].map((name) => ({ labels: { __name__: name, instance: "h1" }, samples })),
    ),
  );
  const { metrics } = await broker.query.listMetrics({ hosts: ["h1"] });
  expect(metrics.map(({ kind }) => kind)).toEqual([Kind.COUNTER, Kind.COUNTER, Kind.UNSPECIFIED]);
  await post("admin/tsdb/delete_series?match[]=delay_count");
  expect(await helps()).toEqual(["My delay", "My unused"]);
  await post("admin/tsdb/delete_series?match[]=delay_sum");
  expect(await helps()).toEqual(["My unused"]);
});

describe("the parameters of Prometheus's API", () => {
  it.each([
    [`query?query=x&time=${t}`, 2],
    [`query?query=x&time=${new Date(1_000 * (t - 86_400)).toISOString()}`, 1],
    ["query?query=x&limit=1", 1],
    ["query?query=x&limit=0&timeout=1m", 2],
    ["query?query=x&lookback_delta=2d", 3],
    ["query?query=x&lookback_delta=1.5", 0],
    [`query_range?query=x&${range}&timeout=60`, 2],
    [`query_range?query=x&${range}&limit=1`, 1],
    [`query_range?query=x&${range}&lookback_delta=2d`, 3],
    ["series?match[]=x", 3],
    ['series?match[]=x{instance="h1"}&match[]=x{instance="h2"}', 2],
    [`series?match[]=x&${old}`, 1],
    ["series?match[]=x&limit=2", 2],
    ["labels?match[]=x", 4],
    [`labels?${old}`, 3],
    ["labels?limit=1", 1],
    ["label/instance/values?match[]=x", 3],
    [`label/instance/values?${old}`, 1],
    ["label/i/values?limit=5", 5],
    [`query_exemplars?query=x&${old}`, 0],
  ])("%s gives %i results", async (path, count) => {
    const data = await dataOf(path);
    expect(data.result ?? data).toHaveLength(count);
  });

  it("limit the metadata and the TSDB's status", async () => {
    expect(Object.keys(await dataOf("metadata?metric=x&limit_per_metric=1"))).toEqual(["x"]);
    expect(Object.keys(await dataOf("metadata?limit=1"))).toHaveLength(1);
    expect((await dataOf("status/tsdb?limit=1")).seriesCountByMetricName).toEqual([
      { name: "wide", value: 2_000 },
    ]);
  });

  it.each([`query?query=x[1h]&time=${t}&stats=true`, `query_range?query=x&${range}&stats=all`])(
    "%s has statistics, also when repeated",
    async (path) => {
      for (let i = 0; i < 2; i++) {
        const { result, stats } = await dataOf(path);
        expect(result).toHaveLength(2);
        expect(stats.samples).toMatchObject({ totalQueryableSamples: 4, samplesRead: 4 });
        expect(stats.timings.evalTotalTime).toBeGreaterThan(0);
      }
      expect(await dataOf(path.replace(/&stats=.*/, ""))).not.toHaveProperty("stats");
    },
  );

  it.each([
    ["", "Always r Never s"],
    ["type=ALERT", "Always Never"],
    ["type=record", "r s"],
    ["rule_name[]=r&rule_name[]=Always", "Always r"],
    ["rule_group[]=b", "r Never"],
    ["file[]=other.yaml", ""],
    ['match[]={team="db"}', "r"],
    ['match[]={team=~"w.*"}&match[]={team="db"}', "Always r"],
    ["group_limit=1&type=record", "r"],
  ])("rules?%s lists %j", async (parameters, names) => {
    const { groups }: { groups: { rules: { name: string }[] }[] } = await dataOf(`rules?${parameters}`);
    expect(groups.flatMap((group) => group.rules.map(({ name }) => name)).join(" ")).toBe(names);
  });

  it("page through the rule groups, and leave their alerts out", async () => {
    const first = await dataOf("rules?group_limit=2&exclude_alerts=true");
    expect(first.groups).toMatchObject([
      { name: "a", rules: [{ state: "firing", alerts: null }] },
      { name: "b" },
    ]);
    const second = await dataOf(`rules?group_limit=2&group_next_token=${first.groupNextToken}`);
    expect(second).toEqual({ groups: [expect.objectContaining({ name: "c" })] });
  });

  it.each([
    ["rules?type=other", "type"],
    ["rules?exclude_alerts=maybe", "exclude_alerts"],
    ["rules?match[]={", "match[]"],
    ["rules?group_limit=0", "group_limit"],
    ["rules?group_next_token=abc", "group_next_token"],
    ["rules?group_limit=1&group_next_token=abc", "group_next_token"],
    ["query_exemplars?query=x&start=2&end=1", "end"],
    ["query?query=x&timeout=soon", "timeout"],
  ])("%s is refused", async (path, name) => {
    const response = await fetch(`${broker.httpUrl}/api/v1/${path}`);
    expect([response.status, await response.json()]).toEqual([
      400,
      { status: "error", errorType: "bad_data", error: expect.stringContaining(`"${name}"`) },
    ]);
  });
});

it.each([
  `/api/v1/query?query=wide&time=${t}`,
  `/api/v1/query_range?query=wide&${range}`,
  "/api/v1/series?match[]=wide",
])("compresses %s only for a client that accepts gzip", async (path) => {
  const get = async (accepted: string): Promise<unknown[]> => {
    const response = await fetch(broker.httpUrl + path, { headers: { "accept-encoding": accepted } });
    return [response.headers.get("content-encoding"), response.headers.get("vary"), await response.json()];
  };
  const [encoding, , body] = await get("gzip;q=0, identity");
  expect(encoding).toBeNull();
  expect(await get("deflate, gzip")).toEqual(["gzip", "accept-encoding", body]);
});

it("compresses its metrics, and tells clients how long it keeps an idle connection", async () => {
  const response = await fetch(`${broker.httpUrl}/metrics`);
  expect(await response.text()).toContain("mon_ready 1");
  expect(response.headers.get("content-encoding")).toBe("gzip");
  expect(response.headers.get("keep-alive")).toMatch(/^timeout=120\b/);
});
