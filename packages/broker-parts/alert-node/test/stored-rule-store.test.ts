import { MemoryRuleStore } from "@mon/alerts";
import type { Outcome } from "@mon/intake";
import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { StoredRuleStore } from "../src/stored-rule-store.ts";
import { quietBroker } from "./support/quiet-broker.ts";

it.each([
  ["ALERTS", 2],
  ["mon_host_up", 2],
  ["job:requests:rate5m", 1],
])("stores %s of two hours under %i ids", async (name, count) => {
  const ids = new Set();
  const store = new StoredRuleStore({
    ...quietBroker,
    writer: "rules",
    samplesMax: 1,
    timeoutMs: 1,
    signal: new AbortController().signal,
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

it("changes to new ids within an hour when thousands of series have ended", async () => {
  const idsOfLasting: string[] = [];
  const store = new StoredRuleStore({
    ...quietBroker,
    writer: "rules",
    samplesMax: 1,
    timeoutMs: 1,
    signal: new AbortController().signal,
    series: () => Promise.reject(new Error("nothing is read")),
    submit: async (reports) => {
      for (const { hostId, samples } of reports)
        if (samples.some(({ value }) => value === 1)) idsOfLasting.push(hostId);
      return { refusals: [], rejections: [] } as unknown as Outcome;
    },
  });
  const labelsOf = (instance: string) => Labels.from(Object.entries({ __name__: "ALERTS", instance }));
  for (let minute = 0; minute <= 60; minute += 10) {
    const ended = Array.from({ length: 2_500 }, (_, i) => ({
      labels: labelsOf(`${minute}-${i}`),
      value: undefined,
    }));
    await store.write([{ labels: labelsOf("lasting"), value: 1 }, ...ended], minute * 60_000);
  }
  expect(idsOfLasting.map((id) => id.slice(-5))).toEqual([
    "T00-0",
    "T00-0",
    "T00-3",
    "T00-3",
    "T00-6",
    "T00-6",
    "T01-0",
  ]);
});

it("stores UTF-8 names with underscores, and reads an alert back with its own names", async () => {
  const source = new MemoryRuleStore();
  const store = new StoredRuleStore({
    ...quietBroker,
    writer: "rules",
    samplesMax: 100,
    timeoutMs: 60_000,
    signal: new AbortController().signal,
    series: async () => ({ source, missing: () => [] }),
    submit: async (reports) => {
      for (const { name, labels = [] } of reports.flatMap(({ samples }) => samples))
        source.add(
          Labels.of([
            ...(labels as readonly { name: string; value: string }[]),
            { name: "__name__", value: String(name) },
          ]),
          1,
          1,
        );
      return { refusals: [], rejections: [] } as unknown as Outcome;
    },
  });
  const alert = Labels.from(
    Object.entries({ __name__: "ALERTS", instance: "a", "a.b": "1", a_b: "2", 团队: "3" }),
  );
  const recorded = Labels.from(Object.entries({ __name__: "http.rate", instance: "a", "a.b": "1" }));
  await store.write(
    [alert, recorded].map((labels) => ({ labels, value: 1 })),
    1,
  );
  const { samples } = await source.query('http_rate{a_b="1"} or ALERTS{a_b_="1"}', 1);
  expect(samples).toHaveLength(2);
  for (const [name] of samples.flatMap(({ labels }) => [...labels])) expect(name).toMatch(/^\w+$/);
  const matchers = [{ label: "__name__", type: "=", value: "ALERTS" }] as const;
  const { value: batch } = await store.select({ matchers, afterMs: 0, untilMs: 1, lastOnly: true }).next();
  expect(batch).toMatchObject([{ labels: { key: alert.key } }]);
});
