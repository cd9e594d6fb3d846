import fc from "fast-check";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
// A broker imports these modules when it needs them, which would take a varying amount of simulated time.
import "../src/loaded-later.ts";
import { scenarios, setups } from "./sim/scenario.ts";
import { Simulation } from "./sim/simulation.ts";
import { violationsOf } from "./sim/violations.ts";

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
