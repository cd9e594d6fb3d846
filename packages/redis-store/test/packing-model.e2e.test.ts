import { expect, it } from "vitest";
import { explore, type Mistake, type Plan } from "./support/packing-model.ts";

const plan: Plan = { packers: 2, early: 1, late: 2, hasReader: true, isPacked: false, failsOver: false };
const plans: readonly (readonly [string, Plan])[] = [
  ["two packers, late writes and a reader", plan],
  ["the same over a block that is packed", { ...plan, isPacked: true }],
  ["one packer and a replica that takes over", { ...plan, packers: 1, failsOver: true }],
  ["two packers and a replica that takes over", { ...plan, hasReader: false, failsOver: true }],
];

it.each(plans)(
  "in every order of %s, crashes anywhere included, nothing is lost (R13, R15)",
  (_name, each) => {
    const { states, violation } = explore(each);
    expect(violation).toBeUndefined();
    expect(states).toBeGreaterThan(1_000);
  },
);

it.each<readonly [Mistake, Partial<Plan>]>([
  ["deletes before it writes", {}],
  ["deletes what it has not read", {}],
  ["does not look for its chunk", { failsOver: true, packers: 1 }],
  ["deletes the chunk that it has written", {}],
  ["reads chunks first", {}],
  ["takes a chunk that is gone for nothing", { isPacked: true }],
  ["reads on at another server", { failsOver: true, packers: 1 }],
])("finds out one that %s", (mistake, other) => {
  expect(explore({ ...plan, ...other, mistake }).violation).toBeDefined();
});
