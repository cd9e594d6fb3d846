import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { runToEnd } from "./support/run.ts";

const settings = ["alerts.starterRules=false", "query.concurrencyMax=1", "query.timeoutMs=5m"];
/** It runs until it is cancelled. Its comment would clear a terminal. */
const endless = "max_over_time(quantile_over_time(0.5, vector(1)[3h:100ms])[3h:100ms]) # \u001b[2J";

function startMember(nodeId: string, ...args: string[]): Promise<BrokerProcess> {
  return BrokerProcess.start({
    args: [
      "--node-id",
      nodeId,
      "--peer-port",
      "0",
      ...args,
      ...settings.flatMap((setting) => ["--set", setting]),
    ],
  });
}

it("lists and cancels the queries of another member", { timeout: 300_000 }, async () => {
  await using one = await startMember("one", "--bootstrap");
  await using two = await startMember("two", "--join", one.peerAddress);
  const monctl = (...args: string[]) => runToEnd([...args, "--broker", one.address]);
  const list = async () => JSON.parse((await monctl("queries", "--json")).stdout);
  const idOf = (expected: object): Promise<string> =>
    vi.waitFor(async () => {
      const newest = (await list()).running.at(-1);
      expect(newest).toMatchObject({ brokerId: "two", ...expected });
      return newest.id;
    }, waiting);
  await vi.waitFor(
    async () => expect((await monctl("cluster", "members")).stdout).toMatch(/\btwo\b.*\bactive\b/),
    waiting,
  );

  const long = fetch(`${two.httpUrl}/api/v1/query?${new URLSearchParams({ query: endless })}`);
  const longId = await idOf({ state: "running", text: endless });
  const queued = runToEnd(["query", "up", "--agg", "max", "--timeout", "2m", "--broker", two.address]);
  const queuedId = await idOf({ state: "waiting", api: "QueryRange", text: "up" });
  expect((await monctl("queries")).stdout).toMatch(
    / two +running .* anonymous@127\.0\.0\.1 +\/api\/v1\/query +max_over_time.* # \\u001b\[2J\n/,
  );
  const metrics = await (await fetch(`${two.httpUrl}/metrics`)).text();
  expect(metrics.match(/^mon_queries_.*/gm)).toEqual(["mon_queries_running 1", "mon_queries_waiting 1"]);

  // Short reads do not wait for the only slot.
  expect((await two.query.queryLatest({ name: "none" })).hosts).toEqual([]);
  expect((await fetch(`${two.httpUrl}/federate?match[]=none`)).status).toBe(200);
  expect((await runToEnd(["usage", "--broker", two.address])).code).toBe(0);

  const error = "the query was cancelled by an admin";
  for (const id of [queuedId, longId])
    expect((await monctl("queries", "cancel", id)).stdout).toBe(`${id}: cancelled\n`);
  expect(await queued).toMatchObject({ code: 1, stderr: `monctl: ${error}\n` });
  expect(await (await long).json()).toMatchObject({ errorType: "canceled", error });
  const { running, recent } = await list();
  expect([running, recent[0]]).toMatchObject([[], { id: longId, state: "cancelled", error }]);
  expect((await monctl("queries", "cancel", longId)).code).toBe(3);
  expect(one.stdout + one.stderr).toMatch(new RegExp(`CancelQuery.*${longId}.*max_over_time`));

  await two.kill();
  expect((await monctl("queries")).stderr).toContain("the list is incomplete: two did not respond");
});
