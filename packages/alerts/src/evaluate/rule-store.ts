import { Labels, type QueryOptions, queryInstant, type SeriesSource, type VectorSample } from "@mon/promql";
import type { Histogram } from "@mon/promql/histograms";

/** A sample that a rule stores. */
export interface RuleSample {
  readonly labels: Labels;
  /** Undefined means that the series ends, and the store must write Prometheus's stale marker. */
  readonly value: number | undefined;
  /** Replaces `value`, which is NaN then. */
  readonly histogram?: Histogram | undefined;
}

/** The result of a rule's query. */
export interface RuleAnswer {
  readonly samples: readonly VectorSample[];
  /** Human-readable descriptions of the data that could not be read. Empty for a complete result. */
  readonly missing: readonly string[];
  /** Whether the query read any sample. If not, an empty result means "no data" rather than "the condition is false". */
  readonly hasData: boolean;
  /** The samples that the query read, and its CPU time. Absent if the store does not measure them. */
  readonly cost?: { readonly samples: number; readonly cpuMs: number } | undefined;
}

/** The storage that rules query and write to. */
export interface RuleStore extends Pick<SeriesSource, "select"> {
  /**
   * Evaluates an instant query. Implementations can use `queryVector`.
   *
   * @param parsed - the option of that name, which saves parsing the query; it may be ignored
   */
  query(query: string, atMs: number, parsed?: QueryOptions["parsed"]): Promise<RuleAnswer>;
  /** Stores samples, and resolves once queries can read them. It rejects if they cannot be stored. */
  write(samples: readonly RuleSample[], timestampMs: number): Promise<void>;
  /** Returns the labels under which {@link write} stores a series. Default: the same ones. */
  storedLabels?(labels: Labels): Labels;
}

/** Evaluates a rule's query. A scalar result becomes one sample without labels. @throws as `queryInstant` of `@mon/promql` */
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
        hasData ||= batch.some(({ values, histograms }) => values.length > 0 || histograms !== undefined);
        yield batch;
      }
    },
  };
  const result = await queryInstant(watched, query, atMs, options);
  if (result.type === "vector") return { samples: result.samples, hasData };
  if (result.type === "scalar") return { samples: [{ labels: Labels.empty, value: result.value }], hasData };
  throw new Error("rule result is not a vector or scalar");
}

/** Whether a store has failed because it cannot be reached, rather than because of the query or the samples. */
export function isStoreUnavailable(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "STORE_UNAVAILABLE";
}
