import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, rename, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { type RecordingServer, startRecordingServer } from "../../../tools/harness/recording-server.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { until } from "../../../tools/harness/until.ts";

const waiting = { timeout: 60_000, interval: 250 };
let temp: TempDirectory;
let server: RecordingServer;
let mon: ChildProcess;
let output: string;
let url: string;

async function write(name: string, text: string): Promise<void> {
  await writeFile(join(temp.path, "next"), text);
  await rename(join(temp.path, "next"), join(temp.path, name));
}

function writePrometheusFile(furtherJobs = ""): Promise<void> {
  return write(
    "prometheus.yml",
    `
global: { scrape_interval: 1s, evaluation_interval: 1s, external_labels: { region: eu, replica: a } }
rule_files: ['*.rules', 'later/*.yml']
alerting:
  alert_relabel_configs: [{ action: labeldrop, regex: replica }, { action: drop, source_labels: [job], regex: nodes }]
  alertmanagers: [{ static_configs: [{ targets: ['127.0.0.1:${server.port}'] }] }]
scrape_configs:
  - { job_name: app, static_configs: [{ targets: ['localhost:${server.port}'], labels: { team: db } }] }
  - { job_name: nodes, file_sd_configs: [{ files: [nodes.json], refresh_interval: 1s }] }
  ${furtherJobs}`,
  );
}

function writeNodes(...names: string[]): Promise<void> {
  return write(
    "nodes.json",
    JSON.stringify(
      names.map((instance) => ({ targets: [`127.0.0.1:${server.port}`], labels: { instance } })),
    ),
  );
}

async function spawnMon(prometheusArgs: readonly string[]): Promise<void> {
  const files = [...prometheusArgs, "--alertmanager-config", "alertmanager.yml"];
  const options = ["--data-dir=data", "--http-port=0", "--grpc-port=0", "--set=alerts.starterRules=false"];
  const main = resolve(import.meta.dirname, "../src/main.ts");
  mon = spawn(process.execPath, ["--conditions=@mon/source", main, "start", ...files, ...options], {
    cwd: temp.path,
    env: appCommand("broker").env,
  });
  output = "";
  for (const stream of [mon.stdout!, mon.stderr!])
    stream.on("data", (chunk) => {
      output += chunk;
    });
  await until("mon to start", () => output.includes("kill -HUP") || mon.exitCode !== null, 120_000);
}

async function startMon(prometheusArgs = ["--prometheus-config", "prometheus.yml"]): Promise<void> {
  await spawnMon(prometheusArgs);
  expect(output).toContain("mon is running");
  url = /open (\S+)/.exec(output)![1]!;
}

async function stopMon(): Promise<void> {
  if (mon.kill()) await once(mon, "exit");
}

async function get<Data>(path: string): Promise<Data> {
  return ((await (await fetch(`${url}/api/v1/${path}`)).json()) as { data: Data }).data;
}

async function seriesOf(query: string): Promise<unknown[]> {
  const { result } = await get<{ result: { metric: unknown }[] }>(`query?${new URLSearchParams({ query })}`);
  return result.map(({ metric }) => metric);
}

async function status(): Promise<string> {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: "{}" };
  return await (await fetch(`${url}/mon.v1.AdminService/Status`, request)).text();
}

/** Returns whether the broker expects reports of a host, and would report it as down without them. */
async function isWatched(hostId: string): Promise<boolean> {
  const response = await fetch(`${url}/api/v1/hosts/${hostId}`);
  return /"state":\s*"(registered|healthy|suspect|down)"/.test(await response.text());
}

beforeAll(async () => {
  temp = await TempDirectory.create();
  server = await startRecordingServer("node_load1 7\n");
  await writePrometheusFile();
  await writeNodes("node-1", "node-2", "node-3");
  await write("app.rules", "groups: [{ name: app, rules: [{ alert: Busy, expr: node_load1 > 1 }] }]");
  await write(
    "alertmanager.yml",
    `
route: { receiver: other, group_wait: 1s, routes: [{ matchers: [team=db, region=eu], receiver: db }] }
receivers:
  - { name: other, webhook_configs: [{ url: 'http://127.0.0.1:${server.port}/other' }] }
  - { name: db, webhook_configs: [{ url: 'http://127.0.0.1:${server.port}/db' }] }`,
  );
  await startMon();
}, 150_000);

afterAll(async () => {
  await stopMon();
  server[Symbol.dispose]();
  await temp[Symbol.asyncDispose]();
}, 60_000);

describe("mon start with a prometheus.yml and an alertmanager.yml", { timeout: 180_000 }, () => {
  const appLabels = () => ({ job: "app", instance: `localhost:${server.port}`, team: "db" });

  it("scrapes with Prometheus's labels, so that imported history continues", async () => {
    await expect
      .poll(() => get("targets?scrapePool=app"), waiting)
      .toMatchObject({ activeTargets: [{ health: "up", labels: appLabels(), scrapeInterval: "1s" }] });
    const history = {
      metric: { __name__: "node_load1", ...appLabels() },
      values: [3],
      timestamps: [Date.now() - 600_000],
    };
    await fetch(`${url}/api/v1/import`, { method: "POST", body: JSON.stringify(history) });
    await expect
      .poll(() => seriesOf('changes(node_load1{job="app"}[1h]) == 1'), waiting)
      .toEqual([appLabels()]);
  });

  it("routes relabeled alerts with the external labels, and says that it replaces the Alertmanager", async () => {
    await until("a notification", () => server.posts.length > 0);
    const labels = { ...appLabels(), alertname: "Busy", region: "eu" };
    expect(server.posts[0]!.body).toHaveProperty("commonLabels", labels);
    expect(await get("rules")).toMatchObject({ groups: [{ name: "app", interval: 1 }] });
    expect(output).toContain("alerting.alertmanagers: --alertmanager-config replaces this section");
  });

  it("keeps the targets of a failing source, and ends the host of a target that is removed", async () => {
    await expect.poll(() => isWatched("node-1"), waiting).toBe(true);
    // A host ends when its next report is overdue, which takes minutes until its interval is known.
    await expect.poll(() => seriesOf('count_over_time(up{job="nodes"}[5m]) >= 10'), waiting).toHaveLength(3);
    await write("nodes.json", "[{");
    await expect.poll(status, waiting).toContain("job nodes: file discovery fails");
    expect(await seriesOf('up{job="nodes"}')).toHaveLength(3);
    await writeNodes("node-2", "node-3");
    await expect.poll(() => seriesOf('{job="nodes",instance="node-1",alertname=""}'), waiting).toEqual([]);
    await expect.poll(() => isWatched("node-1"), waiting).toBe(false);
  });

  it("keeps its configuration if a reload finds an invalid one, and applies the next on SIGHUP", async () => {
    await writePrometheusFile("- { job_name: new, typo: 1 }");
    const response = await fetch(`${url}/-/reload`, { method: "POST" });
    expect([response.status, await response.text()]).toEqual([
      500,
      expect.stringContaining("typo: unknown field"),
    ]);
    await expect.poll(status, waiting).toMatch(/agent \S+: cannot reload the configuration/);
    expect(await get("scrape_pools")).toEqual({ scrapePools: ["app", "nodes"] });
    await writePrometheusFile("- { job_name: new }");
    mon.kill("SIGHUP");
    await expect.poll(() => get("scrape_pools"), waiting).toEqual({ scrapePools: ["app", "new", "nodes"] });
    expect(await status()).not.toContain("typo");
  });

  it("fails a reload for an invalid rule file, but accepts a pattern without files", async () => {
    const reload = () => fetch(`${url}/-/reload`, { method: "POST" });
    await write("new.rules", "groups: [{");
    const response = await reload();
    expect([response.status, await response.text()]).toEqual([500, expect.stringContaining("new.rules")]);
    await write("new.rules", "groups: []");
    expect((await reload()).status).toBe(200);
    expect(await status()).not.toContain("later/");
  });

  it.runIf(process.platform === "linux")("restarts an agent that has died, until it can start", async () => {
    const children = await readFile(`/proc/${mon.pid}/task/${mon.pid}/children`, "utf8");
    const [_broker, agent] = children.trim().split(" ");
    await writePrometheusFile("- { typo: 1 }");
    process.kill(Number(agent), "SIGKILL");
    await expect.poll(() => output, waiting).toContain("the agent stopped with code 2; it restarts in 2 s");
    await writePrometheusFile("- { job_name: restarted }");
    await expect
      .poll(() => get("scrape_pools"), waiting)
      .toEqual({ scrapePools: ["app", "nodes", "restarted"] });
    await writePrometheusFile();
    mon.kill("SIGHUP");
    await expect.poll(() => get("scrape_pools"), waiting).toEqual({ scrapePools: ["app", "nodes"] });
  });

  it("ends the host of a target that was removed while it was stopped", async () => {
    await stopMon();
    await writeNodes("node-3");
    // The key must have the same effect as the flag.
    await startMon(["--set", "alerts.prometheusConfig=prometheus.yml"]);
    await expect.poll(() => seriesOf('up{job="nodes"}'), waiting).toMatchObject([{ instance: "node-3" }]);
    await expect.poll(() => Promise.all(["node-2", "node-3"].map(isWatched)), waiting).toEqual([false, true]);
  });

  it("has sent nothing to the replaced Alertmanager or to another team", () => {
    expect(new Set(server.posts.map(({ path }) => path))).toEqual(new Set(["/db"]));
  });
});

describe("mon start with TLS", { timeout: 180_000 }, () => {
  function monctl(...words: string[]): string {
    const { args, env } = appCommand("monctl");
    return execFileSync(process.execPath, [...args, ...words], {
      cwd: temp.path,
      env,
      stdio: "pipe",
      encoding: "utf8",
    });
  }

  it("connects its agent with the files of monctl tls init, at any log level", async () => {
    await stopMon();
    monctl("tls", "init", "--host=127.0.0.1", "--listen=127.0.0.1", "--out=.");
    await writePrometheusFile(
      `- { job_name: secured, static_configs: [{ targets: ['localhost:${server.port}'] }] }`,
    );
    await startMon([
      "--config=broker.yaml",
      "--peer-port=0",
      "--log-level=error",
      "--prometheus-config=prometheus.yml",
    ]);
    const access = [
      `--broker=${/reports to (\S+)/.exec(output)![1]}`,
      "--ca=ca.pem",
      "--token-file=admin.token",
    ];
    await expect.poll(() => monctl(...access, "query", "up"), waiting).toContain("secured");
  });

  it("stops with a remedy if it cannot find the CA", async () => {
    await stopMon();
    const [leaf] = (await readFile(join(temp.path, "broker.pem"), "utf8")).split(/(?=-----BEGIN)/);
    await write("leaf.pem", leaf!);
    await rename(join(temp.path, "data"), join(temp.path, "former-data"));
    await spawnMon(["--set=tls.certFile=leaf.pem", "--set=tls.keyFile=broker.key"]);
    expect(mon.exitCode).toBe(1);
    await expect.poll(() => output).toContain("Set MON_AGENT_CA");
  });
});
