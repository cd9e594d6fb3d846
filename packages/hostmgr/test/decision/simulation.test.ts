import fc from "fast-check";
import { expect, it } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { type FleetScenario, FleetSimulation } from "../support/fleet-simulation.ts";

const seconds = (min: number, max: number): fc.Arbitrary<number> =>
  fc.integer({ min, max }).map((count) => count * 1_000);

function scenarios(min: number, max: number): fc.Arbitrary<FleetScenario> {
  const fault = fc.record({
    fault: fc.constantFrom("stall", "restart", "split", "cut"),
    afterMs: seconds(5, 400),
    lengthMs: fc.oneof(seconds(1, 60), seconds(61, 600)),
  });
  return fc.record({
    seed: fc.integer(),
    hosts: fc.integer({ min, max }),
    brokers: fc.constantFrom(1, 3),
    dyingShare: fc.oneof(fc.constant(100), fc.nat(100), fc.nat(100)).map((percent) => percent / 100),
    isSudden: fc.boolean(),
    faults: fc.array(fault, { maxLength: 3 }),
  });
}

it.each([
  { min: 1, max: 10, runs: seededCount(40, 120) },
  { min: 11, max: 200, runs: seededCount(15, 30) },
  { min: 5_000, max: 5_000, runs: seededCount(1, 2) },
])(
  "of $min to $max hosts, no overdue one is healthy, each dead one is down in time, and no live one is (P10, P11)",
  async ({ min, max, runs }) => {
    const property = fc.asyncProperty(scenarios(min, max), async (scenario) => {
      const { down, dead } = await new FleetSimulation(scenario).run();
      expect(down).toEqual(Array(scenario.brokers).fill(dead));
    });
    await fc.assert(property, { numRuns: runs, endOnFailure: true });
  },
);

it("a host whose clock is behind recovers after a long partition, although its owner changes again (P10)", async () => {
  const { down, dead } = await new FleetSimulation({
    seed: 24,
    hosts: 97,
    brokers: 3,
    dyingShare: 0.4,
    isSudden: false,
    faults: [
      { fault: "split", afterMs: 11_000, lengthMs: 507_000 },
      { fault: "restart", afterMs: 310_000, lengthMs: 210_000 },
      { fault: "stall", afterMs: 17_000, lengthMs: 59_000 },
    ],
  }).run();
  expect(down).toEqual([dead, dead, dead]);
});
