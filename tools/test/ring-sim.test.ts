import { describe, expect, it } from "vitest";
import { type DayOptions, simulateDay } from "../chaos/ring-sim/day.ts";
import { drawDay } from "../chaos/ring-sim/picture.ts";

const options: DayOptions = {
  brokers: 20,
  hosts: 2_000,
  hours: 6,
  changesPerHour: 4,
  zones: 0,
  replicationFactor: 2,
  stepMinutes: 30,
  seed: 3,
};
const day = simulateDay(options);

describe("a simulated day of the ring", () => {
  it("is that of its seed, but for times", () => {
    const untimed = (seed: number): unknown =>
      simulateDay({ ...options, seed }).changes.map((change) => ({ ...change, ringMs: 0, planMs: 0 }));
    expect(untimed(3)).toEqual(untimed(3));
    expect(untimed(3)).not.toEqual(untimed(4));
  });

  it("copies nothing beyond the least without zones, and no less with them", () => {
    expect(day.changes).toHaveLength(24);
    for (const { copied, least } of day.changes) expect(copied).toBeCloseTo(least, 9);
    for (const { copied, least } of simulateDay({ ...options, zones: 3 }).changes)
      expect(copied).toBeGreaterThanOrEqual(least - 1e-9);
  });

  it("moves hosts as it moves the key space", () => {
    for (const { copied, hostsMoved } of day.changes)
      expect(Math.abs(hostsMoved / options.hosts - copied)).toBeLessThan(0.05);
  });

  it("counts each host once at each look", () => {
    for (const { heaviest, p99, lightest } of day.looks) {
      expect(lightest).toBeLessThanOrEqual(1);
      expect(heaviest).toBeGreaterThanOrEqual(Math.max(1, p99));
    }
    expect(day.looks).toHaveLength(13);
  });

  it("is drawn with a line for each change", () => {
    const picture = drawDay(day, options.hours);
    expect(picture.match(/class="change"/g)).toHaveLength(24);
    expect(picture).not.toMatch(/NaN|undefined|Infinity/);
  });
});
