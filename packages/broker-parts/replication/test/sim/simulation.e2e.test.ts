import { expect, it } from "vitest";
import { seededCount } from "../../../../../tools/harness/seeded-count.ts";
import { type Simulation, type SimulationOptions, simulate } from "./simulation.ts";

const isFull = process.env.MON_TEST === "full";

const firstSeed = Number(process.env.SEED ?? 1);
const seeds = range(firstSeed, firstSeed + seededCount(3, 8) - 1);
/** Full runs use `count` seeds, and default runs use half of them. */
const firstSeeds = (count: number) => range(1, isFull ? count : count / 2);

it.each(seeds)("keeps its promises under faults drawn by seed %i (P3)", async (seed) => {
  const result = await simulate({ seed });
  expect(result.violations).toEqual([]);
  // A run in which little happens proves little.
  expect(result.acked).toBeGreaterThan(100);
  expect(result.completeReads).toBeGreaterThan(20);
  expect(result.changes).toBeGreaterThan(2);
});

it.each(seeds.slice(0, seededCount(3, 6)))(
  "nothing deleted returns, and nothing else is lost, under faults drawn by seed %i (P9, R36)",
  async (seed) => {
    const result = await simulate({ seed, drawsDeletes: true });
    expect(result.violations).toEqual([]);
    expect(result.deleted).toBeGreaterThan(10);
    expect(result.rewritten).toBeGreaterThan(0);
    expect(result.changes).toBeGreaterThan(2);
  },
);

it.each(seeds)(
  "a scan returns all that was acknowledged, or is partial, under faults drawn by seed %i (P5)",
  async (seed) => {
    const result = await simulate({ seed, drawsDeletes: seed % 2 === 0 });
    expect(result.violations).toEqual([]);
    expect(result.completeReads).toBeGreaterThan(20);
  },
);

it("copies from a member that leaves after the change that added it was aborted (R24)", async () => {
  expect((await simulate({ seed: 35, drawsDeletes: true })).violations).toEqual([]);
});

it.each(["a", "c"])("keeps its promises while %s and b learn of every ring late (R24)", async (nodeId) => {
  for (const seed of firstSeeds(8)) {
    const { violations } = await simulate({
      seed,
      prepare: ({ lagMs }) => {
        for (const late of [nodeId, "b"]) lagMs.set(late, 1_000);
      },
    });
    expect({ seed, violations }).toEqual({ seed, violations: [] });
  }
});

it("the same seed gives the same run", async () => {
  const [first, second] = [await simulate({ seed: 7 }), await simulate({ seed: 7 })];
  expect(second).toEqual(first);
});

const copySteps = new Set(["partitions", "pull", "receipts", "give"]);

/** The broker to kill at a step: the caller (the target of a copy), the callee (its source), or the leader. */
type Role = "asker" | "asked" | "leader";

/** A broker joins, and at the n-th step of what follows a broker is killed for a while. */
function crashAt(
  step: number,
  role: Role,
  killed: () => void,
): Partial<SimulationOptions> & { prepare(simulation: Simulation): void } {
  return {
    faultsMs: 6_000,
    script: [{ atMs: 2_000, run: (simulation) => simulation.join("d") }],
    prepare: (simulation) => {
      let steps = 0;
      simulation.network.onCall = (from, to, name) => {
        if (simulation.loop.now < 2_000 || !copySteps.has(name) || ++steps !== step) return;
        killed();
        if (role !== "leader") simulation.restart(role === "asker" ? from : to, 700);
        else {
          simulation.raft.loss = 1;
          simulation.loop.schedule(700, () => {
            simulation.raft.loss = 0;
          });
        }
      };
    },
  };
}

it.each(["asker", "asked", "leader"] as const)(
  "a hand-over outlives a crash of the %s at any step",
  async (role) => {
    let kills = 0;
    for (let step = 1; step <= 100; step += 7) {
      const { violations, changes } = await simulate({
        seed: 100 + step,
        ...crashAt(step, role, () => kills++),
      });
      expect({ step, violations }).toEqual({ step, violations: [] });
      expect(changes).toBe(3);
    }
    expect(kills).toBe(15);
  },
);

it("of two changes at once one waits, and an aborted one leaves nothing behind", async () => {
  for (const seed of firstSeeds(6)) {
    const { violations, changes } = await simulate({
      seed,
      faultsMs: 8_000,
      script: [
        { atMs: 2_000, run: (simulation) => simulation.join("d") },
        { atMs: 2_001, run: (simulation) => simulation.join("e") },
        { atMs: 3_000, run: (simulation) => simulation.order({ kind: "leave", nodeId: "a" }) },
        { atMs: 5_000, run: (simulation) => simulation.order({ kind: "leave", nodeId: "b" }) },
        { atMs: 5_100, run: (simulation) => simulation.abort() },
      ],
    });
    expect({ seed, violations }).toEqual({ seed, violations: [] });
    expect(changes).toBeGreaterThan(4);
  }
});

it("a broker that never returns loses nothing, and its share is copied again", async () => {
  for (const seed of firstSeeds(6)) {
    const { violations, changes } = await simulate({
      seed,
      faultsMs: 8_000,
      script: [
        { atMs: 1_800, run: (simulation) => simulation.join("d") },
        { atMs: 4_000, run: (simulation) => simulation.bury("b") },
      ],
    });
    expect({ seed, violations }).toEqual({ seed, violations: [] });
    expect(changes).toBe(4);
  }
});

it("the two brokers that are left of three have two copies of everything", async () => {
  for (const seed of firstSeeds(4)) {
    const { violations, changes } = await simulate({
      seed,
      replicationFactor: 2,
      faultsMs: 6_000,
      script: [{ atMs: 3_000, run: (simulation) => simulation.bury("b") }],
    });
    // A run ends when each fragment is on the disks of all its owners, which are both.
    expect({ seed, violations, changes }).toEqual({ seed, violations: [], changes: 3 });
  }
});

it("R21: each of two brokers continues alone, and reads report that data of the other may be missing", async () => {
  for (const seed of firstSeeds(8)) {
    const apart = (simulation: Simulation): void => {
      simulation.cut("a", "b", 900);
      simulation.cut("b", "a", 900);
    };
    const { violations, acked, partialReads } = await simulate({
      seed,
      members: 2,
      replicationFactor: 2,
      faultsMs: 9_000,
      script: [
        { atMs: 1_500, run: (simulation) => simulation.restart("a", 1_200) },
        // The broker dies before the writes that only it holds are copied.
        { atMs: 2_700 + 40 * seed, run: (simulation) => simulation.restart("b", 1_500) },
        { atMs: 5_000, run: apart },
        { atMs: 6_500, run: (simulation) => simulation.restart("b", 800) },
      ],
    });
    expect({ seed, violations }).toEqual({ seed, violations: [] });
    expect(acked).toBeGreaterThan(150);
    expect(partialReads).toBeGreaterThan(5);
  }
});

it("two brokers make second copies when the last of them is upgraded", async () => {
  for (const seed of firstSeeds(4)) {
    const options = { seed, members: 2, replicationFactor: 2, faultsMs: 6_000, script: [] };
    const { violations, changes } = await simulate({ ...options, upgradeAtMs: 3_000 });
    expect({ seed, violations, changes }).toEqual({ seed, violations: [], changes: 2 });
  }
});

it("R26: what a disk has lost is copied again, and without repair it is not", async () => {
  const lossy = {
    seed: 3,
    faultsMs: 6_000,
    doubt: 0,
    script: [{ atMs: 4_000, run: (simulation: Simulation) => void simulation.stores.get("b")!.lose() }],
  };
  expect((await simulate(lossy)).violations).toEqual([]);
  const { violations } = await simulate({ ...lossy, doesRepair: false });
  expect(violations).toEqual([expect.stringContaining("did not settle")]);
});

it("the whole cluster may be started again at once", async () => {
  for (const seed of firstSeeds(4)) {
    const all = (simulation: Simulation): void => {
      for (const nodeId of simulation.brokers.keys()) simulation.restart(nodeId, 500);
    };
    const script = [2_000, 3_000, 4_500].map((atMs) => ({ atMs, run: all }));
    const joins = { atMs: 2_500, run: (simulation: Simulation) => simulation.join("d") };
    const { violations } = await simulate({ seed, faultsMs: 6_000, script: [...script, joins] });
    expect({ seed, violations }).toEqual({ seed, violations: [] });
  }
});

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, i) => from + i);
}
