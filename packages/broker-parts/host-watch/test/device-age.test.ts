import { expect, it } from "vitest";
import { Sender, SenderWorld } from "./support/sender-world.ts";

const minute = 60_000;

type Act = (world: SenderWorld, gateway: Sender) => Promise<void>;

/** Runs `act` on new devices, and stops most of them after `lifeMs`. @returns the devices that have stopped, and those that are down */
async function stopAfter(lifeMs: number, act: Act): Promise<[stopped: string[], down: string[]]> {
  const gateway = Object.assign(new Sender("device", 12), { metric: "battery_ratio" });
  await using world = new SenderWorld({ brokers: 3, keepsAlive: true, batchMs: 0 }, [gateway]);
  const endMs = world.clock.now() + lifeMs;
  await act(world, gateway);
  await world.pass(endMs - world.clock.now());
  for (const key of gateway.hosts.slice(3)) gateway.dead.add(key);
  await world.pass(2 * minute);
  return [[...gateway.dead].sort(), world.down];
}

const failures: [string, Act][] = [
  [
    "their sender waits for a broker that has failed",
    async (world, gateway) => {
      await world.pass(3 * minute);
      world.arePeersReachable = false;
      gateway.state = "cut off";
      await world.pass(20_000);
      world.arePeersReachable = true;
      await world.pass(20_000);
      gateway.state = "running";
    },
  ],
  [
    "their owner is killed before it has written their records",
    async (world) => {
      world.canCommit = false;
      await world.pass(2 * minute);
      await world.kill(1);
      world.canCommit = true;
    },
  ],
  [
    "their restarted owner hears them before it has read their records",
    async (world) => {
      await world.pass(3 * minute);
      await world.kill(0);
      await world.pass(minute);
      await world.revive(20_000);
    },
  ],
];

it.each(failures)("devices are machines after ten minutes although %s", async (_, act) => {
  const [stopped, down] = await stopAfter(10.5 * minute, act);
  expect(down).toEqual(stopped);
});

it.each(failures)("devices are no machines before ten minutes although %s", async (_, act) => {
  expect((await stopAfter(9.5 * minute, act))[1]).toEqual([]);
});

it("a job that runs again and again does not become a machine through a failover", async () => {
  const [, down] = await stopAfter(13 * minute, async (world, gateway) => {
    await world.pass(4 * minute);
    gateway.state = "stopped";
    await world.pass(4 * minute);
    gateway.state = "running";
    await world.pass(minute);
    await world.kill(1);
  });
  expect(down).toEqual([]);
});
