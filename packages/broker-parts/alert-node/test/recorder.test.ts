import { MemoryRuleStore, parseRuleFile } from "@mon/alerts";
import { replayRules } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import { Gauge } from "prom-client";
import { expect, it } from "vitest";
import { HostHistory } from "../src/host-history.ts";
import { TestNode } from "./support/test-node.ts";

const minute = 60_000;
type Host = readonly [instance: string, isUp: boolean, state: string];

/** Returns the result of a query as `labels value` strings. */
async function read(store: MemoryRuleStore, query: string, atMs: number): Promise<string[]> {
  const { samples } = await store.query(query, atMs);
  return samples
    .map(({ labels, value }) => `${labels.get("instance")} ${labels.get("state") || value}`)
    .sort();
}

it("a replay of HostDown finds when a host was down", async () => {
  const store = new MemoryRuleStore();
  let hosts: Host[] = [];
  const history = new HostHistory(store, () => hosts);
  for (let atMs = 0; atMs <= 60 * minute; atMs += 15_000) {
    const isDown = atMs >= 20.25 * minute && atMs < 40.5 * minute;
    hosts = [
      ["db-1", !isDown, isDown ? "down" : "healthy"],
      ["web-1", true, "healthy"],
    ];
    await history.evaluate(atMs);
  }
  const { groups } = parseRuleFile("groups: [{name: g, rules: [{alert: A, expr: mon_host_up == 0}]}]");
  const [rule] = await replayRules(groups, store, {
    range: { startMs: 0, endMs: 60 * minute, stepMs: 15_000 },
    settings: { externalLabels: Labels.empty, externalUrl: "" },
  });
  expect(rule!.firings).toMatchObject([{ startMs: 20.25 * minute, endMs: 40.5 * minute }]);
  expect(await read(store, "mon_host_status", 20.25 * minute)).toEqual(["db-1 down", "web-1 healthy"]);
  // One sample a minute, and one for each change.
  expect(await read(store, "count_over_time(mon_host_up[1h])", 60 * minute)).toEqual(["db-1 62", "web-1 60"]);
});

it("a broker that takes over ends the series of states and hosts that are gone", async () => {
  const store = new MemoryRuleStore();
  await new HostHistory(store, () => [
    ["a", true, "healthy"],
    ["b", true, "healthy"],
  ]).evaluate(0);
  const next = new HostHistory(store, () => [["a", true, "suspect"]]);
  await next.restore(minute);
  await next.evaluate(minute);
  expect(await read(store, '{__name__=~"mon_host_.*"}', minute)).toEqual(["a 1", "a suspect"]);
});

it("a node stores the states of hosts and its own metrics, also without any rule", async () => {
  await using test = await TestNode.start({ hostStates: () => [["db-1", false, "down"]] });
  new Gauge({ name: "mon_ready", help: "-", registers: [test.metrics] }).set(1);
  await test.until(async () => {
    expect(await read(test.store, '{__name__=~"mon_.*"}', test.clock.now())).toEqual([
      "b1 1",
      "db-1 0",
      "db-1 down",
    ]);
  }, 10_000);
});

it("a node stores more series at once than the intake takes in one batch", async () => {
  const hosts = Array.from({ length: 5_001 }, (_, i) => [`h${i}`, true, "healthy"] as const);
  await using test = await TestNode.start({ hostStates: () => hosts });
  await test.until(async () => {
    expect([...(await read(test.store, "count(mon_host_up)", test.clock.now())), ...test.logged]).not.toEqual(
      [],
    );
  });
  await test.node.stop();
  expect(test.logged).toEqual([]);
  expect(await read(test.store, "count(mon_host_up)", test.clock.now())).toEqual([" 5001"]);
});
