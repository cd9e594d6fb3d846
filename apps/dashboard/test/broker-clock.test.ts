import { expect, it } from "vitest";
import { BrokerClock } from "../src/api/broker-clock.ts";

it("follows the broker's time once a response has given it", () => {
  let localMs = 1_000;
  const clock = new BrokerClock(() => localMs);
  expect(clock.now()).toBe(1_000);
  clock.set(61_000);
  localMs += 500;
  expect(clock.now()).toBe(61_500);
});
