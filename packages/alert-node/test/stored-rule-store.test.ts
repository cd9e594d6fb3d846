import type { Outcome } from "@mon/intake";
import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { StoredRuleStore } from "../src/stored-rule-store.ts";

it.each([
  ["ALERTS", 2],
  ["mon_host_up", 2],
  ["job:requests:rate5m", 1],
])("stores %s of two hours under %i ids", async (name, count) => {
  const ids = new Set();
  const store = new StoredRuleStore({
    writer: "rules",
    ...{ samplesMax: 1, timeoutMs: 1, signal: new AbortController().signal },
    series: () => Promise.reject(new Error("nothing is read")),
    submit: async (reports) => {
      for (const { hostId } of reports) ids.add(hostId);
      return { refusals: [], rejections: [] } as unknown as Outcome;
    },
  });
  const labels = Labels.from(Object.entries({ __name__: name, instance: "web-1" }));
  for (const minute of [0, 59, 60, 119]) await store.write([{ labels, value: 1 }], minute * 60_000);
  expect(ids.size).toBe(count);
});
