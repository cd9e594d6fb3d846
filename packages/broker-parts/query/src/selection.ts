import { type CompiledMatchers, compileMatchers, type Matcher, StoreError } from "@mon/store";
import { matcherLimits } from "@mon/store/internal";
import { invalidField, QueryError } from "./errors.ts";

/** Selects series. All conditions must hold. */
export interface Selection {
  /** Hosts by id; absent for all. Combined with matchers on `__host__`. */
  readonly hostIds?: readonly string[];
  /** Metric name; absent for all. Combined with matchers on `__name__`. */
  readonly name?: string;
  /** Further conditions; at most 64. */
  readonly matchers?: readonly Matcher[];
}

/** The conditions of a selection on names and labels, checked. */
export interface Conditions {
  readonly matchers: readonly Matcher[];
  readonly compiled: CompiledMatchers;
}

/** @throws {QueryError} QUERY_INVALID naming the field; its cause is the {@link StoreError} of a matcher, if any */
export function conditionsOf({ name, matchers = [] }: Selection): Conditions {
  const all: readonly Matcher[] =
    name === undefined ? matchers : [{ label: "__name__", type: "=", value: name }, ...matchers];
  // One matcher is reserved for the name, whether or not it is given.
  const most = matcherLimits.matchers - 1;
  if (matchers.length > most) throw invalidField("matchers", `to be at most ${most}`, matchers.length);
  try {
    return { matchers: all, compiled: compileMatchers(all) };
  } catch (cause) {
    if (!(cause instanceof StoreError)) throw cause;
    throw new QueryError("QUERY_INVALID", `matchers: ${cause.message}`, { cause, field: "matchers" });
  }
}
