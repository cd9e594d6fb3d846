import { MemoryRuleStore, type WebhookMessage } from "@mon/alerts";
import { Labels } from "@mon/promql";
import { AlertState } from "@mon/proto";
import { LocalPart, type SharedLog } from "@mon/shared-state";
import { Gauge } from "prom-client";
import { beforeEach, describe, expect, it, vi } from "vitest";
import type { AlertCluster } from "../src/alert-cluster.ts";
import { startMs } from "./support/start-time.ts";
import { TestNode } from "./support/test-node.ts";

const minute = 60_000;
const hour = 60 * minute;

let store: MemoryRuleStore;
let nowMs: number;
/** The webhook messages that were sent by brokers which have since stopped. */
let toldBefore: string[];

beforeEach(() => {
  store = new MemoryRuleStore();
  nowMs = startMs;
  toldBefore = [];
});

const setQueue = (team: string, value: number, atMs = nowMs) =>
  store.add(Labels.from(Object.entries({ __name__: "queue", team })), atMs, value);
const group = (name: string, rules: string | string[], more = "") =>
  `{name: ${name}, ${more} rules: [${rules}]}`;
const file = (...groups: string[]) => `groups: [${groups}]`;
const rule = (team: string, { name = "Long", limit = 10, more = "" } = {}) =>
  `{alert: ${name}, expr: 'last_over_time(queue{team="${team}"}[1y]) > ${limit}', ${more}}`;

/** The gaps begin with the test. */
const scrapeGapsOf = (hostIds: ReadonlySet<string>, now = () => startMs) => ({
  hasGap: (hostId: string) => hostIds.has(hostId),
  gapAgesMs: () => (hostIds.size > 0 ? [now() - startMs] : []),
});

function told(test: TestNode) {
  const alerts = test.bodies<WebhookMessage>("hook").flatMap(({ alerts }) => alerts);
  return [...toldBefore, ...alerts.map(({ status, labels }) => `${status} ${labels.alertname}`)];
}

/** The firing alerts that are listed, each with the query of its rule. */
async function listed(test: TestNode) {
  return (await test.groups())
    .flatMap(({ rules }) => rules)
    .flatMap(({ query, alerts }) =>
      alerts.filter(({ state }) => state === AlertState.FIRING).map(() => query),
    );
}

async function stored(query: string, atMs: number) {
  return (await store.query(query, atMs)).samples.map(({ labels }) => labels.get("alertname") || `${labels}`);
}

/** Runs a broker on the shared store. After `work`, the broker stores its notification state and stops. */
async function run(rules: string, work: (test: TestNode) => Promise<unknown>, settings = {}, deps = {}) {
  await using test = await TestNode.start(deps, store);
  test.clock.set(nowMs);
  const ruleFiles = [await test.file("rules.yaml", rules)];
  test.set({ ruleFiles, webhook: { url: test.url("hook") }, ...settings });
  await work(test);
  await steps(test, 3);
  nowMs = test.clock.now();
  toldBefore = told(test);
}

/** Moves the clock second by second. */
async function steps(test: TestNode, count: number) {
  const endMs = test.clock.now() + count * 1_000;
  await test.until(() => expect(test.clock.now()).toBeGreaterThanOrEqual(endMs));
}

async function untilTold(test: TestNode, expected: string[]) {
  await test.until(() => expect(told(test).length).toBeGreaterThanOrEqual(expected.length));
  await test.until(async () => expect((await test.client.listDeliveries({})).deliveries).not.toEqual([]));
  expect(told(test).toSorted()).toEqual(expected.toSorted());
}

let edits = 0;
/** Replaces the rules, and waits until they are in force. */
async function edit(test: TestNode, rules: string) {
  const path = await test.file(`rules-${edits++}.yaml`, rules);
  test.set({ ruleFiles: [path] });
  await expect.poll(async () => (await test.groups()).every(({ file }) => file === path)).toBe(true);
}

describe.each([
  [
    "in one group",
    (a: string, b: string) => file(group("g", [a, b])),
    (a: string, b: string) => file(group("g", [b, a])),
  ],
  [
    "in two groups",
    (a: string, b: string) => file(group("g", a), group("h", b)),
    (a: string, b: string) => file(group("g", b), group("h", a)),
  ],
])("two rules with the same name and labels %s", (_, before, swapped) => {
  it("keep their own alerts through restarts and edits", async () => {
    const [a, b, edited] = [rule("a"), rule("b"), rule("a", { limit: 20, more: "for: 1h" })];
    setQueue("a", 99);
    setQueue("b", 1);
    await run(before(a, b), (test) => untilTold(test, ["firing Long"]));
    await run(swapped(a, b), async (test) => {
      expect(await listed(test)).toEqual([expect.stringContaining('team="a"')]);
      await test.pass(0);
      await edit(test, before(edited, b));
      await test.pass(0);
      expect(await listed(test)).toEqual([expect.stringContaining("> 20")]);
      expect(await stored("ALERTS", test.clock.now())).toEqual(["Long"]);
      setQueue("a", 1, test.clock.now());
      await untilTold(test, ["firing Long", "resolved Long"]);
    });
    expect(toldBefore).toEqual(["firing Long", "resolved Long"]);
  });
});

it("a group with a long interval is evaluated soon, and keeps its alerts through an edit and a restart", async () => {
  const slow = (limit: number) => file(group("g", rule("a", { limit }), "interval: 1d,"));
  setQueue("a", 99);
  await run(slow(10), async (test) => {
    await untilTold(test, ["firing Long"]);
    await edit(test, slow(20));
    expect(await listed(test)).toEqual([expect.stringContaining("> 20")]);
  });
  nowMs += 3 * hour;
  await run(slow(20), async (test) => expect(await listed(test)).toHaveLength(1));
  expect(toldBefore).toEqual(["firing Long"]);
});

it.each([
  ["alone", [], [0, 60]],
  ["beside an alert", ["{alert: Gone, expr: 'absent(queue:sum1h)'}"], [5, 65]],
])(
  "an hourly recording rule %s writes once for each hour, also after restarts",
  async (_, others, expected) => {
    const hourly = file(group("g", ["{record: 'queue:sum1h', expr: vector(1)}", ...others], "interval: 1h,"));
    const fullHourMs = Math.ceil(nowMs / hour) * hour;
    const added = vi.spyOn(store, "add");
    const recordedMinutes = () =>
      added.mock.calls.flatMap(([labels, atMs]) =>
        labels.get("__name__") === "queue:sum1h" ? (atMs - fullHourMs) / minute : [],
      );
    for (const minutes of [5, 20, 65]) {
      nowMs = fullHourMs + minutes * minute;
      await run(hourly, (test) =>
        test.until(async () => expect((await test.groups())[0]!.rules.at(-1)!.health).toBe("ok"), 100),
      );
    }
    expect([recordedMinutes().map(Math.floor), toldBefore]).toEqual([expected, []]);
  },
);

describe.each([
  ["deleted", file(), []],
  ["renamed", file(group("g", rule("a", { name: "New" }))), ["New"]],
  ["given other labels", file(group("g", rule("a", { more: "labels: {severity: page}" }))), ["Long"]],
])("the alert of a rule that is %s is resolved", (_, after, firing) => {
  const before = file(group("g", rule("a", { more: "labels: {severity: ticket}" })));
  const expected = ["firing Long", "resolved Long", ...firing.map((name) => `firing ${name}`)];
  const settings = { groupBy: ["alertname", "severity"] };

  it.each(["while the broker runs", "while it is down"])("%s", async (when) => {
    setQueue("a", 99);
    await run(
      before,
      async (test) => {
        await untilTold(test, ["firing Long"]);
        if (when === "while it is down") return;
        await edit(test, after);
        await untilTold(test, expected);
      },
      settings,
    );
    nowMs += minute;
    await run(
      after,
      async (test) => {
        await test.until(() => expect(told(test).toSorted()).toEqual(expected.toSorted()));
        await steps(test, 10);
        expect(await stored("ALERTS", test.clock.now())).toEqual(firing);
      },
      settings,
    );
    expect(toldBefore.toSorted()).toEqual(expected.toSorted());
  });
});

it("the search for orphaned alerts reads a whole hour only after a start or an edit", async () => {
  setQueue("a", 99);
  const select = vi.spyOn(store, "select");
  const searchedMs = () => {
    const [request] = select.mock.calls.findLast(
      ([{ matchers }]) => matchers[0]?.value === "mon_alert_notified_seconds",
    )!;
    return request.untilMs - request.afterMs;
  };
  await run(file(group("g", rule("a"))), async (test) => {
    await untilTold(test, ["firing Long"]);
    const pass = async (ms: number) => {
      for (const endMs = test.clock.now() + ms; test.clock.now() < endMs; ) await steps(test, 1);
    };
    await pass(5 * minute);
    expect(searchedMs()).toBeGreaterThan(hour);
    await pass(10 * minute);
    expect(searchedMs()).toBeLessThan(5 * minute);
    await edit(test, file(group("g", rule("b"))));
    await pass(5 * minute);
    expect(searchedMs()).toBeGreaterThan(hour);
  });
});

it("a stored alert without a rule is resolved only after a restore has ended", async () => {
  setQueue("a", 99);
  await run(file(group("g", rule("a"))), (test) => untilTold(test, ["firing Long"]));
  nowMs += minute;
  let isRestoring = true;
  const restore = async (test: TestNode) => {
    await steps(test, 20);
    expect(told(test)).toEqual(["firing Long"]);
    isRestoring = false;
    await untilTold(test, ["firing Long", "resolved Long"]);
  };
  await run("groups: []", restore, {}, { isRestoring: async () => isRestoring });
});

it("an alert keeps firing while no agent scrapes its host, also across a restart", async () => {
  const rules = file(
    group(
      "g",
      ["db", "web"].map((name) => rule("a", { name, more: `labels: {instance: '${name}:9100'}` })),
    ),
  );
  const gaps = new Set(["db"]);
  const deps = { scrapeGaps: scrapeGapsOf(gaps) };
  const firing = ["firing db", "firing web"];
  setQueue("a", 99);
  await run(rules, (test) => untilTold(test, firing), {}, deps);
  setQueue("a", 0);
  const recover = async (test: TestNode) => {
    await test.pass(5_000);
    await untilTold(test, [...firing, "resolved web"]);
    expect(await listed(test)).toHaveLength(1);
    gaps.clear();
    await untilTold(test, [...firing, "resolved web", "resolved db"]);
  };
  await run(rules, recover, {}, deps);
});

it("an alert on a sum keeps firing while no agent scrapes its series, and others resolve", async () => {
  const setErrors = (job: string, instance: string, value: number) =>
    store.add(Labels.from(Object.entries({ __name__: "errors", job, instance })), nowMs, value);
  const rules = file(
    group("g", [
      "{record: job_errors, expr: 'sum by (job) (last_over_time(errors[30s]))'}",
      "{alert: Recorded, expr: 'job_errors > 10'}",
      "{alert: Total, expr: 'sum(last_over_time(errors[30s])) > 10'}",
      rule("a"),
    ]),
  );
  const gaps = new Set<string>();
  setErrors("shop", "db:9100", 99);
  setErrors("pushed", "web:9100", 99);
  setQueue("a", 99);
  const firingNames = async (test: TestNode) =>
    (await test.groups())
      .flatMap(({ rules }) => rules)
      .flatMap(({ name, alerts }) =>
        alerts.filter(({ state }) => state === AlertState.FIRING).map(() => name),
      );
  let now = () => startMs;
  const check = async (test: TestNode) => {
    now = () => test.clock.now();
    const until = (names: string[]) => test.until(async () => expect(await firingNames(test)).toEqual(names));
    await until(["Recorded", "Recorded", "Total", "Long"]);
    gaps.add("db");
    setQueue("a", 0, test.clock.now());
    await test.pass(minute);
    await until(["Recorded", "Total"]);
    await steps(test, 10);
    expect(await firingNames(test)).toEqual(["Recorded", "Total"]);
    gaps.clear();
    await until([]);
  };
  await run(rules, check, {}, { scrapeGaps: scrapeGapsOf(gaps, () => now()) });
});

it("a rule file that is broken at the start resolves nothing", async () => {
  setQueue("a", 99);
  await run(file(group("g", rule("a"))), (test) => untilTold(test, ["firing Long"]));
  await run("groups: [", (test) => steps(test, 20));
  expect(toldBefore).toEqual(["firing Long"]);
});

it("the series of a recording rule end when the rule is removed, or no longer records them", async () => {
  const record = (name: string, expr: string) =>
    `{record: ${name}, expr: '${expr}(last_over_time(queue[1y]))'}`;
  setQueue("a", 1);
  await run(file(group("g", [record("total", "sum by (team)"), record("gone", "sum")])), async (test) => {
    await test.pass(0);
    await edit(test, file(group("g", record("total", "sum"))));
    await test.until(
      async () => expect(await stored('{__name__=~"total|gone"}', test.clock.now())).toHaveLength(1),
      100,
    );
    expect(test.clock.now() - nowMs).toBeLessThan(4 * minute);
  });
});

it("after an outage of hours, an alert waits for its data, and is resolved when that says so", async () => {
  const rules = file(group("g", '{alert: Long, expr: "queue > 10"}'));
  setQueue("a", 99);
  await run(rules, (test) => untilTold(test, ["firing Long"]));
  nowMs += 3 * hour;
  await run(rules, async (test) => {
    await test.until(
      async () => expect(await test.groups()).toMatchObject([{ rules: [{ health: "ok" }] }]),
      100,
    );
    expect(await listed(test)).toHaveLength(1);
    setQueue("a", 1, test.clock.now());
    await untilTold(test, ["firing Long", "resolved Long"]);
  });
});

it("a starter alert about the broker is resolved after a restart", async () => {
  const withDamages = (count: number, expected: string[]) => async (test: TestNode) => {
    new Gauge({ name: "mon_store_damages", help: "-", registers: [test.metrics] }).set(count);
    await untilTold(test, expected);
  };
  const settings = { starterRules: true };
  await run(file(), withDamages(1, ["firing MonStoreDamaged"]), settings);
  await run(file(), withDamages(0, ["firing MonStoreDamaged", "resolved MonStoreDamaged"]), settings);
});

it("the last broker of three evaluates all groups, although only one other is called down", async () => {
  const ids = ["b1", "b2", "b3"];
  const cluster = {
    state: {
      members: new Map(ids.map((nodeId) => [nodeId, { nodeId, state: "active" }])),
      ring: { epoch: 1, members: ids.map((id) => ({ id, weight: 1, zone: "" })), parameters: {} },
    },
    healthOf: (id: string) => (id === "b2" ? "down" : "suspect"),
    silentMsOf: () => minute,
    alertPeerOf: () => {
      throw new Error("does not answer");
    },
    impairmentOf: () => undefined,
  };
  // Without a leader the listener is never called.
  const log: SharedLog = {
    open: (part) => Object.assign(new LocalPart(part, undefined), { subscribe() {} }),
  };
  await using test = await TestNode.start({ cluster: cluster as unknown as AlertCluster, log });
  new Gauge({ name: "mon_raft_leader_known", help: "-", registers: [test.metrics] }).set(0);
  test.set({ starterRules: true, webhook: { url: test.url("hook") } });
  await untilTold(test, ["firing MonNoLeader"]);
  expect((await test.groups()).map(({ name }) => name)).toEqual([
    "broker",
    "cluster",
    "host-resources",
    "hosts",
  ]);
});
