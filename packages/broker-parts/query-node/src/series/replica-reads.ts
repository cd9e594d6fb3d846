import type { QueryView } from "@mon/query";

/** The view of one query that may read replicas. */
export interface ReplicaReads {
  readonly view: QueryView;
  /** Returns an upper bound on the lag of the samples that were read so far; 0 if all came from primaries. */
  readonly lagMs: () => number;
}

/** Lets the reads of samples use replicas that lag by no more than `lagMsMax`. With 0, the view stays as it is. */
export function withReplicas(view: QueryView, lagMsMax: number): ReplicaReads {
  if (lagMsMax === 0) return { view, lagMs: () => 0 };
  let lagMs = 0;
  async function* noting<Result extends { readonly ageMs?: number | undefined }>(
    results: AsyncIterable<Result>,
  ): AsyncGenerator<Result> {
    for await (const result of results) {
      lagMs = Math.max(lagMs, result.ageMs ?? 0);
      yield result;
    }
  }
  // Other brokers would read primaries for their shares of a divided query.
  const { shares: _, select, ...rest } = view;
  return {
    view: {
      ...rest,
      get missing() {
        return view.missing;
      },
      read: (request) => noting(view.read({ ...request, ageMsMax: lagMsMax })),
      ...(select && { select: (selector) => noting(select.call(view, { ...selector, ageMsMax: lagMsMax })) }),
    },
    lagMs: () => lagMs,
  };
}

/** Returns the warning of a response whose samples lag, or none. */
export function lagWarnings(lagMs: number): string[] {
  return lagMs === 0
    ? []
    : [`the result was read from replicas, and may lag by up to ${Math.ceil(lagMs / 1_000)} s`];
}
