import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Code } from "@connectrpc/connect";
import { expect, it, vi } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

it("a cluster lists the edits of each broker's file, and loses no concurrent edit of a rule", async () => {
  await using temp = await TempDirectory.create();
  const path = join(temp.path, "broker.yaml");
  writeFileSync(path, "limits: { labelsMax: 20 }");
  await using cluster = await BrokerCluster.start(["a"], []);
  await cluster.add("b", ["--config", path]);
  await cluster.settled(["a", "b"]);
  const [a, b] = [cluster.broker("a"), cluster.broker("b")];

  writeFileSync(path, "limits: { labelsMax: 21 }");
  await expect
    .poll(async () => (await a.admin.listConfigVersions({ withFileEdits: true })).fileEdits, waiting)
    .toMatchObject([
      { brokerId: "b", path, changes: [{ key: "limits.labelsMax", before: "20", after: "21" }] },
    ]);

  const place = { file: "console", group: "console" };
  const rule = (name: string) => ({ name, query: "up == 0" });
  await Promise.all(
    [a, b, a, b].map(({ alerts }, i) => alerts.editRule({ ...place, rule: rule(`Rule${i}`) })),
  );
  await vi.waitFor(async () => {
    const group = (await b.alerts.listRuleGroups({})).groups.find(({ editable }) => editable);
    expect(group?.rules.map(({ name }) => name).sort()).toEqual(["Rule0", "Rule1", "Rule2", "Rule3"]);
  }, waiting);

  const results = await Promise.allSettled(
    [a, b].map(({ alerts }, i) =>
      alerts.editRule({ ...place, previous: rule("Rule0"), rule: rule(`Renamed${i}`) }),
    ),
  );
  expect(results.filter(({ status }) => status === "rejected")).toMatchObject([
    { reason: { code: Code.Aborted } },
  ]);
});
