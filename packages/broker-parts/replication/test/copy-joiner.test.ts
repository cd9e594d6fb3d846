import type { SeriesRun } from "@mon/store";
import { RunJoiner } from "@mon/store/internal";
import { expect, it } from "vitest";
import { createRandom } from "../../../../tools/bench/random.ts";
import { CopyJoiner } from "../src/read/copy-joiner.ts";

const seed = Number(process.env.SEED ?? 1);
const breathe = async (): Promise<void> => {};

function described(runs: readonly SeriesRun[]): string[] {
  return runs
    .map(({ series, timestampsMs, values }) => {
      return `${series.name} ${series.kind} ${timestampsMs} ${new BigUint64Array(values.slice().buffer)}`;
    })
    .sort();
}

it("R4: copies that interleave, overlap or disagree are folded as any runs are", async () => {
  const random = createRandom(seed);
  const joiner = new CopyJoiner(breathe);
  for (let round = 0; round < 300; round++) {
    const oddness = round % 3 === 0 ? 0.05 : 0;
    const names = Array.from({ length: round % 5 === 0 ? 60 : 3 }, (_, i) => `metric_${i}`);
    const members = Array.from({ length: 1 + (round % 4) }, () => {
      const owned = Array.from({ length: 6 }, () => random() < 0.6);
      const all = Float64Array.from({ length: 30 }, (_, i) => i);
      const timestampsMs = all.filter((ms) => owned[Math.floor(ms / 5)]! && random() >= oddness);
      return names.flatMap((name, index): SeriesRun[] => {
        const series = { name, labels: [], kind: random() < oddness ? 0 : 1 } as const;
        const values = timestampsMs.map((ms) =>
          random() < oddness ? [-0, Number.NaN][ms % 2]! : ms * index,
        );
        if (values.length < 2 || random() < oddness) return [];
        if (random() > 4 * oddness) return [{ series, timestampsMs, values }];
        return [
          { series, timestampsMs: timestampsMs.subarray(0, 1), values: values.subarray(0, 1) },
          { series, timestampsMs: timestampsMs.subarray(1), values: values.subarray(1) },
        ];
      });
    });
    const expected = await new RunJoiner(breathe).joinAny(members.flat());
    expect(described(await joiner.join(members)), `SEED=${seed}, round ${round}`).toEqual(
      described(expected),
    );
  }
});
