import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { ConfigSection } from "@mon/config-file/internal";
import type { TargetGroup, TargetSink } from "@mon/hostmgr/targets";
import { readPrometheusConfig } from "@mon/prometheus-config";
import { expect, it, onTestFinished } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { until } from "../../../tools/harness/until.ts";
import { VirtualClock } from "../../../tools/harness/virtual-clock.ts";
import { KnownHosts } from "../src/scrape/known-hosts.ts";
import { TargetManager } from "../src/scrape/target-manager.ts";
import { targetReport } from "../src/scrape/target-report.ts";

/** Creates a manager with one job, whose source the test controls. */
async function setUp() {
  const server = createServer(({ url }, response) => response.end(url === "/b" ? "b 1\n" : "a 1\n"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clock = new VirtualClock();
  const sinks: TargetSink[] = [];
  const lines: string[] = [];
  const manager = new TargetManager({
    clock,
    createSource: () => ({ run: async (sink) => void sinks.push(sink) }),
    output: {
      report({ hostId, samples }) {
        for (const { name, value, stale } of samples)
          if (!name.startsWith("scrape_")) lines.push(`${hostId} ${name} ${stale ? "stale" : value}`);
      },
    },
    onResult() {},
    onSync() {},
  });
  onTestFinished(async () => {
    await manager.stop();
    server.close();
  });
  const configure = (fields = "", ...files: string[]): void => {
    const sources = (files.length > 0 ? files : ["a.json"]).map((file) => `{ files: [${file}] }`);
    const text = `scrape_configs: [{ job_name: j, file_sd_configs: [${sources}], ${fields} }]`;
    manager.configure({ named: [], jobs: readPrometheusConfig(ConfigSection.parse(text)).jobs });
  };
  const group = (instance: string, path = "/metrics"): TargetGroup => ({
    id: instance + path,
    labels: {},
    targets: [{ __address__: address, __metrics_path__: path, instance }],
  });
  const discover = async (instances: string[]): Promise<void> => {
    sinks
      .at(-1)!
      .update([
        { id: "g", labels: {}, targets: instances.map((instance) => ({ __address__: address, instance })) },
      ]);
    await clock.advance(500);
  };
  const scrape = async (): Promise<string[]> => {
    await manager.scrapeOnce();
    return lines.splice(0).sort();
  };
  configure();
  return { manager, server, clock, group, sinks, configure, discover, scrape };
}

it("scrapes each discovered target once, and ends the series of one that is removed", async () => {
  const { discover, scrape } = await setUp();
  await discover(["x", "x"]);
  expect(await scrape()).toEqual(["x a 1", "x up 1"]);
  await discover(["y"]);
  expect(await scrape()).toEqual(["x a stale", "x up stale", "y a 1", "y up 1"]);
});

it("keeps sources and series over a reload, also while a changed source fails", async () => {
  const { manager, sinks, configure, discover, scrape } = await setUp();
  await discover(["x"]);
  await scrape();
  configure("metrics_path: /other");
  expect(sinks).toHaveLength(1);
  expect(await scrape()).toEqual(["x a 1", "x up 1"]);
  configure("", "b.json");
  sinks[1]!.fail("no access");
  expect(await scrape()).toEqual(["x a 1", "x up 1"]);
  expect(manager.snapshot.problems).toEqual([
    "job j: file discovery fails and keeps its last targets: no access",
  ]);
  await discover([]);
  expect(await scrape()).toEqual(["x a stale", "x up stale"]);
});

it("keeps the targets of the part of a changed source that fails", async () => {
  const { sinks, group, configure, scrape } = await setUp();
  sinks[0]!.update([group("x"), group("y")]);
  configure("", "a.json, b.json");
  sinks[1]!.update([group("y")], "a.json is invalid");
  expect(await scrape()).toEqual(["x a 1", "x up 1", "y a 1", "y up 1"]);
  sinks[1]!.update([], "a.json is invalid");
  expect(await scrape()).toEqual(["x a 1", "x up 1", "y a stale", "y up stale"]);
});

it("does not give an added source the targets of one that still runs", async () => {
  const { sinks, configure, discover, scrape } = await setUp();
  await discover(["x"]);
  configure("", "b.json", "a.json");
  sinks[1]!.fail("no access");
  sinks[0]!.update([]);
  expect(await scrape()).toEqual([]);
});

it("continues the series of a target when another with the same labels is removed", async () => {
  const { sinks, group, scrape } = await setUp();
  sinks[0]!.update([group("x"), group("x", "/b")]);
  await scrape();
  sinks[0]!.update([group("x", "/b")]);
  expect((await scrape()).filter((line) => !line.includes("up"))).toEqual(["x a stale", "x b 1"]);
});

it("does not skip the scrape after one that takes the whole interval", async () => {
  const { manager, server, clock, configure, discover } = await setUp();
  const responses: ServerResponse[] = [];
  server.removeAllListeners("request").on("request", (_, response) => responses.push(response));
  configure("scrape_interval: 1m, scrape_timeout: 1m");
  await discover(["x"]);
  manager.start();
  await clock.advance(60_001);
  await until("the first request", () => responses.length === 1);
  responses[0]!.end();
  await until("its result", () => manager.snapshot.active[0]!.last !== undefined);
  await clock.advance(1);
  await expect.poll(() => responses.length).toBe(2);
});

it("fails all scrapes of a job while it exceeds target_limit", async () => {
  const { configure, discover, scrape } = await setUp();
  configure("target_limit: 1");
  await discover(["x", "y"]);
  expect(await scrape()).toEqual(["x up 0", "y up 0"]);
  await discover(["x"]);
  expect(await scrape()).toEqual(["x a 1", "x up 1", "y up stale"]);
});

it("reports targets in parts of a bounded size, without secrets", async () => {
  const { manager, configure, discover } = await setUp();
  configure("params: { token: [hunter2] }");
  await discover(Array.from({ length: 6_000 }, (_, i) => `${i}`.padEnd(1_000, "x")));
  const parts = targetReport(manager.snapshot, { hostId: "h", agentId: "", reportedAtMs: 1n });
  const texts = parts.map(({ targets }) => JSON.stringify(targets));
  expect(parts[0]!.jobs).toMatchObject([{ activeTargets: 6_000 }]);
  expect(Math.max(...texts.map(({ length }) => length))).toBeLessThan(128 * 1_024);
  expect(parts.flatMap(({ targets }) => targets).length).toBeLessThan(6_000);
  expect(texts.some((text) => text.includes("hunter2"))).toBe(false);
});

it("reports no password that is inside a parameter, or that was copied into one", async () => {
  const { manager, configure, discover } = await setUp();
  const copy = "{ source_labels: [__login], target_label: __param_password }";
  const listed = "static_configs: [{ targets: ['127.0.0.1:1'], labels: { __login: hunter2 } }]";
  configure(`params: { target: ['postgres://app:hunter2@db/shop'] }, relabel_configs: [${copy}], ${listed}`);
  await discover([]);
  const [report] = targetReport(manager.snapshot, { hostId: "h", agentId: "", reportedAtMs: 1n });
  expect(JSON.stringify(report!.targets)).toContain("postgres://app:xxxxx@db/shop");
  expect(JSON.stringify(report!.targets)).not.toContain("hunter2");
});

it("finds the hosts that were removed while the agent was stopped, once discovery is complete", async () => {
  await using temp = await TempDirectory.create();
  const targets = ["x", "y"].map((hostId) => ({ hostId, jobName: "j", labels: { instance: hostId } }));
  const run = async (count: number, isComplete: boolean): Promise<string[]> => {
    const known = new KnownHosts(join(temp.path, "hosts.json"), (error) => expect.fail(String(error)));
    await known.load();
    const gone = known.update(targets.slice(0, count), () => isComplete);
    await known.flushed();
    return gone.map(({ hostId }) => hostId);
  };
  expect(await run(2, true)).toEqual([]);
  expect(await run(0, false)).toEqual([]);
  expect(await run(1, true)).toEqual(["y"]);
  expect(await run(1, true)).toEqual([]);
});
