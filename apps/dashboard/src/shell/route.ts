import { DEFAULT_RANGE, resolveRange } from "../time/time-range.ts";
import { isZone } from "../time/zone.ts";

/** Query parameters to set. An empty string, null or undefined removes a parameter, and a list repeats it. */
export type Params = Readonly<Record<string, string | readonly string[] | null | undefined>>;

/** A location within the page: `#/hosts/web-1?from=now-1h`. */
export interface Route {
  /** The path as the URL has it, such as `/hosts/web-1`. */
  readonly path: string;
  /** The decoded segments of the path; none for the Overview. */
  readonly segments: readonly string[];
  readonly params: URLSearchParams;
}

/** The parameters that every URL has, and that survive navigation. */
export interface TimeParams {
  readonly from: string;
  readonly to: string;
  readonly tz: string;
}

/** Builds a path from segments that may contain any character: `pathOf("hosts", id)`. */
export function pathOf(...segments: readonly string[]): string {
  return `/${segments.map(encodeURIComponent).join("/")}`;
}

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    // A link that was cut off in the middle of an escape leads to "not found".
    return segment;
  }
}

export function routeFromHash(hash: string): Route {
  const [path = "", ...query] = hash.replace(/^#/, "").split("?");
  const segments = path.split("/").filter(Boolean).map(decoded);
  return { path: pathOf(...segments), segments, params: new URLSearchParams(query.join("?")) };
}

/** Returns the hash of a path with the parameters of `base`, changed by `changes`. The time parameters come last. */
export function hashOf(path: string, base: URLSearchParams, changes: Params = {}): string {
  const params = new URLSearchParams(base);
  for (const [name, value] of Object.entries(changes)) {
    if (typeof value === "string" && value !== "") params.set(name, value);
    else params.delete(name);
    if (Array.isArray(value)) for (const each of value) params.append(name, each);
  }
  for (const name of ["from", "to", "tz"]) {
    const value = params.get(name);
    params.delete(name);
    if (value !== null) params.set(name, value);
  }
  // These characters need no escape in a fragment, and the link is easier to read without.
  const query = params.toString().replace(/%2C|%3A|%2F/g, decodeURIComponent);
  return `#${path}${query === "" ? "" : `?${query}`}`;
}

/** Returns the time parameters of a URL. Those that are missing or invalid are taken from `previous`. */
export function timeParamsOf(params: URLSearchParams, previous: TimeParams, nowMs: number): TimeParams {
  const zone = params.get("tz");
  const tz = zone !== null && isZone(zone) ? zone : previous.tz;
  if (!params.has("from")) return { ...previous, tz };
  const range = { from: params.get("from")!, to: params.get("to") ?? DEFAULT_RANGE.to };
  return typeof resolveRange(range, nowMs, tz) === "string" ? { ...previous, tz } : { ...range, tz };
}
