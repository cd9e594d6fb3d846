import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { createClient } from "@connectrpc/connect";
import { AccessRole, HostState, TargetService, TargetState } from "@mon/proto";
import { expect, it, onTestFinished, vi } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { freePort } from "../../../tools/harness/free-port.ts";
import { Program } from "../../../tools/harness/program.ts";
import { startRecordingServer } from "../../../tools/harness/recording-server.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const timeout = 400_000;
const hosts = ["db", "web"].flatMap((kind) => Array.from({ length: 20 }, (_, i) => `${kind}-${i + 10}`));

/** Starts an exporter for all hosts, and returns a function that starts an agent of the group. */
async function setUp() {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path: cwd } = stack.use(await TempDirectory.create());
  const targets = [`127.0.0.1:${stack.use(await startRecordingServer("node_load1 1\n")).port}`];
  return async (hostId: string, { grpcUrl }: BrokerProcess, { token = "", fields = {} } = {}) => {
    const job = {
      job_name: "node",
      scrape_interval: "2s",
      static_configs: hosts.map((instance) => ({ targets, labels: { instance } })),
      ...fields,
    };
    await writeFile(join(cwd, hostId), JSON.stringify({ scrape_configs: [job] }));
    const args = [
      `--broker=${grpcUrl}`,
      `--host-id=${hostId}`,
      `--prometheus-config=${hostId}`,
      "--include=uptime",
    ];
    const { program } = await Program.start(process.execPath, [...appCommand("agent").args, ...args], {
      cwd,
      env: { MON_AGENT_SCRAPE_GROUP: "main", MON_AGENT_TOKEN: token },
      until: /"msg":"started"/,
    });
    stack.defer(() => program.stop("SIGKILL"));
    return program;
  };
}

/** Waits until exactly these agents have scraped, and each target is listed once. */
async function sharedBy(expected: string[], { transport }: BrokerProcess, headers = {}): Promise<void> {
  await vi.waitFor(async () => {
    const { agents } = await createClient(TargetService, transport).listTargets({}, { headers });
    const busy = agents.filter(({ targets }) => targets.length > 0);
    const shares = busy.map(({ targets }) =>
      targets.map(({ state, labels }) => (state === TargetState.UNSPECIFIED ? "" : labels.instance!)),
    );
    expect([busy.map(({ hostId }) => hostId), shares.flat().sort()]).toEqual([expected, hosts]);
  }, waiting);
}

async function monctl({ grpcUrl }: BrokerProcess, token: string, ...args: string[]): Promise<string> {
  const env = { MON_BROKER: grpcUrl, MON_TOKEN: token };
  return (await promisify(execFile)(process.execPath, [...appCommand("monctl").args, ...args], { env }))
    .stdout;
}

it("agents share the targets that their tokens allow, and hand them over on the same grid", {
  timeout,
}, async () => {
  const startAgent = await setUp();
  await using broker = await BrokerProcess.start({});
  const { token: admin } = await broker.admin.createToken({ role: AccessRole.ADMIN });
  const headers = { authorization: `Bearer ${admin}` };
  const tokenFor = async (hostPattern: string) =>
    (await broker.admin.createToken({ role: AccessRole.AGENT, hostPattern }, { headers })).token;
  const findings = async () =>
    (await broker.admin.status({}, { headers })).findings.map(({ summary }) => summary).join("\n");

  const limited = await startAgent("web-agent", broker, { token: await tokenFor("web-*") });
  await expect.poll(findings, waiting).toContain("no agent of scrape group main scrapes 20 targets on db-10");
  const tooLong = {
    source_labels: ["instance"],
    regex: "db-10",
    target_label: "x",
    replacement: "x".repeat(100_000),
  };
  await startAgent("any", broker, {
    token: await tokenFor("*"),
    fields: { metric_relabel_configs: [tooLong] },
  });
  await expect
    .poll(findings, waiting)
    .toContain("agent web-agent: its scrape configuration differs from that of any");
  await limited.stop("SIGTERM");
  await sharedBy(["any"], broker, headers);

  await expect
    .poll(() => monctl(broker, admin, "targets"), waiting)
    .toMatch(/node +db-10 +down +any .* the broker rejects its samples/);
  const response = await fetch(`${broker.httpUrl}/api/v1/query?query=up[10m]`, { headers });
  const { data } = (await response.json()) as { data: { result: { values: [number, string][] }[] } };
  const offsets = data.result.map(({ values }) => new Set(values.map(([seconds]) => seconds % 2)).size);
  expect(offsets).toEqual(hosts.map(() => 1));
  expect(await findings()).not.toContain("collided");
});

it.runIf(process.env.MON_TEST === "full")(
  "targets fail over as machines die, also without a majority, and MonTargetsUnscraped replaces HostDown",
  { timeout },
  async () => {
    const startAgent = await setUp();
    await using inbox = await AlertInbox.start();
    const ids = ["a", "b", "c"];
    await using cluster = await BrokerCluster.start(ids, [...inbox.args, "--set=hosts.doubtTimeoutMs=1s"]);
    await cluster.settled(ids);
    const broker = cluster.broker("a");
    const agents = await Promise.all(ids.map((id) => startAgent(`agent-${id}`, cluster.broker(id))));
    const inState = (state: HostState) =>
      expect
        .poll(
          async () => (await broker.hosts.findHosts({ states: [state] })).hosts.map(({ key }) => key),
          waiting,
        )
        .toEqual(expect.arrayContaining(hosts));
    for (const id of ids) await sharedBy(["agent-a", "agent-b", "agent-c"], cluster.broker(id));
    await inState(HostState.HEALTHY);

    await Promise.all([agents[2]!.stop("SIGKILL"), cluster.broker("c").kill()]);
    await sharedBy(["agent-a", "agent-b"], broker);
    await Promise.all(agents.map((agent) => agent.stop("SIGKILL")));
    await inbox.fires("MonTargetsUnscraped");
    await inState(HostState.SUSPECT);
    const blamed = inbox.messages
      .flat()
      .filter(({ labels }) => hosts.includes(labels.instance!) || /^ManyHosts/.test(labels.alertname!));
    expect(blamed).toEqual([]);
    expect(await monctl(broker, "", "targets", "forget", "main")).toContain("forgot 40 targets");
    await inbox.ends("MonTargetsUnscraped");

    await cluster.broker("b").kill();
    const [first] = await Promise.all(["agent-a", "agent-b"].map((id) => startAgent(id, broker)));
    await sharedBy(["agent-a", "agent-b"], broker);
    await first!.stop("SIGKILL");
    await sharedBy(["agent-b"], broker);
  },
);

it.runIf(process.env.MON_TEST === "full")(
  "the alerts of hosts keep firing when the last agent dies",
  { timeout },
  async () => {
    const startAgent = await setUp();
    await using inbox = await AlertInbox.start();
    await using temp = await TempDirectory.create();
    const rules = [
      { alert: "OfHost", expr: "max_over_time(node_load1[25s])" },
      { alert: "OfAll", expr: "max(max_over_time(node_load1[30s]))" },
    ];
    const file = join(temp.path, "rules.yml");
    await writeFile(file, JSON.stringify({ groups: [{ name: "load", rules }] }));
    await using broker = await BrokerProcess.start({
      args: [...inbox.args, `--set=alerts.ruleFiles=["${file}"]`],
    });
    const agent = await startAgent("only", broker);
    await inbox.fires("OfAll");
    await agent.stop("SIGKILL");
    await inbox.ends("OfAll");
    expect(inbox.firing).toContain("OfHost");
    await monctl(broker, "", "targets", "forget", "main");
    await inbox.ends("OfHost");
  },
);

it("targets leave an agent that cannot reach them, and the status names it", { timeout }, async () => {
  const startAgent = await setUp();
  await using broker = await BrokerProcess.start({});
  // Nothing listens on the port of this agent's proxy.
  await startAgent("cut-off", broker, { fields: { proxy_url: `http://127.0.0.1:${await freePort()}` } });
  await startAgent("good", broker);
  await expect
    .poll(() => monctl(broker, "", "status").catch(({ stdout }) => stdout), waiting)
    .toMatch(/agent cut-off: it cannot reach \d+ targets/);
  await sharedBy(["good"], broker);
});

it("a node retires when its targets have left, and its agent gets SIGTERM", { timeout }, async () => {
  const startAgent = await setUp();
  await using temp = await TempDirectory.create();
  await using broker = await BrokerProcess.start({ args: ["--set=agents.heartbeatIntervalMs=1s"] });
  const file = join(temp.path, "targets.json");
  const targets = [`127.0.0.1:${await freePort()}`];
  await writeFile(file, JSON.stringify([{ targets, labels: { instance: "kubelet", node: "node-1" } }]));
  const fields = { static_configs: [], file_sd_configs: [{ files: [file], refresh_interval: "1s" }] };
  const agent = await startAgent("node-1", broker, { fields });
  const up = async () => (await fetch(`${broker.httpUrl}/api/v1/query?query=up`)).text();
  const keys = async () => (await broker.hosts.findHosts({})).hosts.map(({ key }) => key);
  await expect.poll(up, waiting).toContain("kubelet");
  await writeFile(file, "[]");
  await expect.poll(up, waiting).not.toContain("kubelet");
  expect(await keys()).toContain("node-1");
  await agent.stop("SIGTERM");
  await expect.poll(keys, waiting).not.toContain("node-1");
});
