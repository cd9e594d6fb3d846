import { ApiError, parseSelectors, SeriesSelection } from "@mon/query-node";
import type { Deletion, Matcher, TimeRange } from "@mon/store";
import { allTime, compileShortMatchers } from "@mon/store/internal";
import type { DeleteDeps } from "./delete-deps.ts";
import { withDescriptions } from "./described-metrics.ts";

/** What a caller wants to delete, in the form that the audit log records. */
export interface DeleteRequest extends Partial<TimeRange> {
  readonly selectors: readonly string[];
  readonly hosts: readonly string[];
}

/** A validated delete request. */
export interface DeleteOrder {
  readonly selection: SeriesSelection;
  readonly deletion: Deletion;
}

/** The number of selectors is limited because reads test each one against each series until the segments are rewritten. */
const selectorsMax = 100;

/**
 * Validates a request.
 *
 * @throws {ApiError} for an invalid request
 * @throws {StoreError} STORE_MATCHER_INVALID
 */
export function orderOf({
  selectors,
  hosts,
  startMs = allTime.startMs,
  endMs = allTime.endMs,
}: DeleteRequest): DeleteOrder {
  const count = selectors.length + hosts.length;
  if (count === 0) throw new ApiError("bad_data", "no match[] parameter provided");
  if (count > selectorsMax)
    throw new ApiError("bad_data", `expected at most ${selectorsMax} selectors, got ${count}`);
  if (hosts.includes("")) throw new ApiError("bad_data", "expected the id of a host, got an empty string");
  if (endMs < startMs)
    throw new ApiError("bad_data", `invalid parameter "end": end timestamp must not be before start time`);
  const parsed = parseSelectors(selectors);
  for (const [i, matchers] of parsed.entries()) assertNotEmpty(matchers, selectors[i]!);
  const selection = new SeriesSelection([...parsed, ...hosts.flatMap(selectorsOfHost)]);
  const range = { startMs: Math.max(startMs, allTime.startMs), endMs: Math.min(endMs, allTime.endMs) };
  for (const { matchers } of selection.branches) compileShortMatchers(matchers);
  // The parser's matchers have further fields, which must not be stored.
  const stored = selection.branches.map(({ matchers }) =>
    matchers.map(({ label, type, value }) => ({ label, type, value })),
  );
  return {
    selection,
    deletion: { selectors: stored, range, ...(hosts.length > 0 && { removedHostIds: hosts }) },
  };
}

/** A selector such as `{job=""}` usually comes from an unset variable, and would match nearly everything. */
function assertNotEmpty(matchers: readonly Matcher[], text: string): void {
  const compiled = compileShortMatchers(matchers);
  if (!compiled.matchesHost("") || !compiled.matchesSeries({ name: "", labels: [] })) return;
  throw new ApiError(
    "bad_data",
    `the selector ${text} needs a matcher that does not match the empty string: to delete all series, write {__name__=~".+"}`,
  );
}

/** Selects what a host has reported, what rules and scrapers have stored for it under other ids, and its state history. */
function selectorsOfHost(hostId: string): Matcher[][] {
  const is = (label: string): Matcher => ({ label, type: "=", value: hostId });
  return [
    [is("__host__")],
    [is("instance")],
    [{ label: "__name__", type: "=~", value: "mon_host_.+" }, is("host")],
  ];
}

/**
 * Executes a delete. Once it has begun, it continues even if the caller disconnects.
 *
 * @returns the brokers that have yet to apply it
 */
export async function carryOut(
  deps: DeleteDeps,
  { selection, deletion }: DeleteOrder,
  gone: AbortSignal,
): Promise<readonly string[]> {
  const signal = AbortSignal.any([gone, deps.draining]);
  const leave = await deps.deleteLimiter.wait(AbortSignal.any([signal, AbortSignal.timeout(deps.timeoutMs)]));
  try {
    // A regular expression that is too slow for some label must fail here, not in every store after the delete is committed.
    if (deletion.selectors.flat().some(({ type }) => type.endsWith("~")))
      for await (const _ of selection.list(deps.source.view(), { signal }));
    return await withDescriptions(deps, () => deps.deleteSamples(deletion));
  } finally {
    leave();
  }
}
