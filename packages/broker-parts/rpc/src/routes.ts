import type { IncomingMessage, ServerResponse } from "node:http";
import type { Caller } from "./caller.ts";

/** What a route gets with a request. */
export interface RouteCall {
  readonly caller: Caller;
  /** The part of the path that matches `{key}`; empty for a route without it. */
  readonly key: string;
}

/** Answers a plain request. */
export type Route = (request: IncomingMessage, response: ServerResponse, call: RouteCall) => Promise<void>;

/** Routes by method and path: `GET /path`. One part of a path may be `{key}`, which matches any text. */
export type Routes = Readonly<Record<string, Route>>;

/** Finds the route of a request, and its operation name. An exact path has precedence over one with `{key}`. */
export function routeOf(
  routes: Routes,
  method: string,
  path: string,
): { readonly operation: string; readonly route: Route; readonly key: string } | undefined {
  for (const { pattern, key } of patternsOf(path)) {
    const operation = `${method === "HEAD" ? "GET" : method} ${pattern}`;
    const route = Object.hasOwn(routes, operation) ? routes[operation] : undefined;
    if (route !== undefined) return { operation, route, key };
  }
  return undefined;
}

/** Returns the HTTP methods that a path supports, or none for an unknown path. */
export function methodsOf(routes: Routes, path: string): string[] {
  const patterns = new Set(Array.from(patternsOf(path), ({ pattern }) => pattern));
  const methods = Object.keys(routes).flatMap((operation) => {
    const [method = "", pattern = ""] = operation.split(" ");
    return patterns.has(pattern) ? [method] : [];
  });
  return methods.includes("GET") ? [...methods, "HEAD"] : methods;
}

/** Lists the patterns that a path may match: the path itself, then the path with each segment replaced by `{key}`, last first. */
function* patternsOf(path: string): Generator<{ readonly pattern: string; readonly key: string }> {
  yield { pattern: path, key: "" };
  const parts = path.split("/");
  for (let index = parts.length - 1; index >= 0; index--) {
    const key = decoded(parts[index]!);
    if (key !== "") yield { pattern: parts.with(index, "{key}").join("/"), key };
  }
}

/** Percent-decodes a path segment. An invalid encoding gives "", which is never used as a key. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return "";
  }
}
