import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { brokerSchema, loadConfig } from "@mon/config";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { dataStartMs, startBroker, type TestBroker } from "./support/broker.ts";
import type { Finished } from "./support/monctl.ts";
import { runToEnd } from "./support/run.ts";

let broker: TestBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterAll(async () => {
  await broker[Symbol.asyncDispose]();
});

const run = (...args: string[]): Promise<Finished> =>
  runToEnd(["scale", ...args, "--broker", broker.url], { now: dataStartMs + 60_000 });
const cells = (text: string): string[][] => text.split("\n").map((line) => line.trim().split(/ {2,}/));

describe("scale", () => {
  it("shows how busy brokers are, what was decided and why, and what is under way", async () => {
    const { code, stdout, stderr } = await run();
    expect(code).toBe(0);
    expect(cells(stdout)).toEqual([
      ["2 brokers; from 3 to 9, as the load asks for, by process"],
      ["paused: no broker is removed"],
      ["decided 1m ago: 4, the load needs it; the limit of changes in this period is reached"],
      [""],
      ["SIGNAL", "VALUE", "TARGET", "MISSING", "BROKERS"],
      ["cpu", "90%", "70%", "1", "5"],
      ["ackP95Ms", "-", "200 ms", "3", "-"],
      [""],
      ["BROKER", "CPU", "MEMORY", "AGENTS", "ACK P95"],
      ["b1", "90%", "25%", "12", "4.5 ms"],
      ["b2", "-", "-", "-", "-"],
      [""],
      ["BROKER", "WHAT", "STATE", "SINCE", "PROBLEM"],
      ["b4", "add", "booting", "30s ago", "-"],
      [""],
    ]);
    expect(stderr).toContain("b9 runs and is not a member");
    expect(JSON.parse((await run("status", "--json")).stdout)).toMatchObject({
      provider: "process",
      manual: null,
      paused: "in",
      orphans: ["b9"],
      decision: { desired: 4, reasons: ["AsWanted", "PolicyLimited"] },
      loads: [
        { broker: "b1", cpu: 0.9 },
        { broker: "b2", cpu: null },
      ],
    });
  });

  it("sets the number, leaves it to the load again, pauses and goes on", async () => {
    const asked = async (...args: string[]) => {
      broker.requests.length = 0;
      const { stdout } = await run(...args);
      return [stdout, broker.requests.at(-1)?.message.brokers ?? broker.requests.at(-1)?.message.pause];
    };
    expect(await asked("set", "5")).toEqual(["brokers: 5\n", 5]);
    expect(await asked("set", "auto")).toEqual(["brokers: as the load asks for\n", 0]);
    expect(await asked("pause")).toEqual(["paused: no broker is added or removed\n", 3]);
    expect(await asked("pause", "out")).toEqual(["paused: no broker is added\n", 2]);
    expect(await asked("resume")).toEqual(["brokers are added and removed\n", 0]);
    expect((await run("set", "many")).code).toBe(2);
    expect((await run("pause", "up")).code).toBe(2);
  });

  it("lists what was decided and done", async () => {
    const { stdout } = await run("history");
    expect(stdout).toMatch(/2026-11-23T17:00:00\.000Z +3 +5 +4 +the load needs it; the limit/);
    expect(stdout).toMatch(/b4 +add +failed +no such zone\n/);
    expect(JSON.parse((await run("history", "--json")).stdout)).toMatchObject({
      decisions: [{ current: 3, desired: 4, replicationFactor: 2, voters: 3 }],
      actions: [{ broker: "b4", failure: "no such zone" }],
    });
  });
});

describe("scale simulate", () => {
  const simulate = async (...args: string[]) => {
    const { stdout } = await runToEnd(["scale", "simulate", ...args, "--json"]);
    const { decisions } = JSON.parse(stdout) as { decisions: { afterMs: number; desired: number }[] };
    return decisions.map(({ afterMs, desired }) => [afterMs / 1_000, desired]);
  };

  it("adds a broker before the default limit on connections refuses agents", async () => {
    const { limits } = loadConfig(brokerSchema, { set: ["nodeId=a", "dataDir=/unused"] }).config;
    const decisions = await simulate("--connections", `${Math.floor(0.85 * limits.connectionsMax)}`);
    expect(decisions).toContainEqual([30, 4]);
  });

  it("says without a broker what would be decided, when and why", async () => {
    const { stdout } = await runToEnd(["scale", "simulate", "--cpu", "90%"]);
    expect(cells(stdout)).toEqual([
      ["AFTER", "BROKERS", "WANTED", "DECIDED", "WHY"],
      ["0ms", "3", "4", "3", "the load needs it; the need for more has not lasted long enough"],
      ["30s", "3", "4", "4", "the load needs it"],
      ["45s", "4", "4", "4", "all signals are near their targets"],
      [""],
    ]);
    const idle = ["--brokers", "5", "--cpu", "0.1", "--memory", "10%", "--connections", "1"];
    expect(await simulate(...idle)).toEqual([
      ...[
        [0, 5],
        [300, 4],
        [600, 3],
        [900, 3],
      ],
    ]);
  });

  it("takes loads that follow each other, and keys of the configuration", async () => {
    const directory = await mkdtemp(join(tmpdir(), "monctl-scale-"));
    try {
      const file = join(directory, "day.json");
      const low = { after: "20m", cpu: 0.1, memory: 0.1, connections: 1 };
      await writeFile(file, JSON.stringify([{ cpu: 1 }, low]));
      const steps = await simulate("--file", file, "--for", "1h", "--set", "scaling.maxBrokers=4");
      expect(steps.map(([, desired]) => desired)).toEqual([3, 4, 4, 4, 3, 3]);
      await writeFile(file, '[{ "cpu": "much" }]');
      const { code, stderr } = await runToEnd(["scale", "simulate", "--file", file]);
      expect([code, stderr]).toEqual([2, expect.stringContaining("--file, load 1 to have after, cpu")]);
    } finally {
      await rm(directory, { recursive: true });
    }
  });

  it("refuses what is no load", async () => {
    for (const args of [
      ["--cpu", "900%"],
      ["--brokers", "0"],
      ["--set", "scaling.maxBrokers=1"],
      ["--for", "9000w"],
    ])
      expect((await runToEnd(["scale", "simulate", ...args])).code).toBe(2);
  });
});
