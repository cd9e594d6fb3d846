import { expect, it, vi } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { extractRelease, hasCommit, lastRelease } from "../../../tools/harness/release-sources.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const ids = ["a", "b", "c"];
const startMs = Date.now() - 6 * 3_600_000;

it.runIf(process.env.MON_TEST === "full" && hasCommit(lastRelease))(
  "brokers of this release and of the last one read each other's samples and flags (P5)",
  async () => {
    await using old = await TempDirectory.create();
    await extractRelease(lastRelease, old.path);
    await using cluster = await BrokerCluster.start([]);
    cluster.sources.set("a", old.path);
    for (const nodeId of ids) await cluster.add(nodeId);
    await cluster.settled(ids);
    const reports = Array.from({ length: 600 }, (_, i) => {
      const report = reportOf(`web-${i % 10}`, startMs + i * 30_000, [{ name: "load", value: 1 }]);
      report.samples[0]!.flags = Number(i % 3 === 0);
      return report;
    });
    await vi.waitFor(async () => {
      const { outcome } = await cluster.broker("b").monitor.push({ reports });
      expect(outcome).toMatchObject({ refusals: [], rejections: [] });
    }, waiting);

    for (const nodeId of ids) {
      const { query, httpUrl } = cluster.broker(nodeId);
      const messages = await collect(query.queryRange({ name: "load", startMs: BigInt(startMs) }));
      const series = messages.flatMap((message) => message.series);
      expect(messages.at(-1)!.summary!.missing).toEqual([]);
      expect(series.flatMap(({ values }) => values)).toHaveLength(600);
      expect(series.flatMap(({ flags }) => flags).filter((flags) => flags === 1)).toHaveLength(200);
      const answer = await (await fetch(`${httpUrl}/api/v1/query?query=sum(sum_over_time(load[1d]))`)).json();
      expect(answer).toMatchObject({ data: { result: [{ value: [expect.anything(), "600"] }] } });
      expect(answer).not.toHaveProperty("warnings");
    }
  },
);
