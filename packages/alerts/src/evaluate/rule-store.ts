import { Labels, type QueryOptions, queryInstant, type SeriesSource, type VectorSample } from "@mon/promql";

/** A sample that a rule stores. */
export interface RuleSample {
  readonly labels: Labels;
  /** Undefined where the series ends: store Prometheus's stale marker. */
  readonly value: number | undefined;
}

/** What a rule's query gives. */
export interface RuleAnswer {
  readonly samples: readonly VectorSample[];
  /** What could not be read, for people; empty for a complete answer. */
  readonly missing: readonly string[];
  /** Whether the query has read a sample. Without one an empty answer says nothing of what the rule watches. */
  readonly hasData: boolean;
}

/** Where rules read and write. */
export interface RuleStore extends Pick<SeriesSource, "select"> {
  /** Evaluates a query at an instant; {@link queryVector} does the work. */
  query(query: string, atMs: number): Promise<RuleAnswer>;
  /** Resolves when the samples can be read. @throws where they cannot be stored */
  write(samples: readonly RuleSample[], timestampMs: number): Promise<void>;
}

/** Evaluates a rule's query, which gives series or one number. @throws as `queryInstant` of `@mon/promql` */
export async function queryVector(
  source: SeriesSource,
  query: string,
  atMs: number,
  options?: QueryOptions,
): Promise<Omit<RuleAnswer, "missing">> {
  let hasData = false;
  const watched: SeriesSource = {
    async *select(request) {
      for await (const batch of source.select(request)) {
        hasData ||= batch.some(({ values }) => values.length > 0);
        yield batch;
      }
    },
  };
  const result = await queryInstant(watched, query, atMs, options);
  if (result.type === "vector") return { samples: result.samples, hasData };
  if (result.type === "scalar") return { samples: [{ labels: Labels.empty, value: result.value }], hasData };
  throw new Error("rule result is not a vector or scalar");
}
