import { expect, it } from "vitest";
import { simulateMembership } from "../chaos/membership-sim/simulation.ts";
import { seededCount } from "../harness/seeded-count.ts";

const { SEED, MON_TEST } = process.env;
const seedCount = seededCount(20, 80);
const seeds =
  SEED === undefined ? Array.from({ length: seedCount }, (_, index) => index + 1) : [Number(SEED)];
const actions = new Set<string>();

it.each(seeds)(
  "a cluster ends with a leader and all its copies after the changes of seed %i",
  async (seed) => {
    for (const action of await simulateMembership(seed)) actions.add(action);
  },
);

it.runIf(SEED === undefined && MON_TEST === "full")(
  "the seeds replace and remove brokers of every role, alive and dead",
  () => {
    const wanted = ["replace", "remove", "replace dead", "remove dead"].flatMap((action) =>
      ["leader", "follower", "learner"].map((role) => `${action} ${role}`),
    );
    expect(wanted.filter((action) => !actions.has(action))).toEqual([]);
  },
);
