import { GroupEvaluator, MemoryRuleStore, parseRuleFile, type RuleSample, type RuleStore } from "@mon/alerts";
import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { GapFiller } from "../src/recording/gap-filler.ts";
import { GapFinder } from "../src/recording/gap-finder.ts";
import { scheduledRules } from "../src/recording/recorded-steps.ts";

const stepMs = 10_000;
const timeOf = (step: number): number => 1_800_000_000_000 + step * stepMs;
const steps = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

/** Accepts samples in any order, and refuses a second one for a timestamp. */
class Store implements RuleStore {
  missing: string[] = [];
  reads = 0;
  readonly #samples = new Map<string, RuleSample & { readonly atMs: number }>();

  async write(samples: readonly RuleSample[], atMs: number): Promise<void> {
    for (const sample of samples) {
      expect(this.#samples.get(`${atMs}${sample.labels.key}`)).toBeUndefined();
      this.#samples.set(`${atMs}${sample.labels.key}`, { ...sample, atMs });
    }
  }

  query: RuleStore["query"] = async (...query) => ({
    ...(await this.#sorted().query(...query)),
    missing: this.missing,
  });
  select: RuleStore["select"] = (request) => this.#sorted().select(request);

  #sorted(): MemoryRuleStore {
    this.reads++;
    const store = new MemoryRuleStore();
    for (const { labels, atMs, value } of [...this.#samples.values()].sort((a, b) => a.atMs - b.atMs))
      store.add(labels, atMs, value);
    return store;
  }
}

function setUp(rules = "{ record: 'm:sum', expr: sum(m) }") {
  const store = new Store();
  const group = parseRuleFile(`groups: [{ name: g, rules: [${rules}] }]`).groups[0]!;
  let nowMs = 0;
  const finder = new GapFinder(store, () => nowMs);
  finder.setRules(scheduledRules(group, stepMs));
  const send = async (host: string, all: readonly number[], hasEnded = false): Promise<void> => {
    const labels = Labels.from(Object.entries({ __name__: "m", host }));
    for (const step of all) await store.write([{ labels, value: hasEnded ? undefined : step }], timeOf(step));
  };
  /** Returns a function that runs steps on a new broker. */
  const startBroker = () => {
    const settings = { externalLabels: Labels.empty, externalUrl: "" };
    const evaluator = new GroupEvaluator(group, { store, settings, monotonicNow: () => 0 });
    const filler = new GapFiller({
      store,
      finder,
      groups: () => [evaluator],
      everyMs: () => stepMs,
      monotonicNow: () => 0,
    });
    return async (all: readonly number[], hosts = ["a", "b"]): Promise<void> => {
      for (const step of all) {
        nowMs = timeOf(step);
        for (const host of hosts) await send(host, [step]);
        await evaluator.evaluate(nowMs);
        await filler.noteEvaluation(evaluator, stepMs, nowMs);
        await filler.fill(nowMs);
      }
    };
  };
  const valuesAt = async (query: string, step: number): Promise<number[]> =>
    (await store.query(query, timeOf(step))).samples.map(({ value }) => value);
  const warnings = (query: string, step: number): Promise<string[]> =>
    finder.warnings(
      query,
      { startMs: timeOf(step), endMs: timeOf(step), stepMs: 1 },
      new AbortController().signal,
    );
  return { store, send, startBroker, valuesAt, warnings };
}

it("another broker records the missed steps once every sender has delivered, and the warning ends", async () => {
  const { send, startBroker, valuesAt, warnings } = setUp(
    "{ record: 'm:sum', expr: sum(m) }, { record: 'm:double', expr: '2 * m:sum' }",
  );
  await startBroker()(steps(0, 4));
  const run = startBroker();
  await send("a", steps(5, 14));
  await run(steps(15, 22), ["a"]);
  const [from, to] = [5, 14].map((step) => new Date(timeOf(step)).toISOString());
  expect(await warnings("sum_over_time(m:sum[1h])", 22)).toEqual([
    `m:sum has a gap: its rule did not run from ${from} to ${to}`,
  ]);
  expect(await warnings('{__name__=~"m:.*"}', 9)).toHaveLength(2);
  expect(await warnings("m:sum", 4)).toEqual([]);
  expect(await warnings("m:sum", 15)).toEqual([]);

  await send("b", steps(5, 22));
  await run(steps(23, 55));
  for (const step of steps(0, 14)) expect(await valuesAt("m:double", step)).toEqual([4 * step]);
  expect(await warnings("sum_over_time(m:double[1h]) + m:sum", 55)).toEqual([]);
});

it("keeps a sample that exists, and ends the series that end in or after a gap", async () => {
  const { store, send, startBroker, valuesAt } = setUp("{ record: 'm:copy', expr: m }");
  const run = startBroker();
  await run(steps(0, 4));
  await send("a", steps(5, 9));
  await send("b", [5], true);
  await send("c", [8, 9]);
  await send("c", [10], true);
  await store.write(
    [{ labels: Labels.from(Object.entries({ __name__: "m:copy", host: "a" })), value: -1 }],
    timeOf(6),
  );
  await run(steps(10, 14), ["a"]);
  const values = await Promise.all(steps(5, 10).map((step) => valuesAt("m:copy", step)));
  expect(values).toEqual([[5], [-1], [7], [8, 8], [9, 9], [10]]);
});

it("records neither from partial results, nor steps without data or beyond the limit", async () => {
  const { store, startBroker, valuesAt, warnings } = setUp(
    "{ record: 'm:sum', expr: 'sum(last_over_time(m[5s])) or vector(0)' }",
  );
  const run = startBroker();
  await run([0]);
  store.missing = ["a broker is down"];
  await run(steps(1, 3));
  store.missing = [];
  await run(steps(400, 404));
  expect(await valuesAt("count_over_time(m:sum[2h])", 404)).toEqual([6]);
  expect(await warnings("m:sum", 200)).toHaveLength(1);
});

it("reads nothing for a query without recorded series", async () => {
  const { store, startBroker, warnings } = setUp();
  await startBroker()([0, 5]);
  store.reads = 0;
  expect(await warnings("sum(rate(m[5m]))", 5)).toEqual([]);
  expect(store.reads).toBe(0);
});

it("an alert keeps its firing time when its group is restored", async () => {
  const store = new MemoryRuleStore();
  const { groups } = parseRuleFile("groups: [{ name: g, rules: [{ alert: A, expr: vector(1), for: 15s }] }]");
  const deps = { store, settings: { externalLabels: Labels.empty, externalUrl: "" }, monotonicNow: () => 0 };
  const [first, second] = [new GroupEvaluator(groups[0]!, deps), new GroupEvaluator(groups[0]!, deps)];
  for (const step of steps(0, 3)) await first.evaluate(timeOf(step));
  await second.restore(timeOf(4), stepMs);
  expect([first, second].map(({ alerts }) => alerts[0]!.firedAtMs)).toEqual([timeOf(2), timeOf(2)]);
});
