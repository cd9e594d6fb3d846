import { Labels } from "@mon/promql";
import fc from "fast-check";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
// A broker imports these modules when it needs them, which would take a varying amount of simulated time.
import "../src/loaded-later.ts";
import { rules, scenarios, setups } from "./sim/scenario.ts";
import { SimulatedCluster } from "./sim/simulated-cluster.ts";
import { Simulation } from "./sim/simulation.ts";
import { violationsOf } from "./sim/violations.ts";
import { startMs } from "./support/start-time.ts";

beforeAll(
  () =>
    void vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout", "setInterval", "clearInterval"] }),
);
afterAll(() => void vi.useRealTimers());

const numRuns = seededCount(2, 20);

it.each(Object.entries(setups))(
  "brokers notify as one that never fails, through restarts, partitions and outages: %s (P14, P15, P17)",
  { timeout: numRuns * 40_000 },
  async (_, setup) => {
    await fc.assert(
      fc.asyncProperty(scenarios, async (scenario) => {
        const history = await new Simulation(setup, scenario).run();
        expect(history.oracle).not.toEqual([]);
        expect(violationsOf(history)).toEqual([]);
      }),
      { numRuns, endOnFailure: true },
    );
  },
);

it("resolves an alert that a cut-off broker has repeated, although it is pending again when the partition ends (P17)", async () => {
  const history = await new Simulation(setups["embedded stores"], {
    faults: [
      { kind: "outage", broker: 2, seconds: 36, calmSeconds: 10 },
      { kind: "crash", broker: 1, seconds: 16, calmSeconds: 24 },
      { kind: "partition", broker: 2, seconds: 80, calmSeconds: 19 },
    ],
    levels: [[34, 120, 83, 115], [87, 106, 8], [9]],
    lateness: [36, 13, 70],
  }).run();
  expect(violationsOf(history)).toEqual([]);
});

it("waits for a backlog again if all brokers restart during that wait, and then notifies (P17)", async () => {
  const history = await new Simulation(setups["a pair with embedded stores"], {
    faults: [
      { kind: "total crash", broker: 0, seconds: 74, calmSeconds: 34 },
      { kind: "rolling restart", broker: 0, seconds: 0, calmSeconds: 5 },
    ],
    levels: [[150], [150], [40, 50, 150]],
    lateness: [9, 44, 38],
  }).run();
  expect(violationsOf(history)).toEqual([]);
});

it("sends a resolved notification for an alert that began to fire just before the only broker crashed (P14)", async () => {
  const history = await new Simulation(setups["one broker"], {
    faults: [
      { kind: "crash", broker: 0, seconds: 46, calmSeconds: 141 },
      { kind: "crash", broker: 0, seconds: 66, calmSeconds: 52 },
      { kind: "crash", broker: 0, seconds: 12, calmSeconds: 20 },
    ],
    levels: [[48], [14, 25, 91, 89], [147, 93, 90]],
    lateness: [71, 30, 51],
  }).run();
  const messages = history.messages.filter(({ alert }) => alert === "HighForLong instance=h1");
  expect(messages.map(({ isFiring }) => isFiring)).toEqual([false]);
  expect(violationsOf(history)).toEqual([]);
});

it.each(["one broker", "a shared store"] as const)(
  "sends the end of an alert that is pending again when its group is flushed: %s (P17)",
  async (name) => {
    vi.clearAllTimers();
    vi.setSystemTime(startMs + 100);
    const { brokers } = setups[name];
    const cluster = new SimulatedCluster(setups[name], 45_000);
    cluster.agree({ type: "putRules", name: "rules", text: rules });
    for (const id of brokers) await cluster.start(id);
    const labels = Labels.from(Object.entries({ __name__: "level", instance: "h0" }));
    const messages = () => cluster.messages.filter(({ alert }) => alert === "HighForLong instance=h0");
    for (let second = 0; second < 180; second++) {
      const sinceMs = Date.now() - (messages()[0]?.atMs ?? Date.now());
      cluster.store.add(labels, Date.now(), sinceMs >= 25_000 && sinceMs < 35_000 ? 0 : 1, brokers);
      await vi.advanceTimersByTimeAsync(1_000);
    }
    for (const id of brokers) cluster.kill(id);
    expect(
      messages()
        .map(({ isFiring }) => isFiring)
        .slice(0, 3),
    ).toEqual([true, false, true]);
  },
);
