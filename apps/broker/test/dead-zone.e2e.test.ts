import { expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";
const startMs = Date.now() - 3 * 3_600_000;

function reportsOf(first: number, count: number): ReturnType<typeof reportOf>[] {
  return Array.from({ length: count }, (_, i) => first + i).map((value) =>
    reportOf(`web-${value % 10}`, startMs + value * 180_000, [{ name: "load", value }]),
  );
}

it.runIf(isFull)(
  "a cluster answers completely without a zone, and removes its brokers without a loss (P5)",
  async () => {
    const ids = ["x1", "x2", "y1", "z1"];
    await using cluster = await BrokerCluster.start([], ["--set", "cluster.copies=3"]);
    for (const nodeId of ids) await cluster.add(nodeId, ["--zone", nodeId[0]!]);
    await cluster.settled(ids);
    const { admin, query } = cluster.broker("y1");
    const coveredZones = async () => (await admin.getRing({})).zoneQuorum?.coveredZones;
    const read = async () => {
      const { series, summary } = await queryRange(query, { name: "load", startMs: BigInt(startMs) });
      return { samples: series.flatMap(({ points }) => points).length, missing: summary.missing };
    };
    await expect.poll(coveredZones, waiting).toEqual(["x", "y", "z"]);

    await admin.setRing({ zoneQuorum: false });
    await cluster.settled(ids);
    await cluster.store("x1", reportsOf(0, 30));
    expect(await coveredZones()).toEqual([]);
    await admin.setRing({ zoneQuorum: true });
    await expect.poll(coveredZones, waiting).toEqual(["x", "y", "z"]);
    await expect
      .poll(async () => (await admin.getRaftStatus({})).voters, waiting)
      .toEqual(expect.arrayContaining(["y1", "z1"]));

    await Promise.all(["x1", "x2"].map((nodeId) => cluster.broker(nodeId).kill()));
    await cluster.store("z1", reportsOf(30, 30));
    const silentMs = async () =>
      (await admin.listMembers({})).members.slice(0, 2).map((one) => one.silentMs!);
    await expect.poll(async () => (await silentMs()).every((ms) => ms > 5_000n), waiting).toBe(true);
    await expect(admin.setRing({ zoneQuorum: false })).rejects.toThrow("start or remove x1, x2 first");
    await expect(admin.changeConfig({ set: { "cluster.copies": "2" } })).rejects.toThrow(
      "start or remove x1, x2",
    );
    expect(await read()).toEqual({ samples: 60, missing: [] });

    for (const nodeId of ["x1", "x2"]) await vi.waitFor(() => admin.remove({ nodeId }), waiting);
    await cluster.settled(["y1", "z1"]);
    expect(await read()).toEqual({ samples: 60, missing: [] });
  },
);

it.runIf(isFull)(
  "MonResultsPartial fires at the last broker of two, and ends when the other returns",
  async () => {
    await using inbox = await AlertInbox.start();
    await using cluster = await BrokerCluster.start(["a", "b"], inbox.args, { preload: inbox.preload });
    await cluster.settled(["a", "b"]);
    const groups = [{ name: "web", interval: "1s", rules: [{ record: "web:load", expr: "sum(load)" }] }];
    await cluster.broker("a").alerts.applyRules({ name: "test", text: JSON.stringify({ groups }) });
    await cluster.broker("b").kill();
    await vi.waitFor(() => expect(inbox.firing).toContain("MonResultsPartial"), {
      ...waiting,
      timeout: 90_000,
    });
    const { findings } = await cluster.broker("a").admin.status({});
    expect(findings.filter(({ summary }) => summary.includes("results are partial"))).toMatchObject([
      { kind: "alert_evaluation" },
    ]);
    expect(findings).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ kind: "copies_missing", summary: "some data may have no reachable copy" }),
        expect.objectContaining({ kind: "broker_down", remedy: expect.stringContaining("lose any data") }),
      ]),
    );
    await cluster.restart("b");
    await inbox.ends("MonResultsPartial");
  },
  180_000,
);
