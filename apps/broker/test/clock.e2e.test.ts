import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient as createAgent } from "@mon/client";
import { BrokerState } from "@mon/proto";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { offsetClock } from "./support/offset-clock.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";

/** Allows for starting several Node processes on a busy machine. */
const timeout = 300_000;
const preload = [import.meta.resolve("./support/clock-set.ts")];
const hour = 3_600_000;
const day = 24 * hour;

let directory: string;

beforeEach(async () => {
  const temp = await TempDirectory.create();
  directory = temp.path;
  onTestFinished(() => temp[Symbol.asyncDispose]());
});

/** Sets the brokers' clock to `offsetMs` ahead of the real time. */
async function setClock(offsetMs: number): Promise<void> {
  await writeFile(join(directory, "clock"), String(offsetMs));
}

function start(...args: string[]): Promise<BrokerProcess> {
  const env = { CLOCK_FILE: join(directory, "clock") };
  return BrokerProcess.start({ dataDir: join(directory, "data"), preload, env, args });
}

/** @returns why a report is refused, or undefined when it is stored */
async function push(broker: BrokerProcess, hostId: string, ageMs: number): Promise<string | undefined> {
  const reports = [reportOf(hostId, Date.now() - ageMs, [{ name: "v", value: 1 }])];
  const { outcome } = await broker.monitor.push({ reports });
  expect(outcome!.rejections).toEqual([]);
  if (outcome!.refusals.length > 0) expect(outcome!.retryDelayMs).toBeGreaterThan(0);
  return outcome!.refusals[0]?.message;
}

async function hostsOf(broker: BrokerProcess): Promise<string[]> {
  const { series } = await queryRange(broker.query, { name: "v", startMs: BigInt(Date.now() - day) });
  return series.map(({ hostId }) => hostId).sort();
}

it("a clock 30 days ahead deletes nothing that is not old by the time that was known, nor after a restart (D5)", {
  timeout,
}, async () => {
  await setClock(0);
  {
    await using broker = await start();
    expect(await push(broker, "new", 0)).toBeUndefined();
    expect(await push(broker, "old", 3 * hour)).toBeUndefined();
    await broker.stop();
  }
  await setClock(30 * day);
  {
    await using broker = await start("--set", "store.retentionMs=2h", "--set", "store.retentionGraceMs=0");
    await broker.logged("removed what is past retention");
    expect((await broker.admin.status({})).problems).toEqual([
      expect.stringMatching(/^this clock is 30 days ahead/),
    ]);
    // Remote senders use the real time, and local senders use this machine's wrong clock.
    expect(await push(broker, "right", 0)).toBeUndefined();
    expect(await push(broker, "wrong", -30 * day)).toBeUndefined();
    await broker.stop();
  }
  await using broker = await start();
  expect(await fetch(`${broker.httpUrl}/readyz`).then((response) => response.text())).toMatch(
    /^degraded\nthis clock is 30 days ahead/,
  );
  await setClock(0);
  expect((await broker.admin.status({})).state).toBe(BrokerState.SERVING);
  expect(await hostsOf(broker)).toEqual(["new", "right"]);
});

it.runIf(isFull)(
  "queries and rules use the current time after a long shutdown (D5)",
  { timeout },
  async () => {
    const rules = join(directory, "rules.yaml");
    await writeFile(rules, "groups: [{ name: g, rules: [{ alert: Reported, expr: v }] }]\n");
    await using inbox = await AlertInbox.start();
    const args = ["--set", `alerts.ruleFiles=["${rules}"]`, ...inbox.args];
    await setClock(-3 * day);
    await using before = await start(...args);
    await before.stop();
    await setClock(0);
    await using broker = await start(...args);
    expect(await push(broker, "web-1", 0)).toBeUndefined();
    expect((await broker.admin.status({})).problems).toContainEqual(
      expect.stringMatching(/^this clock is 3 days ahead/),
    );
    const response = await fetch(`${broker.httpUrl}/api/v1/query?query=v`);
    expect(await response.json()).toMatchObject({ data: { result: [{ value: [expect.anything(), "1"] }] } });
    await inbox.fires("Reported");
  },
);

it.runIf(isFull)(
  "an agent keeps what a clock that is behind refuses, until it is right (D5)",
  { timeout },
  async () => {
    await setClock(0);
    {
      await using broker = await start();
      expect(await push(broker, "before", 0)).toBeUndefined();
      await broker.stop();
    }
    await setClock(-hour);
    await using broker = await start();
    const problem = expect.stringMatching(/^this clock is 60 minutes behind/);
    expect((await broker.admin.status({})).problems).toEqual([problem]);
    expect((await fetch(`${broker.httpUrl}/readyz`)).status).toBe(200);
    expect(await push(broker, "late", hour)).toBeUndefined();
    expect(await push(broker, "now", 0)).toMatch(/; this clock is 60 minutes behind/);

    let laterMs = 0;
    const clock = offsetClock(() => laterMs);
    await using agent = createAgent({ brokers: [broker.grpcUrl] }, { clock });
    agent.start();
    agent.report({ hostId: "kept", samples: [{ name: "v", value: 1 }] });
    while ((await broker.admin.status({})).intake!.reportsRefused < 2n);
    expect(agent.ledger.reports).toMatchObject({ buffered: 1, rejected: 0, dropped: 0 });
    await setClock(0);
    laterMs = 10_000;
    await agent.flush();
    expect(agent.ledger.reports).toMatchObject({ acked: 1 });
    expect(await hostsOf(broker)).toEqual(["before", "kept", "late"]);
    expect((await broker.admin.status({})).state).toBe(BrokerState.SERVING);
  },
);
