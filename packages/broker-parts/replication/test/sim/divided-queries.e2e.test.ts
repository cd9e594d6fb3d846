import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { seededCount } from "../../../../../tools/harness/seeded-count.ts";
import { CopyShares } from "../../src/shares/copy-shares.ts";
import { Topology } from "../../src/topology.ts";
import { SimStore } from "./sim-store.ts";
import { type SimulationOptions, simulate } from "./simulation.ts";

const firstSeed = Number(process.env.SEED ?? 1);
const seeds = Array.from({ length: seededCount(1, 4) }, (_, i) => firstSeed + i);
const divided = { divides: true, shardByHost: true };

// The faults of one seed may prevent nearly all divisions, so only the average shows that the runs test them.
const totals = { runs: 0, dividedQueries: 0 };
afterAll(() => {
  expect(totals.dividedQueries).toBeGreaterThanOrEqual(10 * totals.runs);
});

async function expectCorrect(options: SimulationOptions): Promise<void> {
  const { violations, dividedQueries } = await simulate({ ...divided, ...options });
  expect(violations).toEqual([]);
  totals.runs++;
  totals.dividedQueries += dividedQueries;
}

/** A broker loses samples without noticing while it is down, and nothing repairs them before the queries. */
const olderDisk: Partial<SimulationOptions> = {
  faultsMs: 9_000,
  hasOlderDisk: true,
  script: [3_000, 7_000].map((atMs) => ({
    atMs,
    run(simulation) {
      simulation.restart("b", 100);
      void simulation.stores.get("b")!.lose();
    },
  })),
};

/** The writes end before a broker joins, so that former owners have complete copies until they remove them. */
const formerOwners: Partial<SimulationOptions> = {
  faultsMs: 9_000,
  script: [
    {
      atMs: 2_000,
      run(simulation) {
        simulation.clients.write = false;
        simulation.join("d");
      },
    },
  ],
};

describe.each([2, 3])(
  "with %i copies, a divided query has every acknowledged sample once",
  (replicationFactor) => {
    it.each(seeds)("through deaths, substitutes, joins and deletes, by seed %i (P3, P5, P9, R23)", (seed) =>
      expectCorrect({ seed, replicationFactor, drawsDeletes: seed % 2 === 0 }),
    );

    it.each(seeds)("while the cluster switches to sharding by host, by seed %i (P3, P5, P9, R24)", (seed) =>
      expectCorrect({
        seed,
        replicationFactor,
        shardByHost: false,
        drawsDeletes: seed % 2 === 1,
        faultsMs: 20_000,
        prepare(simulation) {
          const switchKey = () => simulation.order({ kind: "setRing", members: [], shardByHost: true });
          // The first switch is aborted in half of the runs.
          for (const atMs of [1_400, 1_800]) simulation.loop.schedule(atMs, switchKey);
          if (seed % 2 === 0) simulation.loop.schedule(1_600, () => simulation.abort());
        },
      }),
    );

    it("while former owners remove their copies (R25)", () =>
      expectCorrect({ seed: firstSeed, replicationFactor, ...formerOwners }));

    it("after a broker has returned with an older disk (P5)", () =>
      expectCorrect({ seed: firstSeed, replicationFactor, ...olderDisk }));
  },
);

it.each([
  {
    bug: "copies are assumed to be equal",
    plant: () =>
      vi
        .spyOn(SimStore.prototype, "checksums")
        .mockImplementation(async ({ hostIds, boundsMs }) =>
          new BigUint64Array(hostIds.length * (boundsMs.length - 1)).fill(1n),
        ),
  },
  {
    bug: "a part outlives its epoch or its store",
    options: olderDisk,
    plant: () => vi.spyOn(CopyShares.prototype, "assertCurrent").mockReturnValue(),
  },
  {
    bug: "a member evaluates a copy that it is about to hand off",
    options: formerOwners,
    plant: () => vi.spyOn(Topology.prototype, "lastingOwners").mockReturnValue(["a", "b", "c", "d", "e"]),
  },
])("the simulation notices when $bug (R23)", async ({ plant, options }) => {
  const planted = plant();
  onTestFinished(() => planted.mockRestore());
  let violations: readonly string[] = [];
  for (let seed = 1; seed <= 10 && violations.length === 0; seed++) {
    ({ violations } = await simulate({ seed, ...divided, ...options }));
  }
  expect(violations[0]).toMatch(/lacks/);
});
