import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { runToEnd } from "./support/run.ts";

let broker: BrokerProcess;

beforeAll(async () => {
  broker = await BrokerProcess.start({ args: ["--set", "alerts.starterRules=false"] });
  const report = (agoMs: number, users: number) => ({
    hostId: "web-1",
    timestampMs: BigInt(Date.now() - agoMs),
    samples: Array.from({ length: users }, (_, user) => ({
      name: "logins",
      value: 1,
      labels: [{ name: "user", value: `${user}` }],
    })),
  });
  await broker.monitor.push({ reports: [report(30 * 3_600_000, 2), report(3_600_000, 5)] });
}, 120_000);
afterAll(() => broker[Symbol.asyncDispose]());

describe("monctl usage", { timeout: 60_000 }, () => {
  it("shows the largest metrics, labels and hosts, and what has grown", async () => {
    const { stdout } = await runToEnd(["usage", "logins", "--broker", broker.address]);
    expect(stdout.split("\n")).toEqual([
      "5 series of 1 metric on 1 host: 0 samples/s, about 56 B. Sizes are estimates for one copy.",
      "",
      "METRIC  SERIES  SAMPLES/S  SIZE",
      "logins       5          0  56 B",
      "",
      "LABEL     VALUES  SERIES  SAMPLES/S  SIZE",
      "user           5       5          0  56 B",
      "instance       1       5          0  56 B",
      "",
      "HOST   SERIES  SAMPLES/S  SIZE",
      "web-1       5          0  56 B",
      "",
      "JOB     SERIES  SAMPLES/S  SIZE",
      "(none)       5          0  56 B",
      "",
      "GROWN SINCE YESTERDAY  YESTERDAY  TODAY  GROWTH",
      "metric logins                  2      5  +3 series",
      "label user                     2      5  +3 values",
      "host web-1                     2      5  +3 series",
      "job (none)                     2      5  +3 series",
      "",
      "RETENTION RULE  KEPT  SERIES  SIZE  PER DAY  FORECAST",
      "(default)         7d       5  56 B      0 B       0 B",
      "At the current rate, these series will need about 0 B.",
      "",
    ]);
  });

  it("counts only the series that were being written at each of two times", async () => {
    const changeMs = Date.now() - 3 * 3_600_000;
    const report = (minutes: number, job: string, ids: string[]) => ({
      hostId: job,
      timestampMs: BigInt(changeMs + minutes * 60_000),
      samples: ids.map((id) => ({
        name: "work_items",
        value: 1,
        labels: Object.entries({ job, id }).map(([name, value]) => ({ name, value })),
      })),
    });
    const reports = [-16, -12, -4, 4, 12].flatMap((minutes) => [
      report(minutes, "grows", minutes < 0 ? ["a"] : ["a", "b", "c"]),
      report(minutes, "renews", minutes < 0 ? ["a"] : ["b"]),
    ]);
    await broker.monitor.push({ reports });
    const [since, until] = [-12, 12].map((minutes) => new Date(changeMs + minutes * 60_000).toISOString());
    const args = ["work_items", "--by", "job", "--since", since!, "--until", until!, "--json"];
    const grown = async () =>
      JSON.parse((await runToEnd(["usage", ...args, "--broker", broker.address])).stdout).grown;
    expect(await grown()).toMatchObject({ jobs: [{ name: "grows", growth: 2 }] });
  });

  it.each([
    [["nothing"], 0, "no series matches"],
    [["sum(x)"], 2, "expected a selector such as"],
    [["--limit", "0"], 2, "expected --limit from 1 to 10000"],
  ])("explains %j", async (args, code, message) => {
    expect(await runToEnd(["usage", ...args, "--broker", broker.address])).toEqual({
      code,
      stdout: "",
      stderr: expect.stringContaining(message),
    });
  });
});
