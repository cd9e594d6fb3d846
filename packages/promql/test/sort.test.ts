import { expect, it } from "vitest";
import { Budget } from "../src/budget.ts";
import { sorted } from "../src/evaluate/sort.ts";

it.each([0, 1, 513, 50_000])(
  "sorts %i items as Array.sort does, equal ones too, in slices of bounded work",
  async (length) => {
    const items = Array.from({ length }, (_, index) => ({ index, key: (index * 7_919) % 1_009 }));
    const byKey = (a: { key: number }, b: { key: number }) => a.key - b.key;
    let [comparisons, most] = [0, 0];
    const breathe = async () => {
      most = Math.max(most, comparisons);
      comparisons = 0;
    };
    const counting: typeof byKey = (a, b) => {
      comparisons++;
      return byKey(a, b);
    };
    const found = await sorted(items, counting, new Budget({ breathe }));
    expect(found.map(({ index }) => index).join()).toBe(
      items
        .toSorted(byKey)
        .map(({ index }) => index)
        .join(),
    );
    expect(Math.max(most, comparisons)).toBeLessThan(10_000);
  },
);
