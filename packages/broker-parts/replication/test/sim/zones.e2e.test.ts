import { expect, it } from "vitest";
import { seededCount } from "../../../../../tools/harness/seeded-count.ts";
import { lateZoneQuorum } from "./planted-bugs.ts";
import { type ScriptedEvent, type Simulation, type SimulationOptions, simulate } from "./simulation.ts";

const firstSeed = Number(process.env.SEED ?? 1);
const seeds = Array.from({ length: seededCount(2, 16) }, (_, i) => firstSeed + i);

/** Five brokers with three copies. The brokers a and b are in zone x. */
const five = { zones: "xxyyz", members: 5, replicationFactor: 3, doubt: 0, faultsMs: 9_000 } as const;

function at(atMs: number, run: (simulation: Simulation) => void): ScriptedEvent {
  return { atMs, run };
}

function killZone(atMs: number, forMs: number): ScriptedEvent {
  return at(atMs, (simulation) => {
    for (const nodeId of simulation.membersOf("x")) simulation.restart(nodeId, forMs);
  });
}

it.each(seeds)(
  "a read has all that was acknowledged, or is partial, while zones fail by seed %i (P5)",
  async (seed) => {
    const { violations, acked, completeReads } = await simulate({
      seed,
      zones: seed % 2 === 0 ? "xyzxy" : "xyzxx",
      replicationFactor: 3,
      members: 5,
      zoneQuorum: seed % 4 !== 3,
      drawsDeletes: seed % 5 === 0,
      ...(seed % 2 === 0 && { shardByHost: true, divides: true }),
    });
    expect(violations).toEqual([]);
    expect(acked).toBeGreaterThan(100);
    expect(completeReads).toBeGreaterThan(10);
  },
);

it("reads stay complete while a zone is dead (R23)", async () => {
  const script = [
    killZone(5_000, 3_000),
    at(7_000, (simulation) => simulation.checkComplete(["c", "d", "e"])),
  ];
  const options: SimulationOptions = { seed: 1, ...five, script };
  expect((await simulate({ ...options, zoneQuorum: true })).violations).toEqual([]);
  expect((await simulate(options)).violations).toContainEqual(expect.stringContaining("is partial"));
});

it("queries are still divided while a zone is dead", async () => {
  const options = { seed: 1, ...five, zoneQuorum: true, shardByHost: true, divides: true };
  const { violations, dividedQueries } = await simulate({
    ...options,
    prepare: ({ clients }) => {
      clients.read = false;
    },
    script: [
      killZone(5_000, 5_000),
      at(5_100, ({ clients }) => {
        clients.read = true;
      }),
    ],
  });
  expect(violations).toEqual([]);
  expect(dividedQueries).toBeGreaterThan(5);
});

it("a zone that is cut off acknowledges nothing, and the other zones have complete results (R21)", async () => {
  const outcomes: string[] = [];
  const write = (simulation: Simulation): void => {
    const [sent] = simulation.ledger.all();
    for (const nodeId of ["a", "c"])
      void simulation.brokers
        .get(nodeId)!
        .coordinator.write([sent!.fragment])
        .then(([fate]) =>
          outcomes.push(`${nodeId}: ${fate!.status === "retry" ? fate!.reason : fate!.status}`),
        );
  };
  const { violations } = await simulate({
    seed: 1,
    ...five,
    zoneQuorum: true,
    script: [
      at(5_000, (simulation) => simulation.isolate("x", 3_500)),
      at(5_100, write),
      at(7_000, (simulation) => simulation.checkComplete(["c", "d", "e"])),
    ],
  });
  expect(violations).toEqual([]);
  expect(outcomes.sort()).toEqual(["a: too few brokers answer to store it in two zones", "c: stored"]);
});

it.each([5_400, 5_700, 6_000, 9_000])(
  "reports that one zone acknowledged alone count only after repair, if it is cut off at %i ms (P5)",
  async (atMs) => {
    const script = [
      ...lateZoneQuorum.script,
      at(atMs, (simulation) => simulation.isolate("x", 2_000)),
      ...(atMs < 9_000 ? [] : [at(10_000, (simulation) => simulation.checkComplete(["c"]))]),
    ];
    const { violations } = await simulate({ seed: 2, ...lateZoneQuorum, faultsMs: 12_000, script });
    expect(violations).toEqual([]);
  },
);

it.each(["xxyyz", "xxxyyzz"])(
  "the brokers of a dead zone are removed from %s without a recorded loss (R23)",
  async (zones) => {
    const losses = async (zoneQuorum: boolean): Promise<number> => {
      let world: Simulation | undefined;
      const survivors = [..."abcdefg"].filter((_, i) => (zones[i] ?? "x") !== "x");
      const checks = [7_200, 7_800, 8_400, 10_000].map((atMs) =>
        at(atMs, (simulation) => simulation.checkComplete(survivors)),
      );
      const { violations } = await simulate({
        seed: 3,
        ...five,
        zones,
        members: zones.length,
        faultsMs: 11_000,
        zoneQuorum,
        hasFaultyStores: true,
        mayLoseData: !zoneQuorum,
        prepare: (simulation) => {
          world = simulation;
        },
        script: [
          at(7_000, (simulation) => {
            for (const nodeId of simulation.membersOf("x")) simulation.bury(nodeId);
          }),
          ...(zoneQuorum ? checks : []),
        ],
      });
      expect(violations).toEqual([]);
      expect(world!.raft.state.ring.members.map(({ id }) => id)).toEqual(survivors);
      return survivors.flatMap((nodeId) => world!.brokers.get(nodeId)!.losses!.ledger.ofData).length;
    };
    expect(await losses(true)).toBe(0);
    expect(await losses(false)).toBeGreaterThan(0);
  },
);
