import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import type { Finished } from "./support/monctl.ts";
import { runToEnd } from "./support/run.ts";

const timeMs = Math.floor(Date.now() / 60_000) * 60_000;
let broker: BrokerProcess;

function monctl(...args: string[]): Promise<Finished> {
  return runToEnd([...args, "--broker", broker.address]);
}

beforeAll(async () => {
  broker = await BrokerProcess.start({ args: ["--set", "alerts.starterRules=false"] });
  const reports = [-60_000, 0].map((offsetMs, value) => ({
    hostId: "web-1",
    timestampMs: String(timeMs + offsetMs),
    samples: [
      { name: "jobs_total", kind: "KIND_COUNTER", value, labels: [{ name: "queue", value: 'a,"b";=c' }] },
    ],
  }));
  const stdin = reports.map((report) => JSON.stringify(report)).join("\n");
  expect((await runToEnd(["push", "--file", "-", "--broker", broker.address], { stdin })).code).toBe(0);
}, 120_000);
afterAll(() => broker[Symbol.asyncDispose]());

describe("monctl export", { timeout: 60_000 }, () => {
  it("writes JSON lines to standard output", async () => {
    const { code, stdout } = await monctl("export", "jobs_total", '{instance="web-1",queue!=""}');
    expect([code, JSON.parse(stdout)]).toEqual([
      0,
      {
        metric: { __name__: "jobs_total", instance: "web-1", queue: 'a,"b";=c' },
        values: [0, 1],
        timestamps: [timeMs - 60_000, timeMs],
        mon: { host: "web-1", instanceIsHost: true, kind: "counter" },
      },
    ]);
  });

  it("writes OpenMetrics, of a range", async () => {
    const { stdout } = await monctl(
      "export",
      "jobs_total",
      "--format",
      "openmetrics",
      "--start",
      String(timeMs),
    );
    expect(stdout).toBe(
      `# TYPE jobs counter\njobs_total{instance="web-1",queue="a,\\"b\\";=c"} 1 ${timeMs / 1_000}.000\n# EOF\n`,
    );
  });

  it("takes format and compression from the file's name, and replaces a file only with --force", async () => {
    const file = join(broker.directory, "jobs.csv.gz");
    const args = ["export", "jobs_total", "--end", String(timeMs - 1), "--file", file];
    await writeFile(file, "old");
    expect((await monctl(...args)).code).toBe(6);
    const { stdout } = await monctl(...args, "--force", "--json");
    expect(JSON.parse(stdout)).toMatchObject({ file, format: "csv", samples: 1, missing: [] });
    const time = new Date(timeMs - 60_000);
    expect(gunzipSync(await readFile(file)).toString()).toBe(
      "host,series,time,time_ms,value,kind,nan\r\n" +
        `web-1,"jobs_total{queue=""a,\\""b\\""\\u003b=c""}",${time.toISOString()},${time.getTime()},0,counter,\r\n`,
    );
  });

  it.each([
    ["rate(x[5m])", "expected a selector such as"],
    ['x{a=~"("}', "expected a regular expression"],
    ["all.csv", "name a file with --file all.csv"],
  ])("explains the mistake in %s, and leaves no file", async (selector, message) => {
    const { code, stderr } = await monctl(
      "export",
      selector,
      "--file",
      join(broker.directory, "failed.jsonl.gz"),
    );
    expect([code, stderr]).toEqual([2, expect.stringContaining(message)]);
    expect((await readdir(broker.directory)).filter((name) => name.startsWith("failed"))).toEqual([]);
  });
});
