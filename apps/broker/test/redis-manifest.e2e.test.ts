import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const waiting = { timeout: 60_000, interval: 500 };

it.runIf(process.env.MON_TEST === "full")(
  "while the shard with the journals is down, reports are refused and queries are partial (P5, D2)",
  { timeout: 300_000 },
  async () => {
    const directives = { "cluster-require-full-coverage": "no" };
    await using deployment = await startDeployment("cluster", { clusterReplicas: 0, directives });
    await using broker = await BrokerProcess.start({
      args: redisSettings(deployment).flatMap((setting) => ["--set", setting]),
    });
    const startMs = Date.now();
    const push = async (timestampMs: number) =>
      (await broker.monitor.push({ reports: [reportOf("h", timestampMs, [{ name: "v", value: 7 }])] }))
        .outcome!;
    const ask = async (path: string): Promise<unknown> =>
      await (await fetch(`${broker.httpUrl}/api/v1/${path}`)).json();
    const range = () =>
      queryRange(broker.query, { name: "v", startMs: BigInt(startMs), endMs: BigInt(Date.now()) });
    await vi.waitFor(async () => expect(await push(startMs)).toMatchObject({ reportsStored: 1 }), waiting);

    const gone = deployment.servers[2]!;
    await gone.kill();
    const cause = expect.stringContaining(`:${gone.port}`);
    expect(await push(startMs + 1)).toMatchObject({ refusals: [{ message: cause }] });
    const seconds = Math.ceil(startMs / 1_000);
    for (const path of [
      "query?query=sum(v)",
      `query_range?query=v&start=${seconds}&end=${seconds + 10}&step=5`,
    ])
      await vi.waitFor(
        async () => expect(await ask(path)).toMatchObject({ data: { result: [{}] }, warnings: [cause] }),
        waiting,
      );
    expect(await range()).toMatchObject({ series: [{ hostId: "h" }], summary: { partial: true } });

    await gone.start();
    await vi.waitFor(
      async () => expect(await push(startMs + 1)).toMatchObject({ reportsStored: 1 }),
      waiting,
    );
    expect(await range()).toMatchObject({
      series: [
        {
          points: [
            [startMs, 7],
            [startMs + 1, 7],
          ],
        },
      ],
      summary: { partial: false },
    });
  },
);
