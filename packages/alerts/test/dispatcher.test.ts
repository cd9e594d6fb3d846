import { expect, it } from "vitest";
import { runbook } from "../src/starter-rules/identity.ts";
import { receiversOf, TestRouter } from "./support/test-router.ts";

const timers = { group_wait: "10s", group_interval: "1m", repeat_interval: "150s" };
const configOf = (routes: object[] = [], rest: object = {}): object => ({
  route: { receiver: "a", ...timers, routes },
  receivers: receiversOf("a", "b"),
  ...rest,
});

it("flushes a group at multiples of its interval", () => {
  const router = new TestRouter(configOf());
  router.change("+A");
  expect(router.runUntil(80)).toEqual(["10 a: +A"]);
  router.change("+B");
  expect(router.runUntil(320)).toEqual(["130 a: +A +B", "310 a: +A +B"]);
  router.change("-A");
  router.change("-B");
  expect(router.runUntil(900)).toEqual(["370 a: -A -B"]);
});

it("hands an alert from one route to another when a time interval ends", () => {
  const routes = [
    { active_time_intervals: ["t"], continue: true },
    { receiver: "b", mute_time_intervals: ["t"] },
  ];
  const times = [{ start_time: "00:00", end_time: "00:02" }];
  const router = new TestRouter(
    configOf(routes, { time_intervals: [{ name: "t", time_intervals: [{ times }] }] }),
  );
  router.change("+A");
  expect(router.runUntil(300)).toEqual(["10 a: +A", "130 b: +A"]);
});

it("an alert that is being stored does not miss the first flush", () => {
  const router = new TestRouter(configOf([{ group_wait: "0s" }]));
  router.change("+A", { isUnready: true });
  expect(router.runUntil(3)).toEqual([]);
  router.change("+A", { activeAtMs: 0, firedAtMs: 0 });
  expect(router.runUntil(5)).toEqual(["3 a: +A"]);
});

it("an acknowledged alert causes no repeats, but its group still reports changes (P15)", () => {
  const router = new TestRouter(configOf());
  router.conditions = { isAcknowledged: ({ labels }) => labels.get("alertname") === "A" };
  router.change("+A");
  expect(router.runUntil(600)).toEqual(["10 a: +A"]);
  router.change("+B");
  expect(router.runUntil(800)).toEqual(["610 a: +A +B", "790 a: +A +B"]);
});

it("after a restart, only a new receiver and a new occurrence are notified (P14)", () => {
  const before = new TestRouter(configOf([{ group_by: ["..."] }]));
  before.change("+A");
  before.change("+B");
  before.runUntil(20);
  const after = new TestRouter(
    configOf([{ group_by: ["..."], continue: true }, { receiver: "b" }]),
    before.log,
  );
  after.nowMs = 30_000;
  after.change("+A", { activeAtMs: 0, firedAtMs: 0, notifiedAtMs: 10_000 });
  after.change("+B");
  expect(after.runUntil(150)).toEqual(["30 b: +A +B", "40 a: +B"]);
});

it("without a log, the stored state of an alert prevents a repeat and lets its end be sent", () => {
  const router = new TestRouter(configOf());
  router.change("+A", { notifiedAtMs: 0 });
  expect(router.runUntil(100)).toEqual([]);
  router.change("-A");
  expect(router.runUntil(300)).toEqual(["130 a: -A"]);
});

it.each([
  [false, []],
  [true, ["70 a: +A"]],
])(
  "if a broker is unreachable (%s), an alert that flaps between two flushes gives %j (P14)",
  (isPartial, expected) => {
    const router = new TestRouter(configOf());
    router.change("+A");
    router.runUntil(20);
    for (const event of ["-A", "+A"]) {
      router.change(event);
      router.step({ alerts: [...router.alerts.values()], isPartial });
    }
    expect(router.runUntil(100)).toEqual(expected);
  },
);

it("an alert that fires again is notified if the response to its end was lost", () => {
  const router = new TestRouter(configOf());
  router.change("+A");
  router.runUntil(20);
  router.change("-A");
  router.losesResponses = true;
  expect(router.runUntil(71)).toEqual(["70 a: -A"]);
  router.losesResponses = false;
  router.change("+A");
  expect(router.runUntil(150)).toEqual(["71 a: +A"]);
});

it("the end of an alert is sent if the response to its first notification was lost", () => {
  const router = new TestRouter(configOf());
  router.change("+A");
  router.losesResponses = true;
  expect(router.runUntil(11)).toEqual(["10 a: +A"]);
  router.losesResponses = false;
  router.change("-A");
  expect(router.runUntil(150)).toEqual(["11 a: -A"]);
});

it("a clock that is set back a day postpones neither new alerts nor repeats", () => {
  const router = new TestRouter(configOf([{ group_by: ["team"] }]));
  router.nowMs = 86_400_000;
  router.change("+A team=db");
  router.change("+B team=web");
  router.runUntil(86_420);
  router.nowMs = 0;
  router.change("+C team=db");
  expect(router.runUntil(200)).toEqual(["60 a: +A +C", "180 a: +B"]);
});

it("a notification by a broker whose clock is ahead does not cover the alert's next occurrence (P14)", () => {
  const [ahead, router] = [new TestRouter(configOf()), new TestRouter(configOf())];
  ahead.change("+A");
  ahead.nowMs = 86_400_000;
  ahead.step();
  router.log.merge(ahead.log.since(0), 10_000);
  router.nowMs = 30_000;
  router.change("+A");
  expect(router.runUntil(100)).toEqual(["40 a: +A"]);
});

it("the starter rules' watchdog inhibits nothing", () => {
  const rule = { source_matchers: ["severity!=info"], target_matchers: ["severity=info"] };
  const router = new TestRouter(configOf([], { inhibit_rules: [rule] }));
  router.change("+MonWatchdog severity=none");
  router.change("+A severity=info");
  expect(router.runUntil(20)).toEqual(["10 a: +A"]);
});

it.each([
  ["severity=critical", false],
  ["alertname!=Other,severity=critical", false],
  ["alertname=~.*Down", false],
  ["alertname=HostDown", true],
  ["alertname=~HostDown|Disk.*", true],
  ["alertname=~(Host|Node)Down", true],
])(
  "through the source %s, a starter alert inhibits other starter alerts, and a user's: %s",
  (source, inhibits) => {
    const rule = { source_matchers: [source], target_matchers: ["severity=warning"] };
    const router = new TestRouter(configOf([], { inhibit_rules: [rule] }));
    const starter = (name: string) => ({ annotations: new Map([["runbook_url", runbook + name]]) });
    router.change("+HostDown severity=critical", starter("HostDown"));
    router.change("+HostCpuBusy severity=warning", starter("HostCpuBusy"));
    router.change("+Own severity=warning");
    expect(router.runUntil(20)).toEqual([inhibits ? "10 a: +HostDown" : "10 a: +HostDown +Own"]);
  },
);

it("a user's alert with the name of a starter alert inhibits like any other", () => {
  const rule = { source_matchers: ["severity=critical"], target_matchers: ["severity=warning"] };
  const router = new TestRouter(configOf([], { inhibit_rules: [rule] }));
  router.change("+HostDown severity=critical");
  router.change("+Own severity=warning");
  expect(router.runUntil(20)).toEqual(["10 a: +HostDown"]);
});

it("gives each notification Alertmanager's reason", () => {
  const router = new TestRouter(configOf());
  const reasonAfter = (...events: string[]): string | undefined => {
    for (const event of events) router.change(event);
    for (let second = 0; second < 200; second++) for (const { reason } of router.step()) return reason;
    return undefined;
  };
  expect(reasonAfter("+A")).toBe("first notification");
  expect(reasonAfter("-A", "+B", "+C")).toBe("new alerts added");
  expect(reasonAfter()).toBe("repeat interval elapsed");
  expect(reasonAfter("-B")).toBe("some alerts resolved");
  expect(reasonAfter("-C")).toBe("all alerts resolved");
  expect(reasonAfter("+A")).toBe("first notification");
});

it("all messages of an alert have the same start, also if a restart has only an estimate of it", () => {
  const config = configOf([{ group_wait: "0s", group_interval: "1s" }]);
  const startsOf = (router: TestRouter): unknown[] =>
    [...router.step(), ...router.step()].flatMap(({ alerts }) => alerts.map(({ firedAtMs }) => firedAtMs));
  const before = new TestRouter(config);
  before.nowMs = 15_000;
  for (const name of ["+A", "+B"]) before.change(name, { activeAtMs: 0 });
  expect(startsOf(before)).toEqual([15_000, 15_000]);
  before.change("-A");
  expect(startsOf(before)).toEqual([15_000, 15_000]);

  const after = new TestRouter(config, before.log);
  after.nowMs = 30_000;
  after.change("+B", { activeAtMs: 0, firedAtMs: 5_000 });
  after.change("-B");
  expect(startsOf(after)).toEqual([15_000]);
});
