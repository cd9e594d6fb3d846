import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { runToEnd } from "./support/run.ts";

const minuteMs = 60_000;
/** The end of the one-hour window that the tests examine. */
const now = Math.floor(Date.now() / minuteMs) * minuteMs;
const startMs = now - 60 * minuteMs;

let broker: BrokerProcess;
const run = (...args: string[]) => runToEnd([...args, "--broker", broker.address], { now });

beforeAll(async () => {
  broker = await BrokerProcess.start({ args: ["--set", "alerts.starterRules=false"] });
  const reports = Array.from({ length: 120 }, (_, index) => index - 60).flatMap((minute) => {
    const timestampMs = BigInt(startMs + minute * minuteMs);
    const written = 60 * 1_024 * (minute + 60 + 9 * Math.max(0, minute - 30));
    const db = [
      { name: "disk_written_bytes_total", value: written, labels: [{ name: "device", value: "sd\u001b" }] },
      { name: "queue_length", value: minute < 0 ? 2 : 8 },
    ];
    const web = [
      { name: "queue_length", value: 2 },
      ...(minute <= 20 ? [{ name: "workers", value: 4 }] : []),
    ];
    return [
      { hostId: "db-1", timestampMs, samples: db },
      { hostId: "web-1", timestampMs, samples: web },
    ];
  });
  await broker.monitor.push({ reports });
}, 120_000);
afterAll(() => broker[Symbol.asyncDispose]());

describe("monctl changes", { timeout: 60_000 }, () => {
  it("lists the hosts with their changed series", async () => {
    const { stdout, stderr } = await run("changes", "--start", "now-1h");
    const [summary, ...table] = stdout.split("\n");
    expect(summary).toBe(
      `3 of 4 series on 2 hosts changed from ${new Date(startMs).toISOString()} to ${new Date(now).toISOString()}, compared with the 1h before.`,
    );
    expect(table.join("\n")).toMatchInlineSnapshot(`
      "
      INSTANCE  SCORE  CHANGED  TREND                   BEFORE    DURING  ONSET  SERIES
      db-1       0.86      2/2  ▁▁▁▁▁▁▁▁▁▁│▁▁▁▁▁▇████  1 KiB/s  10 KiB/s   +28m  disk_written_bytes_total{device="sd\\u001b"}
                                ▁▁▁▁▁▁▁▁▁▁│██████████        2         8     0s  queue_length
      web-1      0.42      1/2  ▄▄▄▄▄▄▄▄▄▄│▄▄▄▄              4   stopped   +20m  workers
      "
    `);
    expect(stderr).toBe("");
  });

  it("ranks metrics", async () => {
    expect(
      (await run("changes", "--by", "metric", "--limit", "2", "--no-headers")).stdout,
    ).toMatchInlineSnapshot(`
      "disk_written_bytes_total  0.63  1/1  ▁▁▁▁▁▁▁▁▁▁│▁▁▁▁▁▇████  1 KiB/s  10 KiB/s  +28m  db-1 {device="sd\\u001b"}
      queue_length              0.60  1/2  ▁▁▁▁▁▁▁▁▁▁│██████████        2         8    0s  db-1
      "
    `);
  });

  it("gives both rankings as JSON", async () => {
    const series = {
      host: "db-1",
      name: "queue_length",
      expression: 'queue_length{instance="db-1"}',
      change: "rose",
      before: 2,
      during: 8,
      sinceMs: startMs,
      points: expect.arrayContaining([[startMs, 8]]),
    };
    expect(
      JSON.parse((await run("changes", "queue_length", "--baseline", "30m", "--json")).stdout),
    ).toMatchObject({
      baselineStartMs: startMs - 30 * minuteMs,
      seriesExamined: 2,
      sampled: false,
      partial: false,
      hosts: [{ name: "db-1", series: [series] }],
      metrics: [{ name: "queue_length", changed: 1, examined: 2, series: [series] }],
    });
  });

  it("says so when nothing changed", async () => {
    expect((await run("changes", "--start", "now-80m", "--end", "now-61m")).stdout).toMatch(
      /^None of 4 series changed .*\n$/,
    );
  });

  it("does not claim that nothing changed if no series could be compared", async () => {
    const { stdout } = await run("changes", "queue_length", "--baseline", "2m");
    expect(stdout).toMatch(/^None of 2 series could be compared /);
  });

  it.each([
    [["nothing"], 0, "no series matches"],
    [["queue_length", "--baseline", "2m"], 0, "2 series have too few samples"],
    [["sum(x)"], 2, "selector"],
    [["--start", "now+1h", "--end", "now+2h"], 2, "expected --start to be in the past and before --end"],
    [["--series", "21"], 2, "expected --series from 1 to 20"],
  ])("explains %j", async (args, code, message) => {
    expect(await run("changes", ...args)).toMatchObject({ code, stderr: expect.stringContaining(message) });
  });
});

describe("a misspelt metric", { timeout: 60_000 }, () => {
  it.each([
    ["query", "queue_lenght"],
    ["query", "queue_lenght", "--latest"],
    ["query", '{__name__="queue_lenght"}', "-o", "csv"],
    ["query", "workers + sum(max_over_time(queue_lenght[5m]))"],
    ["metrics", "queue_lenght"],
    ["usage", "queue_lenght"],
    ["changes", "queue_lenght"],
    ["export", "queue_lenght"],
    ["delete", "queue_lenght", "--dry-run"],
  ])("gets a suggestion from %s %s", async (...args) => {
    expect(await run(...args)).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(
        /^(?:monctl: no .*\n)?monctl: did you mean queue_length instead of queue_lenght\?\n$/,
      ),
    });
  });

  it("may be a part of a name", async () => {
    expect((await run("query", "disk")).stderr).toContain(
      "did you mean disk_written_bytes_total instead of disk?",
    );
  });

  it("is not suspected when only the labels do not match", async () => {
    expect((await run("query", 'queue_length{a="b"}')).stderr).toBe("monctl: no series matches\n");
  });
});
