import { expect, it } from "vitest";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const waiting = { timeout: 120_000, interval: 1_000 };
const text = `groups:
  - { name: old, rules: [{ alert: Old, expr: level == 1 }] }
  - { name: new, rules: [{ alert: New, expr: "max by (instance) (last_over_time(level[5m])) == 2" }] }
`;

it.runIf(process.env.MON_TEST === "full").each(["SIGKILL", "SIGSTOP"] as const)(
  "after %s of a Redis shard, rules raise new alerts, and resolve none that still holds",
  { timeout: 600_000 },
  async (signal) => {
    const directives = { "cluster-require-full-coverage": "no" };
    await using redis = await startDeployment("cluster", { clusterReplicas: 0, directives });
    await using inbox = await AlertInbox.start();
    const settings = [...redisSettings(redis), "alerts.starterRules=false"].flatMap((each) => [
      "--set",
      each,
    ]);
    await using cluster = await BrokerCluster.start(["a", "b", "c"], [...inbox.args, ...settings]);
    await cluster.settled(["a", "b", "c"]);
    const { monitor, alerts } = cluster.broker("a");
    const hosts = Array.from({ length: 30 }, (_, i) => `web-${i}`).sort();
    const notified = (name: string, wanted: string): string[] => {
      const all = inbox.messages
        .flat()
        .filter(({ labels, status }) => labels.alertname === name && status === wanted);
      return [...new Set(all.map(({ labels }) => labels.instance!))].sort();
    };
    const changed = hosts.slice(0, 10);
    const afterWriting = (raised: readonly string[], name: string, status: string) =>
      expect.poll(async () => {
        const reports = hosts.map((hostId) =>
          reportOf(hostId, Date.now(), [{ name: "level", value: raised.includes(hostId) ? 2 : 1 }]),
        );
        await Promise.allSettled(reports.map((report) => monitor.push({ reports: [report] })));
        return notified(name, status);
      }, waiting);
    await alerts.applyRules({ name: "levels", text });
    await afterWriting([], "Old", "firing").toEqual(hosts);

    const shard = redis.servers[0]!;
    shard.signal(signal);
    await afterWriting(changed, "New", "firing").toEqual(changed);
    expect(notified("Old", "resolved").filter((hostId) => !changed.includes(hostId))).toEqual([]);

    if (signal === "SIGKILL") return;
    shard.signal("SIGCONT");
    await afterWriting(hosts, "New", "firing").toEqual(hosts);
    await afterWriting(hosts, "Old", "resolved").toEqual(hosts);
  },
);
