import { Gauge, Registry } from "prom-client";
import { expect, it } from "vitest";
import { OwnMetrics } from "../src/own-metrics.ts";

it("after the clock was set back, rules see the current values, and never those of an outage that has ended", async () => {
  const registry = new Registry();
  const held = new Gauge({ name: "mon_rule_groups_held", help: "held", registers: [registry] });
  const metrics = new OwnMetrics(registry, "b1");
  const valuesAt = async (atMs: number): Promise<number[]> => {
    await metrics.sample(atMs, atMs);
    return (await metrics.store.query("mon_rule_groups_held", atMs)).samples.map(({ value }) => value);
  };
  held.set(1);
  for (const atMs of [90_000, 105_000, 120_000]) expect(await valuesAt(atMs)).toEqual([1]);
  held.set(0);
  for (const atMs of [60_000, 90_000, 120_000]) expect(await valuesAt(atMs)).toEqual([0]);
});
