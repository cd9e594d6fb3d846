import { expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { HostMonitor, HostsFsm } from "../../src/hosts.ts";

it("marks the hosts of a mass failure as down in steps, within a second", async () => {
  const clock = new VirtualClock(0);
  const steps: { atMs: number; hosts: number }[] = [];
  await using monitor = new HostMonitor(
    {
      clock,
      probes: {} as never,
      self: "a",
      ownerOf: () => "a",
      checksOf: () => [],
      agreed: new HostsFsm(),
      propose: () => new Promise(() => {}),
      peers: () => ({ all: 1, reachable: 1 }),
      changed(transitions) {
        const hosts = transitions.filter(({ to }) => to === "down").length;
        if (hosts > 0) steps.push({ atMs: clock.now(), hosts });
      },
    },
    { registry: { heartbeatMs: 1_000 } },
  );
  monitor.start();
  for (let i = 0; i < 21_000; i++) {
    monitor.see({ source: "api", hostId: `web-${i}`, atMs: 0 });
    monitor.heartbeat(`web-${i}`, 0);
  }
  await clock.advance(8_000);
  expect(steps.map(({ hosts }) => hosts)).toEqual([10_000, 10_000, 1_000]);
  expect(steps[2]!.atMs - steps[0]!.atMs).toBeLessThan(1_000);
});
