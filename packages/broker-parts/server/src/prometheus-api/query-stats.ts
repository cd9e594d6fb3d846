import type { RunningQuery } from "@mon/query-node";

/** The bytes of a sample in memory, by which the peak of a query's memory is converted to samples. */
const sampleBytes = 16;

/** Returns the field `stats` of Prometheus's API for a query that has just been evaluated. */
export function statsOf({ durationMs, waitedMs, meter }: RunningQuery): unknown {
  const { samplesRead = 0, peakBytes = 0 } = meter ?? {};
  const evalTotalTime = (durationMs - waitedMs) / 1_000;
  return {
    // Samples are read while the query is evaluated, so there are no separate phases.
    timings: {
      evalTotalTime,
      resultSortTime: 0,
      queryPreparationTime: 0,
      innerEvalTime: evalTotalTime,
      execQueueTime: waitedMs / 1_000,
      execTotalTime: durationMs / 1_000,
    },
    samples: {
      totalQueryableSamples: samplesRead,
      samplesRead,
      peakSamples: Math.min(samplesRead, peakBytes / sampleBytes),
    },
  };
}

/** Adds `stats` to the pieces of a JSON object that has other fields. */
export async function* withStats(
  pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  stats: unknown,
): AsyncGenerator<Uint8Array> {
  let last: Uint8Array | undefined;
  for await (const piece of pieces) {
    if (piece.length === 0) continue;
    if (last !== undefined) yield last;
    last = piece;
  }
  if (last !== undefined)
    yield Buffer.concat([last.subarray(0, -1), Buffer.from(`,"stats":${JSON.stringify(stats)}}`)]);
}
