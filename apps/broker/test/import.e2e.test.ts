import { request } from "node:http";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { AccessRole, HostState } from "@mon/proto";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { writeBody } from "../../../tools/harness/write-body.ts";
import { samplesOf } from "./support/prometheus.ts";

const hourMs = 3_600_000;
const nowMs = Math.floor(Date.now() / 60_000) * 60_000;

function lineOf(
  metric: Readonly<Record<string, string>>,
  timestamps: readonly number[],
  values: readonly unknown[] = timestamps.map(() => 1),
): string {
  return `${JSON.stringify({ metric, values, timestamps })}\n`;
}

async function post(
  broker: BrokerProcess,
  body: string | Buffer,
  headers: Record<string, string> = {},
  query = "",
) {
  const response = await fetch(`${broker.httpUrl}/api/v1/import${query}`, {
    method: "POST",
    body: Buffer.from(body),
    headers,
  });
  return { status: response.status, text: await response.text() };
}

async function get(broker: BrokerProcess, path: string): Promise<string> {
  return await (await fetch(`${broker.httpUrl}${path}`)).text();
}

describe.each(["level", "packed", "plain"])("an import into the store %s", (kind) => {
  let broker: BrokerProcess;
  let redis: RedisDeployment | undefined;

  beforeAll(async () => {
    redis = kind === "level" ? undefined : await startDeployment("standalone");
    const settings = [
      ...(redis === undefined ? [] : [...redisSettings(redis), `store.redis.layout=${kind}`]),
      "limits.seriesPerSourceMax=20",
    ];
    broker = await BrokerProcess.start({ args: settings.flatMap((setting) => ["--set", setting]) });
  });

  afterAll(async () => {
    await broker?.[Symbol.asyncDispose]();
    await redis?.stop();
  });

  const valuesOf = async (selector: string): Promise<unknown[]> => [
    ...(await samplesOf(broker.httpUrl, `${selector}[7d]`, nowMs / 1_000)).values(),
  ];

  it("continues in the series that remote write fills, and changes nothing when it is repeated", async () => {
    const labels = { __name__: "load", instance: "web-1:9100", job: "node" };
    const times = [nowMs - 50 * hourMs, nowMs - 3 * hourMs, nowMs - 2 * hourMs];
    const headers = { "content-type": "application/x-protobuf", "content-encoding": "snappy" };
    await fetch(`${broker.httpUrl}/api/v1/write`, {
      method: "POST",
      headers,
      body: Buffer.from(writeBody([{ labels, samples: [[nowMs, 9]] }])),
    });
    const body =
      lineOf(labels, times, [0.5, "Infinity", null]) + lineOf({ ...labels, __name__: "other" }, times);
    const expected = [
      [
        [times[0]! / 1_000, "0.5"],
        [times[1]! / 1_000, "+Inf"],
        [nowMs / 1_000, "9"],
      ],
    ];
    expect(await post(broker, gzipSync(body), { "content-encoding": "gzip" })).toEqual({
      status: 204,
      text: "",
    });
    expect(await valuesOf("load")).toEqual(expected);
    const exported = await get(broker, "/api/v1/export?match[]={job='node'}");
    expect(exported).toContain(`"values":[null],"timestamps":[${times[2]}]`);
    for (const line of body.trim().split("\n"))
      expect((await post(broker, zstdCompressSync(line), { "content-encoding": "zstd" })).status).toBe(204);
    expect(await get(broker, "/api/v1/export?match[]={job='node'}")).toBe(exported);
    expect(JSON.parse(await get(broker, "/api/v1/query?query=load")).data.result).toMatchObject([
      { value: [expect.anything(), "9"] },
    ]);
  });

  it("shows in a range query that was cached before", async () => {
    const range = `/api/v1/query_range?query=cached&start=${(nowMs - 6 * hourMs) / 1_000}&end=${(nowMs - 4 * hourMs) / 1_000}&step=3600`;
    await post(broker, lineOf({ __name__: "cached" }, [nowMs - 6 * hourMs]));
    expect(JSON.parse(await get(broker, range)).data.result[0].values).toHaveLength(1);
    await post(broker, lineOf({ __name__: "cached" }, [nowMs - 5 * hourMs]));
    expect(JSON.parse(await get(broker, range)).data.result[0].values).toHaveLength(2);
  });

  it("fails when samples are older than the retention or exceed the limit of series, and stores the others", async () => {
    const many = Array.from({ length: 25 }, (_, i) =>
      lineOf({ __name__: "many", instance: "big", i: `${i}` }, [nowMs - hourMs]),
    );
    const { status, text } = await post(
      broker,
      lineOf({ __name__: "old" }, [nowMs - 690 * hourMs, nowMs - hourMs]) + many.join(""),
    );
    expect(status).toBe(400);
    expect(text).toMatch(
      /^1 sample was rejected .* older than the retention.*monctl config set store\.retentionMs=30d$/m,
    );
    expect(text).toMatch(/^5 samples were rejected \(series_limit\)/m);
    expect(text).toContain("21 samples were stored");
    expect(await valuesOf("many")).toHaveLength(20);
  });

  if (kind !== "level") return;

  it("reads Prometheus's text format, and counts the samples in headers", async () => {
    const body = `# TYPE text gauge\ntext{instance=""} 1 ${nowMs - 2_000}\ntext 3\ntext 3\n`;
    const url = `${broker.httpUrl}/api/v1/import/prometheus?extra_label=job=x&timestamp=${nowMs}`;
    const { status, headers } = await fetch(url, { method: "POST", body });
    const counts = ["stored", "duplicate", "filtered", "rejected"].map((name) =>
      headers.get(`mon-samples-${name}`),
    );
    expect([status, counts]).toEqual([204, ["2", "1", "0", "0"]]);
    expect(await valuesOf('text{job="x"}')).toEqual([
      [
        [nowMs / 1_000 - 2, "1"],
        [nowMs / 1_000, "3"],
      ],
    ]);
  });

  it("gives text without a timestamp the current time, and names a malformed line or parameter", async () => {
    expect(await post(broker, "current 1\ncurrent one\n", {}, "/prometheus")).toEqual({
      status: 400,
      text: expect.stringMatching(/^line 2: expected a sample.*\n1 sample was stored/),
    });
    expect((await samplesOf(broker.httpUrl, "current[5m]", Date.now() / 1_000 + 1)).size).toBe(1);
    expect((await post(broker, "a 1", {}, "/prometheus?timestamp=soon")).text).toMatch(
      /^timestamp: expected/,
    );
  });

  it("stores the lines before a malformed one, and names that", async () => {
    const good = lineOf({ __name__: "before", team: "x" }, [nowMs]);
    const { status, text } = await post(
      broker,
      `${good}\n{"metric":\n${good.repeat(20_000)}`,
      {},
      "?extra_label=team=a%3Db",
    );
    expect([status, text]).toEqual([
      400,
      "line 3: expected an object of labels at byte 11, got the end of the line\n1 sample was stored before the import stopped\n",
    ]);
    expect(await valuesOf('before{team="a=b"}')).toHaveLength(1);
  });

  it.each([
    [gzipSync("{}"), {}, 400, "send it with the header Content-Encoding: gzip"],
    [
      gzipSync(lineOf({ __name__: "cut" }, [nowMs])).subarray(0, -9),
      { "content-encoding": "gzip" },
      400,
      "the body is not valid gzip",
    ],
    [Buffer.from("{}"), { "content-encoding": "br" }, 415, "expected gzip, deflate or zstd, got br"],
  ])("explains a body that it cannot decompress (%#)", async (body, headers, status, problem) => {
    expect(await post(broker, body, headers)).toEqual({ status, text: expect.stringContaining(problem) });
  });

  it.each([
    ["", Buffer.from(lineOf({ __name__: "a" }, [nowMs]), "utf16le")],
    ["/prometheus", Buffer.from("a 1\n", "utf16le")],
    ["/prometheus", Buffer.from('a{b="é"} 1\n', "latin1")],
  ])("names another encoding as the likely cause (%#)", async (path, body) => {
    expect(await post(broker, body, {}, path)).toEqual({
      status: 400,
      text: expect.stringContaining("send it as UTF-8"),
    });
  });

  it("answers a line of 400 MiB with its number, in bounded memory", async () => {
    const before = broker.residentBytesMax;
    const sending = request(`${broker.httpUrl}/api/v1/import`, { method: "POST" });
    const answer = new Promise<string>((resolve) =>
      sending.on("response", (response) => resolve(text(response))),
    );
    const digits = Buffer.alloc(1_048_576, "1");
    // A slow machine gets the response before it has sent everything.
    await pipeline([Buffer.from("\n"), ...Array.from({ length: 400 }, () => digits)], sending).catch(
      () => {},
    );
    expect(await answer).toContain("line 2: expected at most 33554432 bytes");
    expect(broker.residentBytesMax - before).toBeLessThan(200 * 1_048_576);
  });

  it("lists a machine without watching it, however recent its samples, and counts apart from live reports", async () => {
    const counted = async () => {
      const metrics = await get(broker, "/metrics");
      return {
        samples: metricValue(metrics, "mon_intake_samples_total")!,
        rejections: metrics.match(/^mon_intake_rejections_total.*/gm),
      };
    };
    const before = await counted();
    const lastMs = Date.now();
    const times = [nowMs - 700 * hourMs, ...Array.from({ length: 100 }, (_, i) => lastMs - 20 * (99 - i))];
    await post(
      broker,
      ["node_load1", "up"].map((name) => lineOf({ __name__: name, instance: "moved:9100" }, times)).join(""),
    );
    const { host } = await vi.waitFor(() => broker.hosts.getHost({ key: "moved" }), waiting);
    expect([HostState.DISCOVERED, HostState.IDENTIFIED, HostState.REGISTERED]).toContain(host?.state);
    const after = await counted();
    expect(after.rejections).toEqual(before.rejections);
    // The broker's own history of its hosts may have added a few live samples.
    expect(after.samples - before.samples).toBeLessThan(100);
    expect(
      metricValue(await get(broker, "/metrics"), "mon_protocol_samples_total", { protocol: "import" }),
    ).toBeGreaterThanOrEqual(200);
  });
});

it("an import needs the role agent, also as the password of basic authentication, and keeps to the token's hosts", async () => {
  await using broker = await BrokerProcess.start({ args: ["--bootstrap", "--peer-port", "0"] });
  const { token: admin } = await vi.waitFor(
    () => broker.admin.createToken({ role: AccessRole.ADMIN }),
    waiting,
  );
  const create = async (role: AccessRole, hostPattern = ""): Promise<string> =>
    (await broker.admin.createToken({ role, hostPattern }, { headers: { authorization: `Bearer ${admin}` } }))
      .token;
  const basic = (token: string) => ({ authorization: `Basic ${btoa(`vmctl:${token}`)}` });
  const [reader, agent] = [await create(AccessRole.READER), await create(AccessRole.AGENT, "web-*")];
  const of = (instance: string): string => lineOf({ __name__: "a", instance }, [nowMs]);
  expect(await get(broker, "/health")).toBe("ok\n");
  expect((await post(broker, of("web-1"))).status).toBe(401);
  expect((await post(broker, of("web-1"), basic("wrong"))).status).toBe(401);
  expect((await post(broker, of("web-1"), basic(reader))).status).toBe(403);
  expect((await post(broker, of("web-1"), basic(agent))).status).toBe(204);
  expect(await post(broker, of("db-1"), basic(agent))).toEqual({
    status: 400,
    text: expect.stringContaining("host_not_allowed"),
  });
});
