import { describe, expect, it } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { contentsOf, Process, randomOf, SimulatedMigration } from "./support/simulated-migration.ts";

const seedFirst = Number(process.env.SEED ?? 1);
const seeds = Array.from(
  { length: process.env.SEED === undefined ? seededCount(20, 100) : 1 },
  (_, i) => seedFirst + i,
);

/** Everything that was acknowledged is there, once, and nothing else. */
async function assertWhole(simulation: SimulatedMigration): Promise<void> {
  const contents = await contentsOf(simulation.active);
  const lost = [...simulation.acknowledged.keys()].filter((key) => !contents.has(key));
  const strange = [...contents.keys()].filter((key) => !simulation.written.has(key));
  const doubled = [...contents].filter(([, times]) => times > 1);
  expect({ lost, strange, doubled }).toEqual({ lost: [], strange: [], doubled: [] });
}

describe("a migration, while reports arrive", () => {
  it("loses and doubles nothing when it is killed at any step, and again, and then goes on", async () => {
    let kills = 0;
    for (const seed of seeds) {
      const random = randomOf(seed);
      const simulation = new SimulatedMigration(random);
      await simulation.open();
      for (let i = 0; i < 20; i++) await simulation.write(simulation.first);
      const targetFailures = random() < 0.5 ? 0 : 0.1;
      for (let life = 0; ; life++) {
        const steps = life < 4 ? Math.floor(random() * 400) : Number.POSITIVE_INFINITY;
        const end = await simulation.live(new Process(steps, random), { targetFailures });
        await assertWhole(simulation).catch((cause: unknown) => {
          throw new Error(`SEED=${seed}, life ${life}, which ended ${end}`, { cause });
        });
        if (end === "died") kills++;
        else {
          expect(end, `SEED=${seed}`).toBe("switched");
          break;
        }
      }
      const described = new Map(
        (await simulation.second.hosts({ limit: 10 })).map(({ hostId, metadata }) => [
          hostId,
          metadata.value,
        ]),
      );
      for (const [hostId, value] of simulation.metadata)
        expect(Number(described.get(hostId)), `SEED=${seed}`).toBeGreaterThanOrEqual(Number(value));
    }
    if (seeds.length > 1) expect(kills).toBeGreaterThan(seeds.length);
  });

  it("leaves the first store whole when it is cancelled at any time", async () => {
    const ends = { switched: 0, cancelled: 0 };
    for (const seed of seeds) {
      const random = randomOf(seed);
      const simulation = new SimulatedMigration(random);
      await simulation.open();
      for (let i = 0; i < 20; i++) await simulation.write(simulation.first);
      const end = await simulation.live(
        new Process(Number.POSITIVE_INFINITY, random),
        { targetFailures: 0 },
        Math.floor(random() * 1_000),
      );
      await assertWhole(simulation);
      expect(end === "cancelled" ? simulation.record : simulation.record?.phase, `SEED=${seed}`).toBe(
        end === "cancelled" ? undefined : "switched",
      );
      ends[end as keyof typeof ends]++;
    }
    if (seeds.length > 1) expect(Math.min(ends.switched, ends.cancelled)).toBeGreaterThan(0);
  });
});
