import { Redis } from "ioredis";
import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";

function apply(
  { alerts }: BrokerProcess,
  expressions: Readonly<Record<string, string>>,
  interval = "1s",
): Promise<unknown> {
  const groups = Object.entries(expressions).map(([name, expr]) => ({
    name,
    interval,
    rules: [{ alert: name, expr }],
  }));
  return alerts.applyRules({ name: "test", text: JSON.stringify({ groups }) });
}

/** Measures twice a second, and keeps the reports that are not acknowledged. */
function startSender(broker: BrokerProcess): Disposable {
  const backlog = new Set<ReturnType<typeof reportOf>>();
  const send = async (): Promise<void> => {
    const reports = [...backlog.add(reportOf("plant", Date.now(), [{ name: "level", value: 1 }]))];
    const { outcome } = await broker.monitor.push({ reports });
    if (outcome?.refusals.length === 0) for (const report of reports) backlog.delete(report);
  };
  return setInterval(() => send().catch(() => {}), 500);
}

/** Causes an outage that lasts longer than the rules look back, and expects no notification about them. */
async function expectHold(
  inbox: AlertInbox,
  broker: BrokerProcess,
  outage: Record<"begin" | "end", () => Promise<unknown>>,
): Promise<void> {
  using _sender = startSender(broker);
  await apply(broker, {
    Present: "count_over_time(level[8s])",
    Absent: "absent_over_time(level[8s]) and on () count_over_time(level[1h])",
  });
  await inbox.fires("Present");
  await outage.begin();
  await inbox.fires("MonRulesHeld");
  const endMs = Date.now() + 8_000;
  await vi.waitUntil(() => Date.now() > endMs, waiting);
  await outage.end();
  await inbox.ends("MonRulesHeld");
  await vi.waitFor(async () => {
    const rules = (await broker.alerts.listRuleGroups({})).groups.flatMap((group) => group.rules);
    expect(rules.find(({ name }) => name === "Present")?.evaluatedAtMs).toBeGreaterThan(endMs);
  }, waiting);
  const own = inbox.messages.flat().filter(({ labels }) => /^(Present|Absent)$/.test(labels.alertname!));
  expect(new Set(own.map(({ status, labels }) => `${status} ${labels.alertname}`))).toEqual(
    new Set(["firing Present"]),
  );
  expect(inbox.messages.flat().map(({ labels }) => labels.alertname)).not.toContain("MonRuleFailing");
}

it("MonRuleFailing fires for a rule that fails, and ends when it is corrected", async () => {
  await using inbox = await AlertInbox.start();
  await using broker = await BrokerProcess.start({ args: inbox.args, preload: inbox.preload });
  await apply(broker, {
    Join: 'vector(1) * on () (vector(1) or label_replace(vector(1), "a", "b", "", ""))',
  });
  expect((await inbox.fires("MonRuleFailing")).labels).toMatchObject({ rule: "Join" });
  await apply(broker, { Join: "vector(1)" });
  await inbox.ends("MonRuleFailing");
});

it.runIf(isFull)(
  "MonRedisShardDown fires for a shard that is down, and MonRuleFailing does not",
  { timeout: 120_000 },
  async () => {
    await using redis = await startDeployment("cluster", {
      clusterReplicas: 0,
      directives: { "cluster-require-full-coverage": "no" },
    });
    await using inbox = await AlertInbox.start();
    const args = [...inbox.args, ...redisSettings(redis).flatMap((setting) => ["--set", setting])];
    await using broker = await BrokerProcess.start({ args, preload: inbox.preload });
    await apply(broker, { Absent: "absent(level)", Low: "level < 1" });
    await inbox.fires("Absent");
    await redis.servers[0]!.stop();
    await inbox.fires("MonRedisShardDown");
    const endMs = Date.now() + 8_000;
    await vi.waitUntil(() => Date.now() > endMs, waiting);
    await redis.servers[0]!.start();
    await inbox.ends("MonRedisShardDown");
    expect(inbox.messages.flat().map(({ labels }) => labels.alertname)).not.toContain("MonRuleFailing");
  },
);

it.runIf(isFull)(
  "MonRuleGroupLate fires for a group that is slower than its interval, and ends when it is corrected",
  async () => {
    await using inbox = await AlertInbox.start();
    await using broker = await BrokerProcess.start({ args: inbox.args, preload: inbox.preload });
    await apply(broker, { Slow: "quantile_over_time(0.5, sin(vector(time()))[1d:1s])" }, "1ms");
    await inbox.fires("MonRuleGroupLate");
    await apply(broker, { Slow: "vector(1)" });
    await inbox.ends("MonRuleGroupLate");
  },
);

it.runIf(isFull)(
  "MonRulesHeld fires while Redis accepts no writes, and no other alert changes (P17)",
  async () => {
    await using deployment = await startDeployment("standalone");
    await using inbox = await AlertInbox.start();
    const args = [...inbox.args, ...redisSettings(deployment).flatMap((setting) => ["--set", setting])];
    await using broker = await BrokerProcess.start({ args, preload: inbox.preload });
    using stack = new DisposableStack();
    const redis = stack.adopt(new Redis(deployment.servers[0]!.port, "127.0.0.1"), (client) =>
      client.disconnect(),
    );
    const requireReplicas = (count: number) => () => redis.config("SET", "min-replicas-to-write", count);
    await expectHold(inbox, broker, { begin: requireReplicas(1), end: requireReplicas(0) });
  },
);

it.runIf(isFull)("MonRulesHeld fires without a majority, and no other alert changes (P17)", async () => {
  await using inbox = await AlertInbox.start();
  const ids = ["a", "b", "c"];
  await using cluster = await BrokerCluster.start(ids, inbox.args, { preload: inbox.preload });
  await cluster.settled(ids);
  await cluster.cleared("a");
  await expectHold(inbox, cluster.broker("a"), {
    begin: () => Promise.all(["b", "c"].map((id) => cluster.broker(id).kill())),
    end: () => cluster.restart("b"),
  });
});
