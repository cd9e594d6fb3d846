import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { extractRelease, hasCommit, lastRelease } from "../../../tools/harness/release-sources.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";
const ids = ["a", "b", "c"];
/** Each rule has its own group, and there are enough of them for each broker to evaluate one. */
const ruleNames = Array.from({ length: 9 }, (_, i) => `R${i}`);
const byCase = (value: string) => ({ matchers: [{ label: "case", type: "=", value }] });

async function ruleArgs(folder: string): Promise<string[]> {
  const groups = ruleNames.map((name) => ({
    name,
    rules: [{ alert: name, expr: `last_over_time(failure{rule="${name}"}[1h]) == 1` }],
  }));
  const file = join(folder, "rules.yaml");
  await writeFile(file, JSON.stringify({ groups }));
  return [`ruleFiles=["${file}"]`, "starterRules=false"].flatMap((setting) => ["--set", `alerts.${setting}`]);
}

/** Fires or resolves one alert of each of these rules. */
async function report(
  broker: BrokerProcess,
  name: string,
  rules: readonly string[],
  value: 0 | 1,
): Promise<void> {
  const samples = rules.map((rule) => ({ name: "failure", value, labels: { case: name, rule } }));
  await vi.waitFor(async () => {
    const { outcome } = await broker.monitor.push({ reports: [reportOf("web-1", Date.now(), samples)] });
    expect(outcome).toMatchObject({ refusals: [], rejections: [] });
  }, waiting);
}

/** Returns the messages about a case, each as its number of firing alerts. */
function messagesOf(inbox: AlertInbox, name: string): number[] {
  return inbox.messages
    .filter(([first]) => first!.labels.case === name)
    .map((all) => all.filter(({ status }) => status === "firing").length);
}

/** Starts three brokers, each with its own copy of the routes. A `cause` then fires at `a`, and inhibits an `effect` at `b`. */
async function startRouted(stack: AsyncDisposableStack) {
  const { path } = stack.use(await TempDirectory.create());
  const inbox = stack.use(await AlertInbox.start());
  const routes = [
    { match: { case: "spread" }, group_wait: "6s" },
    { match_re: { case: "acknowledged|repeated" }, repeat_interval: "1s" },
  ];
  const config = {
    route: { receiver: "team", group_by: ["case"], group_wait: "0s", group_interval: "1s", routes },
    inhibit_rules: [{ source_match: { case: "cause" }, target_match: { case: "effect" } }],
    receivers: [{ name: "team", webhook_configs: [{ url: inbox.url }] }],
  };
  const cluster = stack.use(
    await BrokerCluster.start([], [...(await ruleArgs(path)), "--set", "alerts.everyMs=1s"]),
  );
  for (const id of ids) {
    await writeFile(join(path, id), JSON.stringify(config));
    cluster.env.set(id, { MON_ALERTS_ALERTMANAGER_CONFIG: join(path, id) });
    await cluster.add(id);
  }
  await cluster.settled(ids);
  await cluster.cleared("a");
  const broker = cluster.broker("c");
  const [ofA = "", ofB = ""] = await vi.waitFor(async () => {
    const { groups } = await broker.alerts.listRuleGroups({});
    const evaluated = groups.filter(({ rules }) => rules[0]!.health === "ok");
    return ids.map((id) => evaluated.find(({ brokerId }) => brokerId === id)!.name);
  }, waiting);
  await report(broker, "cause", [ofA], 1);
  await expect.poll(() => messagesOf(inbox, "cause"), waiting).toContain(1);
  await report(broker, "effect", [ofB], 1);
  return { cluster, broker, inbox, ofA, ofB, path, config };
}

it.runIf(isFull)(
  "groups and inhibits across brokers, sends each group once, and reports files that differ (P14)",
  { timeout: 180_000 },
  async () => {
    await using stack = new AsyncDisposableStack();
    const { cluster, broker, inbox, ofA, path, config } = await startRouted(stack);
    await report(broker, "spread", ruleNames, 1);
    await expect.poll(() => messagesOf(inbox, "spread"), waiting).toContain(ruleNames.length);
    expect(messagesOf(inbox, "effect")).toEqual([]);
    await report(broker, "cause", [ofA], 0);
    await expect.poll(() => messagesOf(inbox, "effect"), waiting).toEqual([1]);

    const problems = async (): Promise<string[]> =>
      (await broker.admin.status({})).findings
        .filter(({ kind }) => kind === "alert_routing")
        .map(({ summary }) => summary);
    expect(await problems()).toEqual([]);
    await writeFile(join(path, "b"), JSON.stringify({ ...config, inhibit_rules: [] }));
    cluster.broker("b").signal("SIGHUP");
    await expect.poll(problems, waiting).toEqual([expect.stringContaining("on b differ from those on c")]);
    expect(messagesOf(inbox, "spread").filter((count) => count === ruleNames.length)).toHaveLength(1);
  },
);

it.runIf(isFull)("does not start with an invalid Alertmanager file", async () => {
  await using temp = await TempDirectory.create();
  const file = join(temp.path, "alertmanager.yml");
  await writeFile(file, "route: {receiver: typo}");
  const options = { dataDir: join(temp.path, "data"), args: ["--alertmanager-config", file] };
  await expect(BrokerProcess.start(options)).rejects.toThrow("there is no receiver");
});

// The remaining tests run only in the full suite, because they wait for failovers.
it.runIf(isFull)(
  "acknowledgements and inhibitions survive the death of each broker, and nothing is sent again (P14, P15)",
  { timeout: 600_000 },
  async () => {
    await using stack = new AsyncDisposableStack();
    const { cluster, broker, inbox, ofA } = await startRouted(stack);
    /** Waits for repeats of an alert that is not acknowledged. Its rule and its route are those of the acknowledged one. */
    const repeats = async (count: number): Promise<void> => {
      const { length } = messagesOf(inbox, "repeated");
      await expect
        .poll(() => messagesOf(inbox, "repeated").length, waiting)
        .toBeGreaterThanOrEqual(length + count);
    };
    for (const name of ["acknowledged", "repeated"]) await report(broker, name, [ofA], 1);
    await repeats(1);
    await broker.alerts.acknowledgeAlerts(byCase("acknowledged"));
    await repeats(3);
    const others = (): number[][] =>
      ["acknowledged", "cause", "effect"].map((name) => messagesOf(inbox, name));
    const before = others();
    for (const id of ids) {
      await cluster.broker(id).kill();
      await repeats(9);
      await cluster.restart(id);
      await cluster.settled(ids);
      await repeats(3);
      expect(others(), `after the death of ${id}`).toEqual(before);
    }
    await cluster.broker("a").alerts.unacknowledgeAlerts(byCase("acknowledged"));
    await expect
      .poll(() => messagesOf(inbox, "acknowledged").length, waiting)
      .toBeGreaterThan(before[0]!.length);
  },
);

it.runIf(isFull && hasCommit(lastRelease))(
  "a rolling upgrade from the last release loses no notification, and repeats none (P14)",
  { timeout: 600_000 },
  async () => {
    await using old = await TempDirectory.create();
    await extractRelease(lastRelease, old.path);
    await using inbox = await AlertInbox.start();
    await using cluster = await BrokerCluster.start(
      [],
      [...(await ruleArgs(old.path)), ...inbox.args, "--set", 'alerts.groupBy=["case"]'],
    );
    for (const id of ids) {
      cluster.sources.set(id, old.path);
      await cluster.add(id);
    }
    await cluster.settled(ids);
    await cluster.cleared("a");
    const untilReceived = (name: string, status: string): Promise<void> =>
      vi.waitFor(() => {
        const alerts = inbox.messages
          .flat()
          .filter((alert) => alert.labels.case === name && alert.status === status);
        expect(new Set(alerts.map(({ labels }) => labels.rule)), `${name} ${status}`).toEqual(
          new Set(ruleNames),
        );
      }, waiting);
    for (const name of ["lasting", ...ids.map((id) => `ends-${id}`)]) {
      await report(cluster.broker("a"), name, ruleNames, 1);
      await untilReceived(name, "firing");
    }
    const lasting = messagesOf(inbox, "lasting");
    for (const id of ids) {
      const other = cluster.broker(id === "a" ? "b" : "a");
      await cluster.broker(id).kill();
      await report(other, `begins-${id}`, ruleNames, 1);
      await report(other, `ends-${id}`, ruleNames, 0);
      cluster.sources.delete(id);
      await cluster.restart(id);
      await cluster.settled(ids);
      await untilReceived(`begins-${id}`, "firing");
      await untilReceived(`ends-${id}`, "resolved");
    }
    expect(messagesOf(inbox, "lasting")).toEqual(lasting);
    await report(cluster.broker("a"), "lasting", ruleNames, 0);
    await untilReceived("lasting", "resolved");
  },
);
