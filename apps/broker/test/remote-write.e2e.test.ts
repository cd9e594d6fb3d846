import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it, vi } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { Program } from "../../../tools/harness/program.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { ask, Prometheus, samplesOf } from "./support/prometheus.ts";
import { reportOf } from "./support/reports.ts";

const timeout = 300_000;
const root = resolve(import.meta.dirname, "../../..");

/** What the panels and variables of a dashboard ask for, with its variables filled in. */
function queriesOf(dashboard: string): string[] {
  const { panels, templating } = JSON.parse(readFileSync(join(root, "deploy/grafana", dashboard), "utf8"));
  const ofVariables = templating.list.flatMap(({ query: { query } }: { query: { query?: string } }) => {
    const metric = /^label_values\((.*), \w+\)$/.exec(query ?? "")?.[1];
    return metric === undefined ? [] : [metric];
  });
  const ofPanels = panels.flatMap(({ targets }: { targets: { expr: string }[] }) =>
    targets.map(({ expr }) => expr.replaceAll("$instance", ".*").replaceAll("$__rate_interval", "1m")),
  );
  return [...ofVariables, ...ofPanels];
}

it("has what Prometheus writes, sample for sample and label for label, though it was killed meanwhile", {
  timeout,
}, async () => {
  await using temp = await TempDirectory.create();
  // A cluster of one has all metrics that the dashboards show.
  const args = ["--node-id", "a", "--bootstrap", "--peer-port", "0"];
  const dataDir = join(temp.path, "broker");
  const first = await BrokerProcess.start({ dataDir, args });
  const { grpcPort, httpPort, peerPort } = first;
  await using prometheus = await Prometheus.start(temp.path, first);
  const agent = await Program.start(
    process.execPath,
    [...appCommand("agent").args, ...["--broker", first.grpcUrl, "--host-id", "web-2", "--interval", "1s"]],
    { cwd: temp.path, until: /"msg":"connected"/ },
  );
  await using _agent = agent.program;
  const upSince = async (count: number): Promise<void> =>
    vi.waitFor(async () => {
      const up = await samplesOf(first.httpUrl, '{__name__=~"up|job:up:sum"}[1m]', Date.now() / 1_000);
      expect([...up.values()].map(({ length }) => length >= count)).toEqual([true, true]);
    }, waiting);
  await upSince(2);
  await first.kill();
  const ports = ["--grpc-port", grpcPort, "--http-port", httpPort, "--peer-port", peerPort!].map(String);
  await using broker = await BrokerProcess.start({ dataDir, args: ["--node-id", "a", ...ports] });
  // The senders stop before this broker does. Prometheus would otherwise retry its last samples for a minute.
  await using senders = new AsyncDisposableStack();
  senders.use(prometheus);
  senders.use(agent.program);
  await upSince(5);

  const query = '{__name__=~"up|job:up:sum|scrape_.*|mon_intake_.*"}[1m]';
  // What was scraped by then is written within a moment.
  const until = Date.now() / 1_000 - 1;
  await vi.waitFor(async () => {
    const wanted = await samplesOf(prometheus.url, query, until);
    expect(wanted.size).toBeGreaterThan(5);
    expect(await samplesOf(broker.httpUrl, query, until)).toEqual(wanted);
  }, waiting);
  // The rule's series has no instance, so it is stored under a host named after its job.
  for (const condition of ['instance=""', 'instance="broker"', 'instance!="broker"', 'instance=~"127.*"']) {
    const some = `{__name__=~"up|job:up:sum",${condition}}[1m]`;
    expect(await samplesOf(broker.httpUrl, some, until)).toEqual(
      await samplesOf(prometheus.url, some, until),
    );
  }

  // Prometheus has never scraped this host: it reads its samples from the broker.
  const beforeMs = Math.floor(until) * 1_000 - 60_000;
  const reports = Array.from({ length: 300 }, (_, i) =>
    reportOf("web-1", beforeMs + i, [{ name: "load", value: i / 3, labels: { job: "agent" } }]),
  );
  expect(await broker.monitor.push({ reports })).toMatchObject({ outcome: { reportsStored: 300 } });
  const load = 'load{job="agent",instance=~"web.*"}[2m]';
  const remote = await samplesOf(prometheus.url, load, until);
  expect([...remote.values()].map(({ length }) => length)).toEqual([300]);
  expect(remote).toEqual(await samplesOf(broker.httpUrl, load, until));

  // The Grafana dashboards use error counters that exist only after the first error.
  await expect(broker.query.listHosts({ pageSize: 1_000_000 })).rejects.toThrow();
  await broker.monitor.push({ reports: [reportOf("web-1", 1, [])] });
  const queries = ["mon.json", "hosts.json"].flatMap(queriesOf);
  expect(queries.length).toBeGreaterThan(30);
  await vi.waitFor(async () => {
    const empty: string[] = [];
    for (const each of queries) {
      const { status, data } = await ask(broker.httpUrl, each, Date.now() / 1_000);
      if (status !== "success" || data.result.length === 0) empty.push(each);
    }
    // This broker has no certificate.
    expect(empty).toEqual([expect.stringContaining("mon_certificate_remaining_seconds")]);
  }, waiting);
});
