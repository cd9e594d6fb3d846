import { mkdir, readdir, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { TargetService } from "@mon/proto";
import { expect, it, onTestFinished } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { Program } from "../../../tools/harness/program.ts";
import { startRecordingServer } from "../../../tools/harness/recording-server.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const isFull = process.env.MON_TEST === "full";
const timeout = 200_000;

interface AgentOptions {
  readonly instance: string;
  readonly externalLabels?: Record<string, string>;
  readonly args?: readonly string[];
}

/** Starts an exporter, and returns a function that starts an agent which scrapes it. */
async function setUp() {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path: cwd } = stack.use(await TempDirectory.create());
  const targets = [`127.0.0.1:${stack.use(await startRecordingServer("orders 1\n")).port}`];
  const startAgent = async (hostId: string, { grpcUrl }: BrokerProcess, options: AgentOptions) => {
    const { instance, externalLabels = {}, args = [] } = options;
    const config = {
      global: { scrape_interval: "500ms", external_labels: externalLabels },
      scrape_configs: [{ job_name: "shop", static_configs: [{ targets, labels: { instance } }] }],
    };
    await writeFile(join(cwd, hostId), JSON.stringify(config));
    const own = [
      `--broker=${grpcUrl}`,
      `--host-id=${hostId}`,
      `--prometheus-config=${hostId}`,
      "--include=uptime",
    ];
    const { program } = await Program.start(
      process.execPath,
      [...appCommand("agent").args, ...own, ...args],
      {
        cwd,
        until: /"msg":"started"/,
      },
    );
    stack.defer(() => program.stop("SIGKILL"));
    return program;
  };
  return { startAgent, cwd };
}

/** Returns the current series of a query, each as the values of its labels other than the name and the job. */
async function seriesOf({ httpUrl }: BrokerProcess, query = "orders"): Promise<string[]> {
  const response = await fetch(`${httpUrl}/api/v1/query?query=${encodeURIComponent(query)}`);
  const { data } = (await response.json()) as { data: { result: { metric: Record<string, string> }[] } };
  return data.result
    .map(({ metric: { __name__, job, ...labels } }) => Object.values(labels).join(" "))
    .sort();
}

async function errorsOf({ transport }: BrokerProcess): Promise<string[]> {
  const { agents } = await createClient(TargetService, transport).listTargets({});
  return agents.flatMap(({ targets }) => targets.map(({ lastError }) => lastError)).sort();
}

it.runIf(isFull)(
  "a clone at another broker is refused by name, and takes over when the first agent dies",
  { timeout },
  async () => {
    const { startAgent } = await setUp();
    await using cluster = await BrokerCluster.start(["a", "b"], []);
    await cluster.settled(["a", "b"]);
    const [a, b] = [cluster.broker("a"), cluster.broker("b")];
    const first = await startAgent("web", a, { instance: "web:80" });
    await expect.poll(() => seriesOf(a), waiting).toEqual(["web:80"]);

    await startAgent("web", b, { instance: "web:80" });
    await expect
      .poll(() => errorsOf(a), waiting)
      .toEqual(["", expect.stringContaining("another agent with the host id web")]);
    const metrics = await Promise.all(
      [a, b].map(async ({ httpUrl }) => (await fetch(`${httpUrl}/metrics`)).text()),
    );
    expect(metrics.join("")).toContain('mon_agents_refused{sender="web"} 1');

    await first.stop("SIGKILL");
    await expect.poll(() => errorsOf(a), waiting).toEqual([""]);
  },
);

it.runIf(isFull)(
  "a second site adds its external labels, and series end when their labels change",
  { timeout },
  async () => {
    const { startAgent, cwd } = await setUp();
    await using broker = await BrokerProcess.start({});
    const expectSeries = (expected: string[], query?: string) =>
      expect.poll(() => seriesOf(broker, query), waiting).toEqual(expected);
    const eu = { site: "eu", __replica__: "0" };
    const local = await startAgent("eu-1", broker, { instance: "localhost:80", externalLabels: eu });
    await expectSeries(["localhost:80"]);

    // The new run has no data directory, so only the broker knows the former series.
    await local.stop("SIGTERM");
    await startAgent("eu-1", broker, {
      instance: "localhost:80",
      externalLabels: eu,
      args: ["--scrape-group=main"],
    });
    await expectSeries(["eu-1:80"]);
    await expectSeries(["eu-1:80"], "up");

    await startAgent("eu-2", broker, { instance: "db:80", externalLabels: { site: "eu", __replica__: "1" } });
    await expectSeries(["db:80", "eu-1:80"]);
    const us = { site: "us", prometheus_replica: "0" };
    await startAgent("us-1", broker, {
      instance: "db:80",
      externalLabels: us,
      args: ["--scrape-group=main", "--data-dir=us"],
    });
    await expectSeries(["db:80", "db:80 us", "eu-1:80"]);
    expect(JSON.parse(await readFile(join(cwd, "us/labels.json"), "utf8"))).toEqual({
      format: 1,
      addedLabels: { site: "us" },
    });
  },
);

it.runIf(isFull)("a broker and an agent keep other users out of their files", { timeout }, async () => {
  const { startAgent, cwd } = await setUp();
  const directories = [join(cwd, "broker"), join(cwd, "agent")] as const;
  for (const directory of directories) await mkdir(directory, 0o755);
  await using broker = await BrokerProcess.start({ dataDir: directories[0] });
  await startAgent("web", broker, { instance: "web:80", args: ["--data-dir=agent"] });
  await expect.poll(() => seriesOf(broker), waiting).toEqual(["web:80"]);
  for (const directory of directories) {
    expect((await stat(directory)).mode & 0o007).toBe(0);
    for (const name of await readdir(directory, { recursive: true })) {
      // Temporary files may be gone by now.
      const found = await stat(join(directory, name)).catch(() => undefined);
      if (found?.isSocket() === false) expect(found.mode & 0o077, name).toBe(0);
    }
  }
});
