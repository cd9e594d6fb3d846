import { expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { runToEnd } from "./support/run.ts";

it("lists the changes of a standalone broker, and its rules by the samples that they read", async () => {
  await using broker = await BrokerProcess.start({
    args: ["--set", "alerts.everyMs=1s", "--set", "alerts.starterRules=false"],
  });
  const monctl = async (...args: string[]) => (await runToEnd([...args, "--broker", broker.address])).stdout;
  const rules = [
    { alert: "Misspelt", expr: "qeueu > 0" },
    { record: "queue:sum", expr: "sum(queue)" },
  ];
  const samples = [{ name: "queue", value: 1 }];
  await broker.monitor.push({ reports: [{ hostId: "a", timestampMs: BigInt(Date.now()), samples }] });
  await broker.alerts.applyRules({ name: "own", text: JSON.stringify({ groups: [{ name: "own", rules }] }) });
  await broker.admin.changeConfig({ set: { "query.timeoutMs": "20000" } });

  await expect
    .poll(async () => JSON.parse(await monctl("timeline", "--json")).events, waiting)
    .toMatchObject([
      { kind: "settings", keys: ["query.timeoutMs"], author: expect.any(String) },
      { subject: broker.nodeId, description: `broker ${broker.nodeId} started` },
    ]);
  await expect
    .poll(
      async () => JSON.parse(await monctl("alert", "rules", "--sort", "samples", "--json")).rules,
      waiting,
    )
    .toMatchObject([
      { name: "queue:sum", samplesRead: 1, cpuMs: expect.any(Number), unmatchedSelectors: [] },
      { name: "Misspelt", samplesRead: 0, unmatchedSelectors: ["qeueu"] },
    ]);
});

it("says that a recorded series has a gap, for a selector and for PromQL", async () => {
  await using broker = await BrokerProcess.start({
    args: ["--set", "alerts.everyMs=1s", "--set", "alerts.starterRules=false"],
  });
  const query = (...args: string[]) => runToEnd(["query", ...args, "--broker", broker.address]);
  const apply = (expr: string) => {
    const groups = [{ name: "own", rules: [{ record: "one:sum", expr }] }];
    return broker.alerts.applyRules({ name: "own", text: JSON.stringify({ groups }) });
  };
  await apply("vector(1)");
  await expect.poll(async () => (await query("count(one:sum)")).stdout, waiting).toMatch(/ 1 /);
  // This query fails, because it gives two series the same labels.
  await apply('label_replace(label_replace(vector(1), "a", "b", "", "") or vector(1), "a", "", "", "")');
  const gap = "one:sum has a gap: its rule did not run from";
  for (const text of ["one:sum", "sum(one:sum)"]) {
    await expect.poll(async () => (await query(text)).stderr, waiting).toContain(gap);
    expect(JSON.parse((await query(text, "--json")).stdout).warnings).toEqual([expect.stringContaining(gap)]);
  }
});
