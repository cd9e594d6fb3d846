import { expect, it } from "vitest";
import { Brokers } from "../support/brokers.ts";

const minute = 60_000;
const hostsWatched = process.env.MON_TEST === "full" ? 10_000 : 2_000;

it("thousands of hosts that three brokers watch, 1 % flapping, cost 18 writes a minute at most, and soon none", async () => {
  const ids = ["a", "b", "c"];
  const ownerOf = (key: string): string => ids[Number(key.split("-")[1]) % 3]!;
  await using world = new Brokers(ids, ownerOf, {}, []);
  const hosts = Array.from({ length: hostsWatched }, (_, i) => `host-${i}`);
  world.start();
  for (const host of hosts) world.report(host);
  const perMinute: number[] = [];
  for (let m = 0; m < 20; m++) {
    const before = world.writes;
    for (let beat = 0; beat < 2; beat++) {
      // Every hundredth host is silent for two minutes out of four, which marks it as down.
      for (const [i, host] of hosts.entries())
        if (i % 100 !== 0 || (m + i / 100) % 4 < 2)
          world.broker(ownerOf(host)).monitor.heartbeat(host, world.clock.now());
      await world.clock.advance(minute / 2);
    }
    perMinute.push(world.writes - before);
  }
  // The first minute may also use the burst allowance.
  expect(perMinute[0]).toBeLessThanOrEqual(3 * (6 + 6));
  expect(Math.max(...perMinute.slice(1))).toBeLessThanOrEqual(3 * 6);
  expect(perMinute.slice(-5)).toEqual([0, 0, 0, 0, 0]);
  const flapping = world.brokers.reduce((sum, { monitor }) => sum + monitor.stats().writer.flapping, 0);
  expect(flapping).toBe(hostsWatched / 100);
  expect(new Set(world.brokers.map(({ fsm }) => `${fsm.size} ${fsm.hash()}`)).size).toBe(1);
});
