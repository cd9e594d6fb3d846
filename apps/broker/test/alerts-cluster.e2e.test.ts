import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { AlertService, AlertState } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { startAlertmanager } from "../../../tools/harness/alertmanager.ts";
import { setUpProgram } from "../../../tools/harness/programs.ts";
import { startSmtpSink } from "../../../tools/harness/smtp-sink.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";
const ids = ["a", "b", "c"];
const kills = 5;
const rules = `groups: [{name: g, rules: [
  {alert: Failed, expr: "last_over_time(failure[1h]) == 1", for: 3s, annotations: {summary: "{{ $labels.case }}"}}]}]`;

interface Message {
  readonly alerts: readonly {
    readonly status: string;
    readonly labels: Readonly<Record<string, string>>;
    readonly fingerprint: string;
  }[];
}

/** A server for webhooks. */
interface Hooks extends Disposable {
  readonly url: string;
  /** The notifications that each path received, as `firing: <case>` or `resolved: <case>`. */
  readonly told: Readonly<Record<string, string[]>>;
  /** All fingerprints received, as `<case> <fingerprint>`. */
  readonly fingerprints: ReadonlySet<string>;
}

async function startHooks(): Promise<Hooks> {
  const told: Record<string, string[]> = { webhook: [], alertmanager: [] };
  const fingerprints = new Set<string>();
  const server = createServer((request, response) => {
    const take = (chunks: Buffer[]): void => {
      const { alerts } = JSON.parse(Buffer.concat(chunks).toString()) as Message;
      for (const { status, labels, fingerprint } of alerts) {
        told[request.url!.slice(1)]!.push(`${status}: ${labels.case}`);
        fingerprints.add(`${labels.case} ${fingerprint}`);
      }
      response.end();
    };
    // A broker may be killed in the middle of a request.
    request.toArray().then(take, () => {});
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, told, fingerprints, [Symbol.dispose]: () => void server.close() };
}

/** Returns the broker that has a role, according to broker `a`. */
async function findBroker(cluster: BrokerCluster, role: "evaluator" | "leader"): Promise<string> {
  const { admin, transport } = cluster.broker("a");
  return await vi.waitFor(async () => {
    const { groups } = await createClient(AlertService, transport).listRuleGroups({});
    const found = role === "leader" ? (await admin.getRaftStatus({})).leaderId : groups[0]?.brokerId;
    expect(ids).toContain(found);
    return found!;
  }, waiting);
}

// Runs only in the full suite, because it starts and kills brokers for minutes.
it.runIf(isFull)(
  "an Alertmanager, a mail server and a webhook get every notification while the leader and the evaluating broker are killed",
  { timeout: 1_800_000 },
  async ({ annotate }) => {
    for (const name of ["alertmanager", "smtp-sink"]) await setUpProgram(name);
    await using temp = await TempDirectory.create();
    await writeFile(join(temp.path, "rules.yaml"), rules);
    using hooks = await startHooks();
    await using mail = await startSmtpSink();
    await using alertmanager = await startAlertmanager({
      route: { receiver: "hook", group_by: ["case"], group_wait: "0s", group_interval: "1s" },
      receivers: [{ name: "hook", webhook_configs: [{ url: `${hooks.url}/alertmanager` }] }],
    });
    const settings = {
      ruleFiles: JSON.stringify([join(temp.path, "rules.yaml")]),
      alertmanagers: JSON.stringify([alertmanager.url]),
      "webhook.url": `${hooks.url}/webhook`,
      "email.server": `smtp://127.0.0.1:${mail.port}`,
      "email.from": "mon@example.test",
      "email.to": "ann@example.test",
      starterRules: false,
      everyMs: "1s",
      groupBy: '["case"]',
      groupWaitMs: 0,
      groupIntervalMs: 0,
    };
    const args = Object.entries(settings).flatMap(([key, value]) => ["--set", `alerts.${key}=${value}`]);
    await using cluster = await BrokerCluster.start(ids, args);
    await cluster.settled(ids);
    // Until then answers without the first broker are partial, and a partial answer ends no alert.
    await cluster.cleared("a");

    const expected: string[] = [];
    const received = async (): Promise<Record<string, string[]>> => ({
      ...hooks.told,
      mail: (await mail.messages()).flatMap((text) => text.match(/^(firing|resolved): .*$/gm) ?? []),
    });
    const untilReceived = (): Promise<void> =>
      vi.waitFor(async () => {
        for (const [name, told] of Object.entries(await received()))
          expect(
            expected.filter((one) => !told.includes(one)),
            `missed by ${name}`,
          ).toEqual([]);
      }, waiting);
    const report = (to: string, name: string, status: "firing" | "resolved"): Promise<void> => {
      expected.push(`${status}: ${name}`);
      const sample = { name: "failure", value: status === "firing" ? 1 : 0, labels: { case: name } };
      return vi.waitFor(async () => {
        const { outcome } = await cluster
          .broker(to)
          .monitor.push({ reports: [reportOf("web-1", Date.now(), [sample])] });
        expect(outcome).toMatchObject({ refusals: [], rejections: [] });
      }, waiting);
    };

    // One alert fires through all kills.
    await report("a", "lasting", "firing");
    for (let round = 0; round < 2 * kills; round++) {
      await report("a", `ending-${round}`, "firing");
      await untilReceived();
      const killed = await findBroker(cluster, round % 2 === 0 ? "evaluator" : "leader");
      const other = ids.find((id) => id !== killed)!;
      // Of the other alerts, one fires just before the kill, one fires just after it, and one resolves then.
      await report(other, `before-${round}`, "firing");
      await cluster.broker(killed).kill();
      await report(other, `after-${round}`, "firing");
      await report(other, `ending-${round}`, "resolved");
      await untilReceived();
      await cluster.restart(killed);
      await cluster.settled(ids);
    }
    await report("a", "lasting", "resolved");
    await untilReceived();

    const all = Object.entries(await received());
    const doubles = Object.fromEntries(all.map(([name, told]) => [name, told.length - expected.length]));
    await annotate(`${expected.length} notifications to each; doubles: ${JSON.stringify(doubles)}`);
    for (const [name, told] of all) expect(new Set(told), name).toEqual(new Set(expected));
    // A broker repeats only what another one has sent in its last interval, or while both evaluated.
    for (const count of Object.values(doubles)) expect(count).toBeLessThanOrEqual(expected.length / 2);
    // Each alert has one fingerprint, whichever broker or Alertmanager sent it.
    expect(hooks.fingerprints.size).toBe(expected.filter((one) => one.startsWith("firing")).length);
  },
);

it.runIf(isFull)(
  "any broker shows an alert with its deliveries, and its history after the evaluating broker has died",
  async () => {
    await using temp = await TempDirectory.create();
    await writeFile(join(temp.path, "rules.yaml"), rules);
    const ruleFiles = JSON.stringify([join(temp.path, "rules.yaml")]);
    const settings = { ruleFiles, starterRules: false, everyMs: "1s", groupWaitMs: 0, groupIntervalMs: 0 };
    const args = Object.entries(settings).flatMap(([key, value]) => ["--set", `alerts.${key}=${value}`]);
    await using cluster = await BrokerCluster.start(ids, args);
    await cluster.settled(ids);
    await cluster.cleared("a");
    const startMs = BigInt(Date.now());
    const report = (value: number): Promise<void> => {
      const sample = { name: "failure", value, labels: { case: "disk" } };
      return cluster.store("a", [reportOf("web-1", Date.now(), [sample])]);
    };
    await report(1);
    const labels = { alertname: "Failed", case: "disk", instance: "web-1" };
    for (const id of ids) {
      await vi.waitFor(async () => {
        const { deliveries } = await cluster.broker(id).alerts.listDeliveries({ labels, exactLabels: true });
        expect(deliveries[0]).toMatchObject({ receiver: "log", delivered: true, firingCount: 1 });
      }, waiting);
    }
    await report(0);
    const evaluator = await findBroker(cluster, "evaluator");
    const { alerts } = cluster.broker(ids.find((id) => id !== evaluator)!);
    const fingerprint = await vi.waitFor(async () => {
      const history = await alerts.listAlertHistory({ startMs });
      expect(history.alerts).toMatchObject([{ labels, periods: [{ open: false }] }]);
      return history.alerts[0]!.fingerprint;
    }, waiting);
    await cluster.broker(evaluator).kill();
    await vi.waitFor(async () => {
      const { alert } = await alerts.getAlert({ fingerprint });
      expect(alert).toMatchObject({ labels, state: AlertState.RESOLVED, annotations: { summary: "disk" } });
    }, waiting);
  },
);
