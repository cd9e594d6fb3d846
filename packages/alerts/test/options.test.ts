import { expect, it } from "vitest";
import { GroupEvaluator, MemoryRuleStore } from "../src/index.ts";

it("refuses an unknown option of an evaluator, and of its queries", async () => {
  expect(() => new GroupEvaluator({} as never, { setting: {} } as never)).toThrow("has no option setting");
  const store = new MemoryRuleStore({ lookbackMs: 60_000 } as never);
  await expect(store.query("up", 0)).rejects.toThrow("queryInstant has no option lookbackMs");
});
