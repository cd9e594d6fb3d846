import type { SelectEstimate, SelectRequest, SeriesSource } from "../source.ts";
import { format } from "../syntax/format.ts";
import { parse } from "../syntax/parse.ts";
import { lookBackMs as defaultLookBackMs } from "../window/window.ts";
import { gridOf, type QueryRange, timesOf } from "./grid.ts";
import { defaultSubqueryStepMs, type QueryOptions } from "./query.ts";
import { readsOf } from "./selector-reads.ts";

/** What a selector of a query would read. */
export interface ExplainedRead extends Partial<SelectEstimate> {
  /** The selector, formatted as PromQL. */
  readonly selector: string;
  /** Exclusive start of the time range, in milliseconds since the Unix epoch. */
  readonly afterMs: number;
  /** Inclusive end of the time range. */
  readonly untilMs: number;
}

/**
 * Returns what each selector of a query would read, without reading samples. Series and sample counts are included if the
 * source implements `estimate`.
 *
 * @throws {PromqlError} PROMQL_INVALID; errors of the source pass through
 */
export async function explain(
  source: SeriesSource,
  query: string,
  range: QueryRange,
  { lookBackMs = defaultLookBackMs, subqueryStepMs = defaultSubqueryStepMs, signal }: QueryOptions = {},
): Promise<ExplainedRead[]> {
  const reads: ExplainedRead[] = [];
  const grid = gridOf(range);
  for (const { selector, request } of readsOf(parse(query, timesOf(range)), grid, {
    query: grid,
    lookBackMs,
    subqueryStepMs,
  })) {
    const estimate = await source.estimate?.({ ...request, ...(signal !== undefined && { signal }) });
    reads.push({
      selector: format(selector),
      afterMs: request.afterMs,
      untilMs: request.untilMs,
      ...estimate,
    });
  }
  return reads;
}

/**
 * Returns the selectors of a query as they are written in it, each with what it reads.
 *
 * @param options - with `isEach`, a repeated selector has an entry for each use, and the keys are their positions
 * @throws {PromqlError} PROMQL_INVALID
 */
export function selectionsOf(
  query: string,
  range: QueryRange,
  {
    lookBackMs = defaultLookBackMs,
    isEach = false,
  }: { readonly lookBackMs?: number; readonly isEach?: boolean } = {},
): Map<string, SelectRequest> {
  const grid = gridOf(range);
  const context = { query: grid, lookBackMs, subqueryStepMs: defaultSubqueryStepMs };
  const selections = new Map<string, SelectRequest>();
  for (const { selector, request } of readsOf(parse(query, timesOf(range)), grid, context)) {
    const { start, end } = selector.kind === "matrixSelector" ? selector.selector : selector;
    const text = isEach ? String(start) : query.slice(start, end);
    if (!selections.has(text)) selections.set(text, request);
  }
  return selections;
}
