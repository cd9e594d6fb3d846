import { expect, it, vi } from "vitest";
import { seededCount } from "../../../../../tools/harness/seeded-count.ts";
import { LossAudit } from "../../src/loss-audit.ts";
import { events, type PairOptions, PairRun } from "./event-pairs.ts";

const firstSeed = Number(process.env.SEED ?? 1);
const variants = [2, 1, 3].flatMap((copies) =>
  [10, 560, 2_000].flatMap((gapMs) => [true, false].map((isQuiet) => ({ copies, gapMs, isQuiet }))),
);
const pairs = events.flatMap((first) => events.map((second) => [first, second] as const));

it.each(pairs.map((pair, index) => [...pair, index] as const))(
  "after %s and %s, every read and backup is complete or says what it lacks (P5)",
  async (first, second, index) => {
    // 7 and the number of variants are coprime, so a long run takes every variant for each pair.
    const chosen = Array.from(
      { length: seededCount(1, 2) },
      (_, offset) => variants[(firstSeed + 7 * (index + offset)) % variants.length]!,
    );
    for (const [offset, variant] of chosen.entries()) {
      const options = { ...variant, seed: firstSeed + index + offset, pair: [first, second] as const };
      const { violations, lost, recorded } = await new PairRun(options).run();
      expect(violations, `SEED=${firstSeed} ${JSON.stringify(options)}`).toEqual([]);
      if (lost > 0) expect(recorded).not.toEqual([]);
    }
  },
);

const lastCopy: PairOptions = {
  seed: 1,
  pair: ["dead broker", "missing segment"],
  gapMs: 10,
  copies: 2,
  isQuiet: true,
};

it.each(["missing segment", "damaged segment"] as const)(
  "records the loss of a dead broker and a %s, until a newer backup is restored",
  async (second) => {
    const options = { ...lastCopy, pair: ["dead broker", second] as const };
    const { violations, lost, recorded } = await new PairRun(options).run();
    expect([violations, lost > 0]).toEqual([[], true]);
    expect(recorded).toContainEqual(expect.stringMatching(/^c: .* copies on b are lost too$/));
    expect(await new PairRun({ ...options, restoresAfterwards: true }).run()).toEqual({
      violations: [],
      lost: 0,
      recorded: [],
    });
  },
);

it.each(["missing segment", "dead broker"] as const)(
  "finds the hidden loss of a dead broker and a %s if ring changes are not audited",
  async (second) => {
    using _bug = vi.spyOn(LossAudit.prototype, "checkChange").mockResolvedValue({ silent: [], damaged: [] });
    const { violations } = await new PairRun({ ...lastCopy, pair: ["dead broker", second] }).run();
    expect(violations.join()).toMatch(/a complete read .* lacks.*a backup lacks/);
  },
);
