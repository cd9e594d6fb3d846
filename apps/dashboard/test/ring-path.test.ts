import { createRing } from "@mon/hashring";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { pathsOf, pointAt } from "../src/cluster/ring-path.ts";

const circle = { x: 0, y: 0, radius: 100 };
const seed = process.env.SEED === undefined ? {} : { seed: Number(process.env.SEED) };

/** How far round the circle a path goes, from 0 to 1, by the ends of its pieces. */
function lengthOf(path: string): number {
  let length = 0;
  let before = 0;
  for (const [, command, x, y] of path.matchAll(/([MA])(?:100 100 0 0 1 )?(-?[\d.]+) (-?[\d.]+)/g)) {
    const turn = Math.atan2(Number(x), -Number(y)) / (2 * Math.PI);
    if (command === "A") length += (turn - before + 2) % 1;
    before = turn;
  }
  return length;
}

describe("the picture of a ring", () => {
  it("begins at the top and goes clockwise", () => {
    const round = (position: number): number[] =>
      pointAt(position, circle).map((place) => Math.round(place) + 0);
    expect([0, 2 ** 30, 2 ** 31, 3 * 2 ** 30].map(round)).toEqual([
      [0, -100],
      [100, 0],
      [0, 100],
      [-100, 0],
    ]);
  });

  it("gives each member as much of the circle as it has of the keys", () => {
    const ids = fc.uniqueArray(fc.stringMatching(/^[a-z][a-z0-9]{0,6}$/), { minLength: 1, maxLength: 6 });
    fc.assert(
      fc.property(ids, (members) => {
        const ring = createRing({ members: members.map((id) => ({ id })), parameters: { vnodes: 5 } });
        const paths = pathsOf(ring.arcs(1), circle);
        for (const [id, share] of ring.shares()) {
          expect(lengthOf(paths.get(id) ?? ""), id).toBeCloseTo(share, 2);
        }
      }),
      seed,
    );
  });

  it("is a whole circle for a member that has everything, and empty for one that has nothing", () => {
    const alone = createRing({ members: [{ id: "a" }] });
    expect(lengthOf(pathsOf(alone.arcs(1), circle).get("a")!)).toBeCloseTo(1, 5);
    expect(pathsOf(createRing().arcs(1), circle).size).toBe(0);
  });
});
