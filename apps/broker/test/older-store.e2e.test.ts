import { cp, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const ids = ["a", "b", "c"];

it("a member that returns with an older copy of its store says so until it is repaired (P5)", async () => {
  await using cluster = await BrokerCluster.start(ids);
  await cluster.settled(ids);
  await cluster.cleared("a");
  const a = cluster.broker("a");
  const count = async () =>
    (await fetch(`${a.httpUrl}/api/v1/query?query=count(last_over_time(load[1h]))`)).json();
  const damage = async () => (await cluster.broker("b").admin.status({})).store!.damage;
  const store = join(cluster.broker("b").dataDir, "store");

  await cluster.broker("b").kill();
  await cp(store, `${store}.older`, { recursive: true });
  await cluster.restart("b");
  await cluster.settled(ids);
  expect(cluster.broker("b").stdout).not.toContain("recorded a loss");
  const reports = Array.from({ length: 30 }, (_, i) =>
    reportOf(`web-${i}`, Date.now(), [{ name: "load", value: i }]),
  );
  await expect
    .poll(() => a.monitor.push({ reports }), waiting)
    .toMatchObject({ outcome: { reportsStored: 30 } });

  for (const nodeId of ["b", "c"]) await cluster.broker(nodeId).kill();
  await rm(store, { recursive: true });
  await rename(`${store}.older`, store);
  await cluster.restart("b");
  const replaced = expect.stringContaining("the store directory was deleted or replaced");
  expect(await damage()).toEqual([replaced]);
  await expect.poll(count, waiting).toMatchObject({ warnings: expect.arrayContaining([replaced]) });

  await cluster.restart("c");
  await expect.poll(damage, waiting).toEqual([]);
  await cluster.broker("c").kill();
  await expect.poll(count, waiting).toEqual({
    status: "success",
    data: { resultType: "vector", result: [{ metric: {}, value: [expect.anything(), "30"] }] },
  });
});
