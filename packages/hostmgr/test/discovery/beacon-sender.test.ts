import { expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { BeaconReader, BeaconSender, beaconKeyOf } from "../../src/hosts.ts";

it("sends three beacons a second apart, then one every 24 to 36 s, each with a new nonce", async () => {
  const clock = new VirtualClock();
  const key = beaconKeyOf("a secret of the group");
  const reader = new BeaconReader(key);
  const beganMs = clock.now();
  const times: number[] = [];
  let nonces = 0;
  let random = 0;
  const sender = new BeaconSender({
    clock,
    random: () => (random = (random + 0.37) % 1),
    nonce: () => Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, nonces++),
    key,
    beacon: () => ({ role: "broker", id: "b-1", clusterId: "c-1", port: 7480, version: "0.1.0" }),
    send: (bytes) => {
      expect(reader.read(bytes, clock.now()).is).toBe("beacon");
      times.push(clock.now() - beganMs);
    },
  });
  sender.start();
  sender.start();
  await clock.advance(600_000);
  expect(times.slice(0, 3)).toEqual([0, 1_000, 2_000]);
  const gaps = times.slice(3).map((time, i) => time - times[i + 2]!);
  expect(gaps.length).toBeGreaterThan(15);
  expect(Math.min(...gaps)).toBeGreaterThanOrEqual(24_000);
  expect(Math.max(...gaps)).toBeLessThanOrEqual(36_000);
  expect(new Set(gaps).size).toBeGreaterThan(5);
  sender.stop();
  expect(clock.timers).toBe(0);
});
