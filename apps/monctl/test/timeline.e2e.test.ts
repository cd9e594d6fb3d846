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
