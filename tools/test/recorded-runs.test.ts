import { expect, it } from "vitest";
import { withRun } from "../chaos/recorded-runs.ts";

const run = (commit: string, layout: string, scenarios: Record<string, { reasons: string[] }>) => ({
  date: "2027-01-01",
  commit,
  layout,
  scenarios,
});
const passed = { reasons: [] };

it("keeps the latest run of each scenario and layout", () => {
  const first = withRun(
    { runs: [] },
    run("a", "packed", { kill: { reasons: ["seed 1: lost"] }, pause: passed }),
  );
  const plain = run("b", "plain", { kill: passed });
  const latest = run("c", "packed", { kill: passed });
  expect(withRun(withRun(first, plain), latest)).toEqual({
    runs: [run("a", "packed", { pause: passed }), plain, latest],
  });
});
