import { type DividedSource, joinPartResults } from "../../src/evaluate/division.ts";
import { queryPart } from "../../src/evaluate/query.ts";
import { PromqlError, type SeriesSource } from "../../src/index.ts";

/** Divides the series of a source by their instance. `outcomes` has the number of series from each division, or its error. */
export function divided(
  source: SeriesSource,
  count: number,
  outcomes: (number | string)[] = [],
): DividedSource {
  const shareOf = (instance: string) => Buffer.from(instance).reduce((sum, byte) => sum + byte, 0) % count;
  const shares = Array.from(
    { length: count },
    (_, index): SeriesSource => ({
      async *select(request) {
        for await (const batch of source.select(request))
          yield batch.filter(({ labels }) => shareOf(labels.get("instance")) === index);
      },
    }),
  );
  return {
    select: (request) => source.select(request),
    partsAhead: 2,
    async divide(part) {
      try {
        const result = joinPartResults(
          await Promise.all(shares.map((share) => queryPart(share, structuredClone(part)))),
        );
        outcomes.push(result.series.length);
        return result;
      } catch (error) {
        if (!(error instanceof PromqlError)) throw error;
        outcomes.push(error.message);
        return undefined;
      }
    },
  };
}
