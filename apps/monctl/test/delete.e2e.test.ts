import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import type { Finished } from "./support/monctl.ts";
import { runToEnd } from "./support/run.ts";

const timeMs = Math.floor(Date.now() / 60_000) * 60_000;
const minutes = [2, 1, 0].map((ago) => timeMs - ago * 60_000);
let broker: BrokerProcess;

function monctl(...args: string[]): Promise<Finished> {
  return runToEnd([...args, "--broker", broker.address]);
}

/** Runs a command on a terminal, and answers its question. */
function answering(stdin: string, ...args: string[]): Promise<Finished> {
  return runToEnd([...args, "--broker", broker.address], { stdin, inputTerminal: true, errorTerminal: true });
}

/** Writes a value at each of the minutes. */
async function push(hostId: string, name: string, values: readonly number[]): Promise<void> {
  const reports = values.map((value, i) => ({
    hostId,
    timestampMs: String(minutes[i]),
    samples: [{ name, kind: "KIND_GAUGE", value }],
  }));
  const stdin = reports.map((report) => JSON.stringify(report)).join("\n");
  expect((await runToEnd(["push", "--file", "-", "--broker", broker.address], { stdin })).code).toBe(0);
}

async function valuesOf(selector: string): Promise<number[]> {
  const { stdout } = await monctl("export", selector);
  return stdout.split("\n").flatMap((line) => (line === "" ? [] : JSON.parse(line).values));
}

beforeAll(async () => {
  broker = await BrokerProcess.start({ args: ["--set", "alerts.starterRules=false"] });
}, 120_000);
afterAll(() => broker[Symbol.asyncDispose]());

describe("monctl delete", { timeout: 60_000 }, () => {
  it("shows what matches, and deletes it only when the answer is yes", async () => {
    await push("web-1", "asked", [1, 2, 3]);
    const declined = await answering("n\n", "delete", "asked");
    expect(declined.code).toBe(6);
    expect(declined.stderr).toMatch(/asked\{instance="web-1"\} +3 .*3 samples of 1 series match/s);
    expect(await valuesOf("asked")).toEqual([1, 2, 3]);
    expect(await answering("y\n", "delete", "asked")).toMatchObject({
      code: 0,
      stdout: "deleted 3 samples of 1 series\n",
    });
    expect(await valuesOf("asked")).toEqual([]);
  });

  it("deletes nothing in a dry run, or without a terminal and --yes", async () => {
    await push("web-1", "kept", [1, 2, 3]);
    const { stdout } = await monctl("delete", "kept", "--start", String(minutes[1]), "--dry-run", "--json");
    const labels = { __name__: "kept", instance: "web-1" };
    expect(JSON.parse(stdout)).toEqual({
      dryRun: true,
      series: 1,
      samples: 2,
      examples: [{ labels, samples: 2, firstMs: minutes[1], lastMs: minutes[2] }],
      missing: [],
      pendingBrokerIds: [],
    });
    expect(await monctl("delete", "kept")).toMatchObject({ code: 2, stderr: expect.stringMatching("--yes") });
    expect(await valuesOf("kept")).toEqual([1, 2, 3]);
  });

  it("lets a wrong value be corrected, and the same report be sent again (P9)", async () => {
    await push("web-1", "wrong", [1, 99, 3]);
    const range = ["--start", String(minutes[1]), "--end", String(minutes[1])];
    expect((await monctl("delete", 'wrong{instance="web-1"}', ...range, "--yes")).code).toBe(0);
    expect(await valuesOf("wrong")).toEqual([1, 3]);
    await push("web-1", "wrong", [1, 2, 3]);
    expect(await valuesOf("wrong")).toEqual([1, 2, 3]);
    await monctl("delete", "wrong", "--yes");
    await push("web-1", "wrong", [1, 2, 3]);
    expect(await valuesOf("wrong")).toEqual([1, 2, 3]);
  });

  it.each([
    ['{job=""}', "matcher that does not match the empty string"],
    ["rate(kept[1m])", "rate"],
    ['kept{job=~"("}', "("],
  ])("refuses the selector %s", async (selector, text) => {
    const { code, stderr } = await monctl("delete", selector, "--yes");
    expect([code, stderr]).toEqual([2, expect.stringContaining(text)]);
  });
});

describe("monctl hosts remove --with-data", { timeout: 60_000 }, () => {
  it("removes a host with its samples, and leaves the others", async () => {
    await monctl("hosts", "add", "db-1");
    await push("db-1", "rows", [1, 2]);
    await push("db-2", "rows", [3]);
    expect((await monctl("hosts", "remove", "db-1", "--with-data")).code).toBe(2);
    expect(await valuesOf("rows")).toEqual([1, 2, 3]);
    const { code, stdout } = await monctl("hosts", "remove", "db-1", "--with-data", "--yes");
    expect([code, stdout]).toEqual([0, expect.stringContaining("db-1: removed\n")]);
    expect(await valuesOf("rows")).toEqual([3]);
    const hosts = (await monctl("hosts")).stdout;
    expect([hosts.includes("db-1"), hosts.includes("db-2")]).toEqual([false, true]);
  });

  it("says so when there is no such host", async () => {
    expect((await monctl("hosts", "remove", "db-9", "--with-data", "--yes")).code).toBe(3);
  });
});
