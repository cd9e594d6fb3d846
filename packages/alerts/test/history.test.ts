import { Labels } from "@mon/promql";
import { describe, expect, it } from "vitest";
import { fingerprintOf } from "../src/evaluate/alert.ts";
import { readAlertHistory } from "../src/history/alert-history.ts";
import { GroupEvaluator, MemoryRuleStore, parseRuleFile } from "../src/index.ts";
import { alertUrl } from "../src/notify/alert-url.ts";
import { replayRules } from "../src/replay/replay-rules.ts";
import { watchedQuery } from "../src/rules/watched-query.ts";

const minute = 60_000;
const settings = { externalLabels: Labels.empty, externalUrl: "" };
const labelsOf = (labels: Record<string, string>): Labels => Labels.from(Object.entries(labels));
const { groups } = parseRuleFile("groups: [{name: g, rules: [{alert: Hot, expr: heat > 1, for: 2m}]}]");

/** Stores a sample a minute from minute 100 on, and evaluates the rule. `#` is hot, `.` is cold, and a space is an outage. */
async function evaluated(pattern: string): Promise<MemoryRuleStore> {
  const store = new MemoryRuleStore();
  const evaluator = new GroupEvaluator(groups[0]!, { store, settings, monotonicNow: () => 0 });
  for (const [i, mark] of [...pattern].entries()) {
    if (mark === " ") continue;
    store.add(labelsOf({ __name__: "heat", instance: "a" }), (100 + i) * minute, mark === "#" ? 2 : 0);
    await evaluator.evaluate((100 + i) * minute);
  }
  return store;
}

describe("the history of an alert", () => {
  it.each([
    [
      "has a period for each time that it was active",
      ".####.#.###",
      100,
      110,
      ["101 103 105", "106 - 107", "108 110 open"],
    ],
    ["continues a period over an outage", "###          ##.", 100, 120, ["100 102 115"]],
    ["ends a period at its last sample if the rule never ended it", "####", 100, 120, ["100 102 103"]],
    [
      "knows the start of a period that began before the range",
      `${"#".repeat(20)}.`,
      115,
      130,
      ["100 100 120"],
    ],
    ["leaves out periods that ended before the range", "###.......", 105, 109, []],
  ])("%s", async (_, pattern, start, end, expected) => {
    const found = await readAlertHistory(await evaluated(pattern), {
      startMs: start * minute,
      endMs: end * minute,
    });
    const periods = found.flatMap((history) => history.periods);
    const minutes = (ms: number | undefined): string => (ms === undefined ? "-" : `${ms / minute}`);
    expect(
      periods.map(
        (one) =>
          `${minutes(one.activeAtMs)} ${minutes(one.firedAtMs)} ${one.isOpen ? "open" : minutes(one.endMs)}`,
      ),
    ).toEqual(expected);
  });
});

it("a replay finds the same in slices, and when a range exceeds the limit of samples", async () => {
  const store = await evaluated(".####.#.###".repeat(20));
  const options = { settings, range: { startMs: 100 * minute, endMs: 319 * minute, stepMs: minute } };
  const whole = await replayRules(groups, store, options);
  expect(whole[0]!.firings).toHaveLength(40);
  expect(await replayRules(groups, store, { ...options, sliceSteps: 7 })).toEqual(whole);
  expect(await replayRules(groups, store, { ...options, query: { samplesMax: 60 } })).toEqual(whole);
  const [failed] = await replayRules(groups, store, { ...options, query: { samplesMax: 1 } });
  expect(failed!.lastError).toContain("more than 1 samples");
});

it.each([
  ["used > 0.9", 'used{instance="a"}', ["> 0.9"]],
  [
    "(rate(e[5m]) / rate(c[5m])) >= 1e-2",
    'rate(e{instance="a"}[5m]) / rate(c{instance="a"}[5m])',
    [">= 0.01"],
  ],
  ["7 * 86400 > left", 'left{instance="a"}', ["< 604800"]],
  ["up == 0 unless muted", 'up{instance="a"}', ["== 0"]],
  ["skew > 10 or skew < -10", 'skew{instance="a"}', ["> 10", "< -10"]],
  ["x > 3 or y > 3", 'x{instance="a"} or y{instance="a"}', ["> 3"]],
  ["used > 2 * quota", 'used{instance="a"}', ['> 2 * quota{instance="a"}']],
  ["used > on (team) group_left () quota", 'used{instance="a"}', []],
  ['absent(up{job!="1"})', 'absent(up{job!="1"})', []],
  [
    "sum by (instance) (x) / scalar(sum(x)) > 1",
    'sum by (instance) (x{instance="a"}) / scalar(sum(x))',
    ["> 1"],
  ],
  ["x / on () group_left () sum(x) > 1", "x / on () group_left () sum(x)", ["> 1"]],
  ["topk(3, x) > 1", "topk(3, x)", ["> 1"]],
  ['label_join(x, "instance", "", "h") > 1', 'label_join(x, "instance", "", "h")', ["> 1"]],
])("the chart of %s shows %s", (query, watched, thresholds) => {
  const found = watchedQuery({ query, labels: [] }, labelsOf({ instance: "a" }));
  expect(found.query).toBe(watched);
  expect(found.thresholds.map((one) => `${one.operator} ${one.value ?? one.query}`)).toEqual(thresholds);
});

it("does not restrict a chart to an instance that the rule itself sets", () => {
  const rule = { query: "x > 1", labels: [["instance", "a"]] as const };
  expect(watchedQuery(rule, labelsOf({ instance: "a" })).query).toBe("x");
});

it.each([
  ["", ""],
  ["https://example.org", "https://example.org/#/alerts/6accfd3d0992a914?at=5"],
  ["https://example.org/mon", "https://example.org/mon/#/alerts/6accfd3d0992a914?at=5"],
  ["https://example.org/mon/?org=1#old", "https://example.org/mon/?org=1#/alerts/6accfd3d0992a914?at=5"],
])("below %j the page of an alert is %j", (externalUrl, url) => {
  expect(alertUrl(externalUrl, { labels: labelsOf({ alertname: "Down" }), activeAtMs: 5 })).toBe(url);
});

it("a fingerprint is the 64-bit FNV-1a hash of the labels", () => {
  const value = "机房 A ".repeat(50);
  let hash = 0xcbf2_9ce4_8422_2325n;
  for (const byte of [...Buffer.from("room"), 0xff, ...Buffer.from(value), 0xff])
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n);
  expect(fingerprintOf(labelsOf({ room: value }))).toBe(hash.toString(16).padStart(16, "0"));
});
