import { Labels } from "@mon/promql";
import fc from "fast-check";
import { expect, it } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { AlertStates } from "../src/evaluate/alert-states.ts";
import { GroupEvaluator, MemoryRuleStore, parseRuleFile, type RuleStore } from "../src/index.ts";

const stepMs = 15_000;
const settings = { externalLabels: Labels.empty, externalUrl: "" };

/** A rule on a metric `off`, which fires for hosts where it is 1. */
function evaluatorOf(store: RuleStore, rule: string): GroupEvaluator {
  const { groups, problems } = parseRuleFile(
    `groups: [{name: a, rules: [{alert: Off, expr: off == 1, labels: {severity: page}, ${rule}}]}]`,
  );
  expect(problems).toEqual([]);
  return new GroupEvaluator(groups[0]!, { store, settings, monotonicNow: () => 0 });
}

const host = Labels.from([
  ["__name__", "off"],
  ["host", "a"],
]);

interface Run {
  /** Whether the condition holds at each evaluation. */
  readonly conditions: readonly boolean[];
  readonly forSteps: number;
  readonly keepSteps: number;
  /** The evaluations after which the process is killed and a new one restores the stored state. */
  readonly restarts?: readonly number[];
}

/** The state of the alert after each evaluation. */
async function statesOf({ conditions, forSteps, keepSteps, restarts = [] }: Run): Promise<string[]> {
  const store = new MemoryRuleStore();
  const rule = `for: ${forSteps * 15}s, keep_firing_for: ${keepSteps * 15}s`;
  let evaluator = evaluatorOf(store, rule);
  const states: string[] = [];
  for (const [i, isOff] of conditions.entries()) {
    const atMs = 1_700_000_000_000 + i * stepMs;
    store.add(host, atMs, isOff ? 1 : 0);
    await evaluator.evaluate(atMs);
    states.push(evaluator.alerts[0]?.state ?? "none");
    if (!restarts.includes(i)) continue;
    evaluator = evaluatorOf(store, rule);
    await evaluator.restore(atMs + 1);
  }
  return states;
}

/** A reference model of `for` and `keep_firing_for` as documented. It recomputes the state from the start each time. */
function expectedState({ conditions, forSteps, keepSteps }: Run, at: number): string {
  let firing = false;
  let since = 0;
  let gone = 0;
  let hasFired = false;
  for (let i = 0; i <= at; i++) {
    since = conditions[i] ? since + 1 : 0;
    gone = conditions[i] ? 0 : gone + 1;
    if (conditions[i]) firing ||= since > forSteps;
    else if (gone > keepSteps) firing = false;
    hasFired ||= firing;
  }
  if (firing) return "firing";
  if (conditions[at]) return "pending";
  return hasFired ? "resolved or none" : "none";
}

const runs = fc.record({
  conditions: fc.array(fc.boolean(), { minLength: 1, maxLength: 40 }),
  forSteps: fc.integer({ min: 0, max: 4 }),
  keepSteps: fc.integer({ min: 0, max: 4 }),
  restarts: fc.subarray(Array.from({ length: 40 }, (_, i) => i)),
});
const seed = process.env.SEED === undefined ? {} : { seed: Number(process.env.SEED) };
const options = { numRuns: seededCount(40, 300), ...seed };

it("fires after `for` and until `keep_firing_for`, to the evaluation", async () => {
  await fc.assert(
    fc.asyncProperty(runs, async (run) => {
      const states = await statesOf({ ...run, restarts: [] });
      for (const [i, state] of states.entries())
        expect(expectedState(run, i), `evaluation ${i}`).toContain(state);
    }),
    options,
  );
});

it("goes on after restarts anywhere as if there had been none", async () => {
  await fc.assert(
    fc.asyncProperty(runs, async (run) => {
      // Resolved alerts are not restored.
      const active = (states: readonly string[]): string[] =>
        states.map((state) => (state === "resolved" ? "none" : state));
      expect(active(await statesOf(run))).toEqual(active(await statesOf({ ...run, restarts: [] })));
    }),
    options,
  );
});

it("raises alerts on incomplete data, and ends none", async () => {
  const store = new MemoryRuleStore();
  let missing: string[] = [];
  const partial: RuleStore = {
    query: async (query, atMs) => ({ ...(await store.query(query, atMs)), missing }),
    select: (request) => store.select(request),
    write: (samples, atMs) => store.write(samples, atMs),
  };
  const evaluator = evaluatorOf(partial, "for: 15s");
  const at = async (seconds: number, value: number): Promise<string[]> => {
    store.add(host, seconds * 1_000, value);
    await evaluator.evaluate(seconds * 1_000);
    return evaluator.alerts.map(({ state }) => state);
  };
  missing = ["broker b does not answer"];
  expect(await at(0, 1)).toEqual(["pending"]);
  expect(await at(15, 1)).toEqual(["firing"]);
  expect(await at(30, 0)).toEqual(["firing"]);
  expect(evaluator.rules[0]).toMatchObject({
    health: "ok",
    lastError: "data is missing: broker b does not answer",
  });
  missing = [];
  expect(await at(45, 0)).toEqual(["resolved"]);
  expect(evaluator.rules[0]?.lastError).toBe("");
});

it.each([
  ["resolve", ["resolved"]],
  ["keep", ["firing"]],
  ["fire", ["firing", "firing no data"]],
])(
  "with no_data: %s a rule without data has %j, and ends all when good data is back",
  async (choice, without) => {
    const store = new MemoryRuleStore();
    const evaluator = evaluatorOf(store, `annotations: {no_data: ${choice}}`);
    const at = async (minutes: number, value?: number): Promise<string[]> => {
      if (value !== undefined) store.add(host, minutes * 60_000, value);
      await evaluator.evaluate(minutes * 60_000);
      return evaluator.alerts.map(({ state, labels }) =>
        labels.get("no_data") ? `${state} no data` : state,
      );
    };
    expect([await at(0, 1), await at(6)]).toEqual([["firing"], without]);
    expect((await at(7, 0)).filter((state) => !state.startsWith("resolved"))).toEqual([]);
  },
);

it("refuses another choice for no data", () => {
  const { problems } = parseRuleFile(
    "groups: [{name: a, rules: [{alert: A, expr: a, annotations: {no_data: ok}}]}]",
  );
  expect(problems).toMatchObject([{ message: expect.stringContaining("expected resolve, keep, fire") }]);
});

it("keeps alerts while queries fail", async () => {
  const store = new MemoryRuleStore();
  let isBroken = false;
  const evaluator = evaluatorOf(
    {
      query: async (query, atMs) => {
        if (isBroken) throw new Error("the store is closing");
        return await store.query(query, atMs);
      },
      select: (request) => store.select(request),
      write: (samples, atMs) => store.write(samples, atMs),
    },
    "for: 0s",
  );
  store.add(host, 0, 1);
  await evaluator.evaluate(0);
  isBroken = true;
  await evaluator.evaluate(600_000);
  expect(evaluator.alerts.map(({ state }) => state)).toEqual(["firing"]);
  expect(evaluator.rules[0]).toMatchObject({ health: "err", lastError: "the store is closing" });
});

it("keeps a thousand resolved alerts for long, and beyond them those whose notice is owed", async () => {
  const store = new MemoryRuleStore();
  const evaluator = evaluatorOf(store, "for: 0s");
  const startMs = 1_700_000_000_000;
  const hosts = Array.from({ length: 1_010 }, (_, i) => host.with("host", `h${i}`));
  for (const labels of hosts) store.add(labels, startMs, 1);
  await evaluator.evaluate(startMs);
  const owed = evaluator.alerts.find(({ labels }) => labels.get("host") === "h0")!;
  evaluator.notified(owed, startMs);
  // The first ten end before the others.
  for (const step of [1, 2]) {
    for (const labels of hosts.slice(0, step === 1 ? 10 : undefined))
      store.add(labels, startMs + step * stepMs, 0);
    await evaluator.evaluate(startMs + step * stepMs);
  }
  expect(evaluator.alerts.filter(({ state }) => state === "resolved")).toHaveLength(1_010);

  await evaluator.evaluate(startMs + 180_000);
  const kept = evaluator.alerts.map(({ labels }) => labels.get("host"));
  expect(kept.toSorted()).toEqual(["h0", ...hosts.slice(10).map((labels) => labels.get("host"))].toSorted());
});

it("resolves a firing alert whose inherited successor ends while it is pending", () => {
  const rule = { forMs: 60_000, keepFiringForMs: 0 };
  const findings = [{ labels: host, annotations: new Map(), value: 1 }];
  const [cutOff, other] = [new AlertStates(rule), new AlertStates(rule)];
  for (const atMs of [0, 60_000]) cutOff.update(findings, atMs, false);
  other.update(findings, 120_000, false);

  cutOff.restore(other.alerts);
  expect(cutOff.alerts).toMatchObject([{ state: "pending", activeAtMs: 120_000 }]);
  cutOff.update([], 135_000, false);
  expect(cutOff.alerts).toMatchObject([{ state: "resolved", activeAtMs: 0, resolvedAtMs: 120_000 }]);
});
