import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { ConfigSection } from "@mon/config-file/internal";
import type { TargetSink } from "@mon/hostmgr/targets";
import { readPrometheusConfig } from "@mon/prometheus-config";
import { expect, it, onTestFinished } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { VirtualClock } from "../../../tools/harness/virtual-clock.ts";
import { KnownHosts } from "../src/scrape/known-hosts.ts";
import { TargetManager } from "../src/scrape/target-manager.ts";
import { targetReport } from "../src/scrape/target-report.ts";

/** Creates a manager with one job, whose source the test controls. */
async function setUp() {
  const server = createServer((_, response) => response.end("a 1\n"));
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
    keepsNonFinite: () => true,
    onResult() {},
    onSync() {},
  });
  onTestFinished(async () => {
    await manager.stop();
    server.close();
  });
  const configure = (fields = "", file = "a.json"): void => {
    const text = `scrape_configs: [{ job_name: j, file_sd_configs: [{ files: [${file}] }], ${fields} }]`;
    manager.configure({ named: [], jobs: readPrometheusConfig(ConfigSection.parse(text)).jobs });
  };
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
  return { manager, sinks, configure, discover, scrape };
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
