import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { AccessRole } from "@mon/proto";
import { describe, expect, it, vi } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { encodeFamily, encodeWrite, snappyLiteral } from "../../../tools/harness/encode-write.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";

const setups = [
  ["level", ["a"]],
  ["level", ["a", "b", "c"]],
  ["redis", ["a", "b"]],
] as const;

describe.each(setups.slice(0, isFull ? undefined : 1))("brokers with the store %s: %j", (store, ids) => {
  it("make the right series of what other tools send", { timeout: 300_000 }, async () => {
    await using redis = store === "redis" ? await startDeployment("standalone") : undefined;
    const settings = [
      "intake.keepNames=true",
      "alerts.starterRules=false",
      // The large selection takes several CPU seconds, and the brokers share the machine with other tests.
      "query.timeoutMs=2m",
      ...(redis ? redisSettings(redis) : []),
    ];
    await using cluster = await BrokerCluster.start(
      ids,
      settings.flatMap((setting) => ["--set", setting]),
    );
    await cluster.settled(ids);
    const [first, last] = [ids[0], ids.at(-1)!];
    const nowMs = Date.now() - 60_000;
    const headers: Record<string, string> = {};
    const post = (path: string, body: Buffer | string, more: Record<string, string>): Promise<Response> =>
      fetch(cluster.broker(first).httpUrl + path, {
        method: "POST",
        body: body as string,
        headers: { ...headers, ...more },
      });
    const write = (request: Buffer, more = {}): Promise<Response> =>
      post("/api/v1/write", snappyLiteral(request), {
        "content-type": "application/x-protobuf",
        "content-encoding": "snappy",
        ...more,
      });
    const series = (labels: Record<string, string>, value: number, atMs = nowMs): Buffer =>
      encodeWrite([{ labels, samples: [[atMs, value]] }]);
    const otlp = (
      resource: Record<string, string>,
      atMs: number,
      value: number,
      more = {},
    ): Promise<Response> => {
      const attributes = Object.entries(resource).map(([key, stringValue]) => ({
        key,
        value: { stringValue },
      }));
      const point = {
        timeUnixNano: `${atMs}000000`,
        asDouble: value,
        attributes: [{ key: "db.state", value: { stringValue: "idle" } }],
      };
      const metrics = [
        { name: "db.connections", description: "Connections.", gauge: { dataPoints: [point] } },
      ];
      const body = JSON.stringify({
        resourceMetrics: [{ resource: { attributes }, scopeMetrics: [{ metrics }] }],
      });
      return post("/v1/metrics", body, { "content-type": "application/json", ...more });
    };
    const get = async (path: string): Promise<unknown> => {
      const response = await fetch(`${cluster.broker(last).httpUrl}/api/v1/${path}`, { headers });
      const { data, error } = (await response.json()) as { data: unknown; error?: string };
      expect(error, path).toBeUndefined();
      return data;
    };
    const query = async (text: string): Promise<unknown> =>
      ((await get(`query?${new URLSearchParams({ query: text })}`)) as { result: unknown }).result;

    // Names and metadata.
    const odd = { __name__: "温度 °C", "a.b/c": "é", __site__: "a", instance: "sensor:80" };
    const family = encodeFamily(odd.__name__, { type: 2, help: "Heat.", unit: "celsius" });
    expect((await write(Buffer.concat([series(odd, 21), family]))).status).toBe(204);
    const expectNames = async (): Promise<void> => {
      expect(await query('max_over_time({"温度 °C","a.b/c"="é"}[5m])')).toMatchObject([
        { value: [expect.anything(), "21"] },
      ]);
      expect(await query('{"温度 °C",__site__="a"}')).toMatchObject([{ metric: odd }]);
      expect(await get("label/U__a_2e_b_2f_c/values")).toEqual(["é"]);
      expect(await get("metadata")).toMatchObject({
        [odd.__name__]: [{ type: "gauge", help: "Heat.", unit: "celsius" }],
      });
    };
    await expectNames();

    // A pod comes back on another node.
    const pod = { "service.instance.id": "db-0" };
    await otlp({ ...pod, "host.name": "node-a" }, nowMs - 30_000, 40);
    await otlp({ ...pod, "host.name": "node-b" }, nowMs, 42);
    expect(await query('sum({"db.connections","db.state"="idle"})')).toMatchObject([
      { value: [expect.anything(), "42"] },
    ]);
    expect(await get("metadata?metric=db.connections")).toMatchObject({
      "db.connections": [{ help: "Connections." }],
    });
    const range = [
      "--start",
      new Date(nowMs - 30_000).toISOString(),
      "--end",
      new Date(nowMs).toISOString(),
      "--step",
      "30s",
    ];
    const { stdout } = await promisify(execFile)(process.execPath, [
      ...[...appCommand("monctl").args, "query", 'sum({"db.connections"})', ...range],
      ...["-o", "csv", "--broker", cluster.broker(last).grpcUrl],
    ]);
    expect(
      stdout
        .trimEnd()
        .split("\r\n")
        .map((line) => line.split(",").at(-1)),
    ).toEqual(["value", "40", "42"]);

    // Two senders collide.
    for (const value of [5, 9]) await write(series({ __name__: "errors", job: "api" }, value));
    expect(await cluster.broker(first).admin.status({})).toMatchObject({
      findings: expect.arrayContaining([
        expect.objectContaining({
          kind: "samples_rejected",
          meaning: expect.stringMatching(/errors: .* different value/),
        }),
      ]),
    });

    if (isFull) {
      // A selection that is too large to be read ahead.
      const samples = Array.from({ length: 7_000 }, (_, i) => ({
        name: "many",
        value: 1,
        labels: { instance: "pod", i: `${i}` },
      }));
      for (const [i, hostId] of ["x-1", "x-2", "x-3", "x-4"].entries()) {
        const push = () =>
          cluster.broker(first).monitor.push({ reports: [reportOf(hostId, nowMs - i, samples)] });
        // Like an agent, the test repeats reports that were refused because a peer replied late.
        await expect.poll(push, waiting).toMatchObject({ outcome: { refusals: [] } });
      }
      expect(await query("sum(many)")).toMatchObject([{ value: [expect.anything(), "7000"] }]);
      expect(await query("sum(count_over_time(many[1h]))")).toMatchObject([
        { value: [expect.anything(), "28000"] },
      ]);

      await cluster.broker(last).stop();
      await cluster.restart(last);
      await cluster.settled(ids);
      await vi.waitFor(expectNames, waiting);
    }

    // A token for some hosts cannot write as another one, which has reported to another broker.
    await cluster
      .broker(last)
      .monitor.push({ reports: [reportOf("db-1", nowMs, [{ name: "up", value: 1 }])] });
    const { admin } = cluster.broker(first);
    headers.authorization = `Bearer ${(await admin.createToken({ role: AccessRole.ADMIN })).token}`;
    const { token } = await admin.createToken({ role: AccessRole.AGENT, hostPattern: "web-*" }, { headers });
    const asWeb = { authorization: `Bearer ${token}` };
    const named = (instance: string): Buffer => series({ __name__: "up", host_name: "web-1", instance }, 0);
    expect(await (await write(named("db-1:9100"), asWeb)).text()).toContain("names the host db-1");
    expect((await write(named("127.0.0.9:9100"), asWeb)).status).toBe(204);
    const refused = await otlp({ "host.name": "web-1", "service.instance.id": "db-1" }, nowMs, 1, asWeb);
    expect(await refused.text()).toContain("names the host db-1");
  });
});
