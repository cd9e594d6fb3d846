import { createClient } from "@connectrpc/connect";
import { ClusterEventKind, FleetService } from "@mon/proto";
import { expect, it } from "vitest";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const waiting = { timeout: 120_000, interval: 500 };
const ids = ["a", "b", "c"];
const text =
  "groups: [{ name: g, rules: [{ record: 'level:sum', expr: 'sum(last_over_time(level[1s]))' }] }]";

it.runIf(process.env.MON_TEST === "full")(
  "a Redis failover and the loss of a broker cost no recorded step, and every broker has both on its timeline",
  { timeout: 600_000 },
  async () => {
    await using redis = await startDeployment("sentinel");
    const settings = [...redisSettings(redis), "alerts.starterRules=false", "alerts.everyMs=1s"];
    await using cluster = await BrokerCluster.start(
      ids,
      settings.flatMap((each) => ["--set", each]),
    );
    await cluster.settled(ids);
    const startMs = Math.floor(Date.now() / 1_000) * 1_000;
    // The samples are sent ahead of their time, so that the outage costs none.
    const reports = Array.from({ length: 240 }, (_, i) =>
      reportOf("web", startMs + 1_000 * i, [{ name: "level", value: 1 }]),
    );
    await cluster.broker("a").monitor.push({ reports });
    await cluster.broker("a").alerts.applyRules({ name: "levels", text });
    const query = async (
      id: string,
      expression: string,
    ): Promise<{ values: number[]; warnings: string[] }> => {
      const response = await fetch(
        `${cluster.broker(id).httpUrl}/api/v1/query?query=${encodeURIComponent(expression)}`,
      );
      const { data, warnings = [] } = JSON.parse(await response.text());
      return { values: (data?.result[0]?.values ?? []).map(([seconds]: [number]) => seconds), warnings };
    };
    await expect
      .poll(async () => (await query("a", "level:sum[5m]")).values.length, waiting)
      .toBeGreaterThan(8);
    const { groups } = await cluster.broker("a").alerts.listRuleGroups({});
    expect(groups[0]!.rules[0]).toMatchObject({ samplesRead: 1n, unmatchedSelectors: [] });
    const owner = groups[0]!.brokerId;
    const others = ids.filter((id) => id !== owner);

    redis.servers[0]!.signal("SIGKILL");
    await cluster.broker(owner).kill();
    const killedSeconds = Date.now() / 1_000;
    const missed = async () => {
      const { values, warnings } = await query(others[0]!, "level:sum[5m]");
      const hasResumed = values.at(-1)! > killedSeconds + 1;
      return { hasResumed, steps: values.at(-1)! - values[0]! + 1 - values.length, warnings };
    };
    await expect.poll(missed, waiting).toEqual({ hasResumed: true, steps: 0, warnings: [] });

    for (const id of others) {
      const fleet = createClient(FleetService, cluster.broker(id).transport);
      const events = async () =>
        (await fleet.getTimeline({ startMs: BigInt(startMs), endMs: BigInt(Date.now()) })).clusterEvents;
      await expect
        .poll(events, waiting)
        .toEqual(
          expect.arrayContaining([
            expect.objectContaining({ kind: ClusterEventKind.REDIS_FAILOVER }),
            expect.objectContaining({ kind: ClusterEventKind.MEMBER_UNREACHABLE, subject: owner }),
          ]),
        );
    }
  },
);
