import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { AccessRole } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { Program } from "../../../tools/harness/program.ts";
import { startRecordingServer } from "../../../tools/harness/recording-server.ts";
import { extractRelease, hasCommit, lastRelease } from "../../../tools/harness/release-sources.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const ids = ["a", "b", "c"];
const instances = Array.from({ length: 10 }, (_, i) => `db-${i}`);

it.runIf(process.env.MON_TEST === "full" && hasCommit(lastRelease))(
  "a scrape group and a cluster with tokens are upgraded, and the labels change once all of them are",
  { timeout: 600_000 },
  async () => {
    await using stack = new AsyncDisposableStack();
    const [old, { path: cwd }] = [
      stack.use(await TempDirectory.create()),
      stack.use(await TempDirectory.create()),
    ];
    await extractRelease(lastRelease, old.path);
    const targets = [`127.0.0.1:${stack.use(await startRecordingServer("orders 1\n")).port}`];
    const static_configs = [...instances, "localhost:80"].map((instance) => ({
      targets,
      labels: { instance },
    }));
    const global = { scrape_interval: "2s", external_labels: { site: "us" } };
    await writeFile(
      join(cwd, "prometheus.yml"),
      JSON.stringify({ global, scrape_configs: [{ job_name: "shop", static_configs }] }),
    );
    const rules = [{ alert: "Orders", expr: "sum(last_over_time(orders[30s])) > 0" }];
    await writeFile(
      join(cwd, "rules.yml"),
      JSON.stringify({ groups: [{ name: "g", interval: "1s", rules }] }),
    );

    const settings = ['alerts.externalLabels=["site=eu"]', `alerts.ruleFiles=[${join(cwd, "rules.yml")}]`];
    const cluster = stack.use(
      await BrokerCluster.start(
        [],
        settings.map((setting) => `--set=${setting}`),
      ),
    );
    for (const nodeId of ids) {
      cluster.sources.set(nodeId, old.path);
      await cluster.add(nodeId);
    }
    await cluster.settled(ids);
    const { token } = await cluster.broker("a").admin.createToken({ role: AccessRole.ADMIN });
    const headers = { authorization: `Bearer ${token}` };
    const brokers = ids.map((nodeId) => cluster.broker(nodeId).grpcUrl);
    const resultOf = async (query: string): Promise<number> => {
      const url = `${cluster.broker("a").httpUrl}/api/v1/query?query=${encodeURIComponent(query)}`;
      const { data } = (await (await fetch(url, { headers })).json()) as {
        data?: { result: { value: string[] }[] };
      };
      return Number(data?.result[0]?.value[1] ?? 0);
    };
    const expectValue = (query: string, value: number) =>
      expect.poll(() => resultOf(query), waiting).toBe(value);

    const agents = new Map<string, Program>();
    const restartAgent = async (hostId: string, sources?: string): Promise<void> => {
      await agents.get(hostId)?.stop("SIGTERM");
      const args = [
        `--broker=${brokers}`,
        `--host-id=${hostId}`,
        "--prometheus-config=prometheus.yml",
        "--scrape-group=main",
      ];
      const { program } = await Program.start(
        process.execPath,
        [...appCommand("agent", { sources }).args, ...args, "--include=uptime"],
        {
          cwd,
          env: { MON_AGENT_TOKEN: token },
          until: /share of targets has changed/,
        },
      );
      stack.defer(() => program.stop("SIGKILL"));
      agents.set(hostId, program);
    };
    for (const hostId of ["x", "y"]) await restartAgent(hostId, old.path);
    await expectValue("count(orders)", 11);

    await restartAgent("x");
    for (const [i, nodeId] of ids.entries()) {
      expect(await resultOf('count(orders{instance="x:80"})')).toBe(0);
      const { peerPort } = cluster.broker(nodeId);
      await cluster.broker(nodeId).stop();
      cluster.sources.delete(nodeId);
      const { httpUrl } = await cluster.startWith(nodeId, [
        `--peer-port=${peerPort}`,
        "--grpc-port",
        new URL(brokers[i]!).port,
      ]);
      await expect.poll(async () => (await fetch(`${httpUrl}/readyz`)).status, waiting).toBe(200);
    }
    await expectValue('count(orders{instance="x:80"})', 1);
    expect(await resultOf('count(orders{site="us"})')).toBe(0);

    await restartAgent("y");
    await expectValue('count(orders{site="us"})', 12);
    await expectValue("count(orders)", 12);
    await expectValue("count(up)", 12);
    await vi.waitFor(
      () => cluster.broker("b").admin.createToken({ role: AccessRole.READER }, { headers }),
      waiting,
    );

    for (const agent of agents.values()) await agent.stop("SIGKILL");
    await expectValue("absent_over_time(orders[40s])", 1);
    expect(await resultOf('count(ALERTS{alertname="Orders", alertstate="firing"})')).toBe(1);
  },
);
