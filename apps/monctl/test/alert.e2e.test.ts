import { mkdtemp, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { type Deployed, deployments, startDeployment } from "./support/deployments.ts";
import type { Finished } from "./support/monctl.ts";
import { runToEnd } from "./support/run.ts";

let broker: Deployed;
let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(path.join(os.tmpdir(), "monctl-alert-"));
});
afterAll(async () => {
  await rm(folder, { recursive: true });
});

const alert = (...args: string[]): Promise<Finished> =>
  runToEnd(["alert", ...args, "--broker", broker.address]);

describe.each(deployments)("alert on %s", (deployment) => {
  beforeAll(async () => {
    broker = await startDeployment(deployment, [
      "--set",
      "alerts.everyMs=1s",
      "--set",
      "alerts.groupWaitMs=0",
      "--set",
      "alerts.groupIntervalMs=0",
    ]);
    return () => broker[Symbol.asyncDispose]();
  });

  it("pushes a value, queries it, and shows it among the metrics", async () => {
    const run = (...args: string[]) => runToEnd([...args, "--broker", broker.address], { now: Date.now() });
    expect((await run("push", "--host", "web-1", "queue_length=7")).code).toBe(0);
    expect((await run("query", "queue_length", "--latest")).stdout).toMatch(/^web-1 +queue_length +7 /m);
    expect((await run("query", "sum(queue_length) * 2")).stdout).toMatch(/ 14 /);
    expect((await run("metrics", "--host", "web-1")).stdout).toContain("queue_length");
  });

  it("names no broker among the senders before the first token", async () => {
    const run = (...args: string[]) =>
      runToEnd([...args, "--broker", broker.address], {
        now: Date.now(),
        inputTerminal: true,
        errorTerminal: true,
        stdin: "n\n",
      });
    await run("push", "--host", "web-1", "load=1");
    // A broker stores this series under its own id.
    await expect
      .poll(async () => (await run("query", "mon_host_state", "--latest")).stdout, waiting)
      .toContain("web-1");
    expect((await run("token", "create", "admin")).stderr).toContain("sending (1): web-1.");
  });

  it("sends a test message, and lists its delivery", async () => {
    expect(await alert("send-test")).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^log +delivered +logged$/m),
    });
    expect(await alert("send-test", "slack")).toMatchObject({
      code: 3,
      stderr: expect.stringContaining("it has log"),
    });
    expect(JSON.parse((await alert("deliveries", "MonTest", "--json")).stdout)).toMatchObject({
      deliveries: [{ receiver: "log", result: "delivered", test: true, alertNames: ["MonTest"] }],
    });
    expect((await alert("deliveries", "--failed")).stderr).toContain("no deliveries");
  });

  it("acknowledges an alert, shows by whom, and undoes it", async () => {
    const stateOf = async (): Promise<string> => (await alert("show", "MonWatchdog")).stdout;
    const acknowledge = () => alert("ack", "MonWatchdog", "--by", "ann", "--comment", "on it");
    await expect.poll(async () => (await acknowledge()).stdout, waiting).toContain("firing (acknowledged)");
    await expect.poll(stateOf, waiting).toMatch(/^acknowledged .* by ann: on it$/m);
    expect((await alert("unack", "alertname=~MonWatch.*")).code).toBe(0);
    await expect.poll(stateOf, waiting).not.toContain("acknowledged");
    expect(await alert("ack", "Missing")).toMatchObject({
      code: 3,
      stderr: expect.stringContaining("no firing alert"),
    });
  });

  it("shows the default route of a broker without an Alertmanager file", async () => {
    expect((await alert("route", "team=db")).stdout).toMatch(/^mon +log +alerts\.\* +alertname /m);
  });

  it("makes, lists and ends silences", async () => {
    const { stdout } = await alert(
      "silence",
      'instance=~"db-.*",severity!=page',
      "--for",
      "2h",
      "--comment",
      "moving",
      "--quiet",
    );
    const id = stdout.trim();
    const listed = JSON.parse((await alert("silences", "--json")).stdout);
    expect(listed).toMatchObject({
      silences: [{ id, comment: "moving", matchers: ["instance=~db-.*", "severity!=page"] }],
    });
    expect((await alert("unsilence", id)).code).toBe(0);
    const { silences } = JSON.parse((await alert("silences", "--json")).stdout) as {
      silences: { endsAtMs: number }[];
    };
    expect(silences[0]!.endsAtMs).toBeLessThanOrEqual(Date.now());
  });

  it("gives the cluster a rule file, shows its alerts, and removes it", async () => {
    const file = path.join(folder, "rules.yaml");
    const rule = "{alert: Always, expr: vector(1), annotations: {summary: as expected}}";
    await writeFile(file, `groups: [{name: a, rules: [${rule}]}]`);
    expect(await alert("apply", "shop", file)).toMatchObject({ code: 0, stdout: "applied shop\n" });
    const listed = async (): Promise<string> => (await alert("ls", "--firing")).stdout;
    await vi.waitFor(async () => expect(await listed()).toMatch(/^firing +Always .* as expected$/m), waiting);
    // On a busy machine, the group or its broker can be late for a moment.
    await expect.poll(async () => (await alert("show", "Always")).stdout).toMatch(/^summary +as expected$/m);
    await expect.poll(async () => (await alert("rules")).stdout).toMatch(/^Always +a .* ok$/m);
    const deliveries = async (): Promise<string> => (await alert("deliveries", "Always")).stdout;
    await expect.poll(deliveries, waiting).toContain("Always: 1 firing");
    await writeFile(file, `groups: [{name: a, rules: [${rule.replace("vector(1)", "vector(1) > 1")}]}]`);
    await alert("apply", "shop", file);
    await expect.poll(deliveries, waiting).toContain("Always: 1 resolved");
    expect(await alert("remove", "shop")).toMatchObject({ code: 0, stdout: "removed shop\n" });
    await writeFile(file, "groups: [{name: a, rules: [{alert: A}, {alert: B}]}]");
    expect(await alert("apply", "shop", file)).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/shop:1:28: field 'expr' must be set in rule\n.*shop:1:40: /),
    });
  });

  it("replays rules on the series that a broker stores itself", async () => {
    const file = path.join(folder, "own.yaml");
    // Each broker stores its own series, and fires once even if it was not ready for a moment.
    const rule = '{alert: Ready, expr: "max_over_time(mon_ready[1h]) == 1"}';
    await writeFile(file, `groups: [{name: a, rules: [${rule}]}]`);
    const brokers = deployment === "a cluster" ? 2 : 1;
    const fired = async (): Promise<number> =>
      Number(/^Ready +(\d+) /m.exec((await alert("test", file, "--since", "-2m")).stdout)?.[1]);
    await vi.waitFor(async () => expect(await fired()).toBe(brokers), waiting);
  });

  it.each([
    [["silence", "HostDown", "db-7"], 2, 'expected a condition such as instance=db-7, got "db-7"'],
    [["silence", "a=~("], 2, "a"],
    [["unsilence", "x"], 3, "there is no silence x"],
    [["remove", "x"], 3, "there are no rules x"],
    [["show", "Nosuch"], 3, "there is no rule Nosuch"],
  ])("%s exits with %i", async (args, code, message) => {
    expect(await alert(...args)).toMatchObject({ code, stderr: expect.stringContaining(message) });
  });
});
