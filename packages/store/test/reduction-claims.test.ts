import { expect, it, onTestFinished } from "vitest";
import { checkReductions } from "../src/conformance/reduction-claims.ts";
import { Subject } from "../src/conformance/subject.ts";
import { type HostRuns, MemoryStore, type SampleSelector } from "../src/index.ts";
import { CellReducer } from "../src/read/cell-reducer.ts";
import type { RunSamples } from "../src/read/packed-runs.ts";
import type { Reduction } from "../src/read/reduction.ts";
import { selectByHost } from "../src/read/select-by-host.ts";

type Reduce = (run: RunSamples, reduction: Reduction) => RunSamples;

const correctly: Reduce = ({ timestampsMs, values }, reduction) => {
  const reducer = new CellReducer(reduction);
  reducer.addSamples(timestampsMs, values, 0, values.length);
  return reducer.take((length) => new Float64Array(length));
};

const confusing =
  (asked: Reduction["keep"], keep: Reduction["keep"]): Reduce =>
  (run, reduction) =>
    correctly(run, reduction.keep === asked ? { ...reduction, keep } : reduction);

async function check(reduce: Reduce): Promise<void> {
  const store = new MemoryStore();
  await store.open();
  async function* select({ reduction, ...selector }: SampleSelector): AsyncGenerator<HostRuns> {
    for await (const host of selectByHost(store, selector))
      yield { ...host, runs: host.runs.map((run) => ({ ...run, ...(reduction && reduce(run, reduction)) })) };
  }
  const subject = new Subject({ setup: async () => Object.assign(store, { select }), reduces: true });
  await subject.begin();
  onTestFinished(() => subject.end());
  await checkReductions(subject);
}

it("accepts a store that reduces correctly", async () => {
  await expect(check(correctly)).resolves.toBeUndefined();
});

it("rejects a store that claims to reduce, but returns all samples", async () => {
  await expect(check((run) => run)).rejects.toThrow(/the entries of/);
});

it.each<[string, Reduce]>([
  ["loses counter resets", confusing("counter", "ends")],
  ["loses peaks", confusing("max", "ends")],
  ["returns the maximum for the minimum", confusing("min", "max")],
  ["does not add up", confusing("sum", "ends")],
  ["does not count the omitted samples", (run, asked) => ({ ...correctly(run, asked), skipped: undefined })],
  ["ignores the starts of windows", (run, asked) => correctly(run, { ...asked, rangeMs: asked.stepMs })],
  [
    "puts a sample on an edge into the next window",
    (run, asked) => correctly(run, { ...asked, endMs: asked.endMs - 1 }),
  ],
])("rejects a store that %s", async (_, reduce) => {
  await expect(check(reduce)).rejects.toThrow(/the windows of/);
});
