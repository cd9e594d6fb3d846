import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { FaultyDisks } from "../../../tools/harness/faulty-disk.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { queryRange, reportOf } from "./support/reports.ts";

describe.runIf(process.env.MON_TEST === "full" && FaultyDisks.isPossible())(
  "a broker with a faulty disk",

  () => {
    it("notifies on its own, although the thread pool is blocked", async () => {
      await using temp = await TempDirectory.create();
      await using inbox = await AlertInbox.start();
      const disks = await FaultyDisks.create(temp.path);
      // Both the host name and the token file normally need the pool.
      const [file, token] = [join(temp.path, "alertmanager.yml"), join(temp.path, "token")];
      const webhook = {
        url: inbox.url.replace("127.0.0.1", "localhost"),
        http_config: { authorization: { credentials_file: token } },
      };
      const route = { receiver: "inbox", group_by: ["alertname"], group_wait: "0s", group_interval: "1s" };
      await writeFile(token, "secret");
      await writeFile(
        file,
        JSON.stringify({ route, receivers: [{ name: "inbox", webhook_configs: [webhook] }] }),
      );
      await using broker = await BrokerProcess.start({
        args: ["--set", "alerts.everyMs=1s", "--set", `alerts.alertmanagerConfig=${file}`],
        preload: inbox.preload,
        env: { ...disks.envOf("a"), UV_THREADPOOL_SIZE: "1" },
      });
      await expect.poll(() => textOf(broker, "/api/v1/alerts"), waiting).toContain("MonWatchdog");

      await disks.impair("a", "hung");
      await inbox.fires("MonStoreUnavailable");
      expect(await broker.isReady()).toBe(false);
      expect(await textOf(broker, "/readyz")).toContain("the disk has not completed a write");
      // fetch accepts gzip, which normally needs the pool too.
      expect(await textOf(broker, "/metrics")).toContain("mon_store_available 0");
      expect(await textOf(broker, "/api/v1/alerts")).toContain("MonStoreUnavailable");
      expect(await textOf(broker, "/api/v1/rules")).toContain("MonStoreUnavailable");
      await disks.repair("a");
      await inbox.ends("MonStoreUnavailable");
    });

    it("hands its leadership, rule groups, writes and reads to the others, is named, and returns", async () => {
      await using temp = await TempDirectory.create();
      await using inbox = await AlertInbox.start();
      const disks = await FaultyDisks.create(temp.path);
      await using cluster = await BrokerCluster.start([], inbox.args, { preload: inbox.preload });
      const ids = ["a", "b", "c"];
      for (const id of ids) {
        cluster.env.set(id, disks.envOf(id));
        await cluster.add(id);
      }
      await cluster.settled(ids);
      await cluster.cleared("a");
      const ownerAt = async ({ alerts }: BrokerProcess): Promise<string> => {
        const { groups } = await alerts.listRuleGroups({});
        const owned = groups.filter(({ rules }) => rules.some(({ name }) => name === "MonBrokerImpaired"));
        expect(owned).toHaveLength(1);
        return owned[0]!.brokerId;
      };
      const nodeId = await cluster.clusterRulesOwner("a");
      const other = cluster.broker(ids.find((id) => id !== nodeId)!);
      const leader = async (): Promise<string> => (await other.admin.getRaftStatus({})).leaderId;
      await vi.waitFor(async () => {
        if ((await leader()) !== nodeId) await other.admin.transferLeadership({ nodeId });
        expect(await leader()).toBe(nodeId);
      }, waiting);

      await disks.impair(nodeId, "slow");
      expect((await inbox.fires("MonBrokerImpaired")).labels).toMatchObject({
        broker: nodeId,
        cause: "disk_slow",
      });
      expect(await textOf(other, "/readyz")).toContain(
        `broker ${nodeId} is impaired, because its disk is much slower`,
      );
      await vi.waitFor(async () => {
        expect([await cluster.broker(nodeId).isReady(), await other.isReady()]).toEqual([false, true]);
        expect([await leader(), await ownerAt(other)]).not.toContain(nodeId);
      }, waiting);
      const atMs = Date.now();
      const reports = Array.from({ length: 20 }, (_, i) =>
        reportOf(`room-${i}`, atMs, [{ name: "t", value: 1 }]),
      );
      expect((await other.monitor.push({ reports })).outcome?.refusals).toEqual([]);
      const { series, summary } = await queryRange(other.query, {
        name: "t",
        startMs: BigInt(atMs),
        endMs: BigInt(atMs + 1),
      });
      expect([series.length, summary.partial]).toEqual([20, false]);

      await disks.repair(nodeId);
      await cluster.settled(ids);
      await inbox.ends("MonBrokerImpaired");
    });

    it("delays neither changes nor another broker's start, and hides no downtime", async () => {
      await using temp = await TempDirectory.create();
      const disks = await FaultyDisks.create(temp.path);
      await using cluster = await BrokerCluster.start(["a", "b"]);
      cluster.env.set("c", disks.envOf("c"));
      await cluster.add("c");
      await cluster.settled(["a", "b", "c"]);
      await cluster.cleared("a");
      const [a, c] = [cluster.broker("a"), cluster.broker("c")];
      await disks.impair("c", "hung");
      const push = async (): Promise<unknown> => {
        const reports = Array.from({ length: 600 }, (_, i) =>
          reportOf(`room-${i}`, Date.now(), [{ name: "t", value: 1 }]),
        );
        return (await a.monitor.push({ reports })).outcome?.refusals;
      };
      await expect.poll(push, waiting).toEqual([]);
      await expect.poll(() => textOf(c, "/metrics"), waiting).toContain('broker="c",cause="disk_hung"');

      const { outcome } = await a.admin.changeConfig({ set: { "limits.labelsMax": "64" } });
      expect(outcome?.brokers.map(({ hasResponded }) => hasResponded)).toEqual([true, true, false]);

      const availability = async (): Promise<number> =>
        metricValue(await textOf(c, "/metrics"), "mon_cluster_availability_ratio", { window: "1h" });
      const before = await availability();
      await cluster.broker("b").kill();
      await expect.poll(availability, waiting).toBeLessThan(0.9 * before);
      const b = await cluster.restart("b");
      await expect.poll(push, waiting).toEqual([]);
      expect(b.stdout).not.toContain("could not offer partitions");

      const deleteSeries = async (): Promise<unknown> => {
        // The delete would wait a minute for a member that merely responds.
        const options = { method: "POST", signal: AbortSignal.timeout(50_000) };
        const response = await fetch(`${a.httpUrl}/api/v1/admin/tsdb/delete_series?match[]=t`, options);
        return response.ok || (await response.text());
      };
      // Unlike a write, a delete needs a leader, which a and b may not have elected yet.
      await expect.poll(deleteSeries, waiting).toBe(true);
    });
  },
);

async function textOf({ httpUrl }: BrokerProcess, path: string): Promise<string> {
  // A request that is in flight when the thread pool fills gets no response.
  return await (await fetch(httpUrl + path, { signal: AbortSignal.timeout(20_000) })).text();
}
