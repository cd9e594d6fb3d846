import { Labels } from "@mon/promql";
import { beforeEach, expect, it } from "vitest";
import { type Alert, GroupEvaluator, MemoryRuleStore, parseRuleFile, RemovedRules } from "../src/index.ts";

const stepMs = 15_000;
let store: MemoryRuleStore;
let faults: {
  missing?: string[];
  holdReason?: string;
  losesWrites?: boolean;
  pausedAtMs?: number;
  openSinceMs?: number;
};

beforeEach(() => {
  [store, faults] = [new MemoryRuleStore(), {}];
});

function evaluatorOf(forText: string, reported: readonly Alert[] = []): GroupEvaluator {
  const { groups } = parseRuleFile(
    `groups: [{name: g, rules: [{alert: Off, expr: off == 1, for: ${forText}}]}]`,
  );
  return new GroupEvaluator(groups[0]!, {
    store: {
      query: async (query, atMs) => ({ ...(await store.query(query, atMs)), missing: faults.missing ?? [] }),
      select: (request) => store.select(request),
      write: (samples, atMs) => store.write(faults.losesWrites ? [] : samples, atMs),
    },
    settings: { externalLabels: Labels.empty, externalUrl: "" },
    monotonicNow: () => 0,
    holdReason: () => faults.holdReason,
    pausedAtMs: () => faults.pausedAtMs,
    openSinceMs: () => faults.openSinceMs,
    reportedAlerts: () => reported,
  });
}

function measure(values: readonly number[]): void {
  for (const [step, value] of values.entries())
    store.add(Labels.empty.with("__name__", "off"), step * stepMs, value);
}

async function takeOver(evaluator: GroupEvaluator, step: number): Promise<readonly Alert[]> {
  await evaluator.restore(step * stepMs, stepMs);
  await evaluator.evaluate(step * stepMs);
  return evaluator.alerts;
}

it("discards a result if a hold begins during its query", async () => {
  measure([1, 0]);
  const evaluator = evaluatorOf("0s");
  await evaluator.evaluate(0);
  const evaluating = evaluator.evaluate(stepMs);
  faults.holdReason = "outage";
  await evaluating;
  expect(evaluator.rules).toMatchObject([
    { health: "ok", lastError: "outage", alerts: [{ state: "firing", unconfirmed: "held" }] },
  ]);
});

it("a reported alert keeps its start time, although it was never stored (P15)", async () => {
  measure([1]);
  faults.losesWrites = true;
  const reported = await takeOver(evaluatorOf("0s"), 0);
  expect(await takeOver(evaluatorOf("0s", reported), 2)).toMatchObject([{ state: "firing", activeAtMs: 0 }]);
});

it("an alert that another process has resolved meanwhile begins a new occurrence", async () => {
  measure([1, 0, 1]);
  const first = evaluatorOf("0s");
  await takeOver(first, 0);
  await takeOver(evaluatorOf("0s"), 1);
  expect(await takeOver(first, 2)).toMatchObject([{ state: "firing", activeAtMs: 2 * stepMs }]);
});

it.each([
  [{ missing: ["b"] }, 0, "restored"],
  [{ missing: ["b"], holdReason: "outage" }, 1, "restored"],
  [{ holdReason: "outage" }, 0, "restored"],
  [{ holdReason: "outage" }, 1, "held"],
])("with %j and the value %d, a stored alert counts as %s", async (given, value, unconfirmed) => {
  measure([1, value]);
  await takeOver(evaluatorOf("0s"), 0);
  faults = given;
  expect(await takeOver(evaluatorOf("0s"), 1)).toMatchObject([{ state: "firing", unconfirmed }]);
});

it.each([
  [[1, 1, 1, 1, 1], "firing", 0],
  [[1, 1, 0, 1, 1], "pending", 3],
  [[1, 0, 0, 1, 1], "pending", 3],
])("if only the ends of %j are evaluated, the alert is %s since step %d", async (values, state, step) => {
  measure(values);
  await takeOver(evaluatorOf("1m"), 0);
  expect(await takeOver(evaluatorOf("1m"), 4)).toMatchObject([{ state, activeAtMs: step * stepMs }]);
});

it("a pending alert whose condition is false ends at once, even after a long outage", async () => {
  measure([...Array(40).fill(1), 0]);
  await takeOver(evaluatorOf("1m"), 0);
  expect(await takeOver(evaluatorOf("1m"), 40)).toEqual([]);
});

it.each([
  [0, [0, 1, 1, 1], "firing", 1],
  [0, [1, 1, 0, 1], "pending", 3],
  [stepMs, [1, 1, 1, 1], "pending", 2],
  [undefined, [1, 1, 1, 1], "pending", 3],
])(
  "after a pause since %s with the values %j, a new alert is %s since step %d",
  async (pausedAtMs, values, state, step) => {
    measure(values);
    faults = pausedAtMs === undefined ? {} : { pausedAtMs };
    expect(await takeOver(evaluatorOf("30s"), 3)).toMatchObject([{ state, activeAtMs: step * stepMs }]);
  },
);

it("restores the end of an alert that only the notification log knows to be open", async () => {
  measure([1, 0]);
  await takeOver(evaluatorOf("0s"), 0);
  await takeOver(evaluatorOf("0s"), 1);
  expect(await takeOver(evaluatorOf("0s"), 2)).toEqual([]);
  faults.openSinceMs = 0;
  expect(await takeOver(evaluatorOf("0s"), 3)).toMatchObject([{ state: "resolved", activeAtMs: 0 }]);
});

/** Stores an alert that is active from step 1, and that receivers were notified of at step 3. */
async function notifiedEvaluator(): Promise<GroupEvaluator> {
  const evaluator = evaluatorOf("30s");
  for (const step of [1, 2, 3]) await evaluator.evaluate(step * stepMs);
  evaluator.notified(evaluator.alerts[0]!, 3 * stepMs);
  await evaluator.evaluate(4 * stepMs);
  faults.openSinceMs = stepMs;
  return evaluator;
}

it("restores the start of an alert whose resolved notification is still to be sent", async () => {
  measure([0, 1, 1, 1, 1, 0]);
  await (await notifiedEvaluator()).evaluate(5 * stepMs);
  expect(await takeOver(evaluatorOf("30s"), 6)).toMatchObject([{ state: "resolved", activeAtMs: stepMs }]);
});

it("restores the start of an alert whose rule was removed while no process ran", async () => {
  measure([0, 1]);
  await notifiedEvaluator();
  const removed = new RemovedRules({ store, rules: () => [], openSinceMs: () => faults.openSinceMs });
  await removed.collect({ afterMs: 0, untilMs: 5 * stepMs }, 6 * stepMs);
  await removed.evaluate(6 * stepMs);
  expect(removed.alerts).toMatchObject([{ state: "resolved", activeAtMs: stepMs }]);
});

it("counts a pause towards `for` although the end of the last occurrence is still to be sent", async () => {
  measure([1, 1, 1, 0, 1, 1, 1]);
  const first = evaluatorOf("30s");
  for (const step of [0, 1, 2, 3]) await first.evaluate(step * stepMs);
  faults = { openSinceMs: 0, pausedAtMs: 3 * stepMs };
  expect(await takeOver(evaluatorOf("30s"), 6)).toMatchObject([{ state: "firing", activeAtMs: 4 * stepMs }]);
});
