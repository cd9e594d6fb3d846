import { getHeapStatistics } from "node:v8";
import type { Fragment, WriteFate } from "@mon/store";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Deduplicator } from "../src/deduplicator.ts";
import type { Outcome } from "../src/outcome.ts";
import { Submission } from "../src/submission.ts";
import { check } from "./support/check.ts";
import { stored } from "./support/gated-store.ts";

const retry: WriteFate = { status: "retry", reason: "the disk is full", retryDelayMs: 250 };
const bytesMax = 65_536;

function fragment(hostId: string, timestampMs: number, id: number): Fragment {
  return { hostId, timestampMs, idHigh: id, idLow: 7, bytes: new Uint8Array(0) };
}

const arbitraryFragment = fc
  .tuple(fc.constantFrom("g", "h"), fc.nat(1), fc.nat(3))
  .map(([hostId, timestampMs, id]) => fragment(hostId, timestampMs, id));

const steps = fc.array(
  fc.oneof(
    { weight: 6, arbitrary: fc.record({ see: arbitraryFragment }) },
    { weight: 5, arbitrary: fc.record({ land: fc.nat(), fate: fc.constantFrom(stored, stored, retry) }) },
    { weight: 1, arbitrary: fc.record({ clear: fc.constant(true) }) },
  ),
  { maxLength: 120, size: "max" },
);

const keyOf = ({ hostId, timestampMs, idHigh }: Fragment): string => `${hostId}/${timestampMs}/${idHigh}`;

describe("a deduplicator", () => {
  it("finds what was added, also several fragments of one instant, and forgets only what was not stored", () => {
    check(
      fc.property(steps, (history) => {
        const deduplicator = new Deduplicator(bytesMax);
        const known = new Map<string, number>();
        const flying: { flight: number; of: Fragment }[] = [];
        for (const step of history) {
          if ("see" in step) {
            const found = deduplicator.find(step.see);
            expect(found).toBe(known.get(keyOf(step.see)) ?? -1);
            if (found >= 0) continue;
            const flight = deduplicator.add(step.see);
            known.set(keyOf(step.see), flight);
            flying.push({ flight, of: step.see });
          } else if ("land" in step) {
            if (flying.length === 0) continue;
            const [{ flight, of }] = flying.splice(step.land % flying.length, 1) as [(typeof flying)[number]];
            deduplicator.settle(flight, step.fate);
            // After a clear, the key may belong to a later write, and this one is forgotten.
            const isKnown = known.get(keyOf(of)) === flight;
            expect(deduplicator.fateOf(flight)).toBe(isKnown && step.fate === stored ? stored : undefined);
            if (step.fate !== stored && isKnown) known.delete(keyOf(of));
          } else {
            deduplicator.clear();
            known.clear();
          }
        }
      }),
    );
  });

  it("remembers at least half of its bound, and never more than all of it", () => {
    const bound = 50;
    const deduplicator = new Deduplicator(64 * bound);
    for (let i = 0; i < 500; i++) {
      deduplicator.settle(deduplicator.add(fragment("h", i, 1)), stored);
      const remembered = Array.from({ length: i + 1 }, (_, at) => deduplicator.find(fragment("h", at, 1)));
      const count = remembered.filter((flight) => flight >= 0).length;
      expect(count).toBeLessThanOrEqual(bound);
      expect(count).toBeGreaterThanOrEqual(Math.min(i + 1, bound / 2));
      // The remembered fragments are the newest ones.
      expect(remembered.slice(-count).every((flight) => flight >= 0)).toBe(true);
    }
  });

  it("moves nothing to make room: no fragment takes more memory than a page of host ids and fates", () => {
    const fragments = 100_000;
    const deduplicator = new Deduplicator(2 * 64 * fragments);
    const sizes: number[] = [];
    for (let i = 0; i < fragments; i++) {
      const one = fragment("h", i, i);
      const before = getHeapStatistics();
      deduplicator.add(one);
      const after = getHeapStatistics();
      const heap = after.used_heap_size - before.used_heap_size;
      sizes.push(heap + after.external_memory - before.external_memory);
    }
    // Moving all of them would take 800,000 bytes for a single column. Two larger generations begin, with untouched memory.
    expect(sizes.filter((bytes) => bytes >= 400_000).length).toBeLessThanOrEqual(2);
  });

  it.each([
    ["grows while reports arrive quickly", 1, true],
    ["stays small while they arrive slowly", 100, false],
  ])("%s", (_, intervalMs, remembersFirst) => {
    let nowMs = 0;
    const deduplicator = new Deduplicator(2 ** 25, () => nowMs);
    for (let i = 0; i < 50_000; i++, nowMs += intervalMs) deduplicator.add(fragment("h", i, 1));
    expect(deduplicator.find(fragment("h", 0, 1)) >= 0).toBe(remembersFirst);
    expect(deduplicator.find(fragment("h", 40_000, 1))).toBeGreaterThan(0);
  });

  it("remembers nothing when it is turned off", () => {
    const deduplicator = new Deduplicator(0);
    deduplicator.settle(deduplicator.add(fragment("h", 1, 1)), stored);
    expect(deduplicator.find(fragment("h", 1, 1))).toBe(-1);
  });

  it("gives every repeat the fate of its original, even of one forgotten meanwhile (R9)", async () => {
    const deduplicator = new Deduplicator(bytesMax);
    const flight = deduplicator.add(fragment("h", 1, 1));
    const outcomes = [1, 2].map(
      (samples) =>
        new Promise<Outcome>((resolve) => {
          const batch = {
            fragments: [fragment("h", 1, 1)],
            places: [],
            rejections: [],
            reportIndexes: [0],
            sampleCounts: [samples],
          };
          const submission = new Submission(batch, resolve);
          deduplicator.wait(flight, submission, 0);
        }),
    );
    deduplicator.clear();
    deduplicator.settle(flight, stored);
    expect((await Promise.all(outcomes)).map(({ samplesStored }) => samplesStored)).toEqual([1, 2]);
  });
});

it("keeps no result that lists many refused samples, and one object for equal results", () => {
  const deduplicator = new Deduplicator(bytesMax);
  const fates: WriteFate[] = [
    { status: "rejected", reason: "full", refusedSamples: [0] },
    { status: "stored", durability: "fsync", copies: 2, refusedSamples: [...Array(9).keys()] },
    { status: "stored", durability: "fsync", copies: 2 },
    { status: "stored", durability: "fsync", copies: 2 },
    { status: "stored", durability: "fsync", copies: 1 },
  ];
  const kept = fates.map((fate, id) => {
    const handle = deduplicator.add(fragment("h", 0, id));
    deduplicator.settle(handle, fate);
    return [deduplicator.find(fragment("h", 0, id)) === handle, fates.indexOf(deduplicator.fateOf(handle)!)];
  });
  expect(kept).toEqual([
    [false, -1],
    [false, -1],
    [true, 2],
    [true, 2],
    [true, 4],
  ]);
});
