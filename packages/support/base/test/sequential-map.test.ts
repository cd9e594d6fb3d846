import fc from "fast-check";
import { expect, it } from "vitest";
import { SequentialMap } from "../src/sequential-map.ts";

it("a sequential map has the entries of a Map after the same changes", () => {
  const step = fc.tuple(fc.nat(60).map(String), fc.option(fc.nat(3), { nil: undefined, freq: 3 }));
  fc.assert(
    fc.property(fc.array(step, { maxLength: 200, size: "max" }), (steps) => {
      const [map, model] = [new SequentialMap<number>(), new Map<string, number>()];
      for (const [key, value] of steps) {
        expect(map.get(key)).toBe(model.get(key));
        if (value === undefined) expect(map.delete(key)).toBe(model.delete(key));
        else for (const each of [map, model]) each.set(key, value);
      }
      const values = [...map.values()];
      expect(new Map(Array.from(map.keys(), (key, i) => [key, values[i]]))).toEqual(model);
      expect(map.size).toBe(model.size);
    }),
  );
});
