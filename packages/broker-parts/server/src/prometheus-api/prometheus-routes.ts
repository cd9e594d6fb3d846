import { ResultCache, runnerOf } from "@mon/query-node";
import type { Route, Routes } from "@mon/rpc";
import type { Endpoint, PrometheusRoutesDeps } from "./endpoint.ts";

const routes: readonly (readonly [path: string, Endpoint, methods: readonly ("GET" | "POST")[]])[] = [
  ["query", "query", ["GET", "POST"]],
  ["query_range", "queryRange", ["GET", "POST"]],
  ["query_exemplars", "queryExemplars", ["GET", "POST"]],
  ["series", "series", ["GET", "POST"]],
  ["labels", "labels", ["GET", "POST"]],
  ["label/{key}/values", "labelValues", ["GET", "POST"]],
  ["metadata", "metadata", ["GET"]],
  ["format_query", "formatQuery", ["GET", "POST"]],
  ["parse_query", "parseQuery", ["GET", "POST"]],
  ["explain", "explain", ["GET", "POST"]],
  ["status/tsdb", "tsdbStatus", ["GET", "POST"]],
  ["status/buildinfo", "buildInfo", ["GET"]],
];

/** Prometheus's query API, as Grafana and others use it. */
export function prometheusRoutes(given: PrometheusRoutesDeps): Routes {
  const results = given.results ?? new ResultCache();
  let engine: Promise<typeof import("./engine.ts")> | undefined;
  const answering =
    (endpoint: Endpoint): Route =>
    async (request, response, { key, caller }) => {
      // The import is dynamic, because a broker starts faster without the engine.
      engine ??= import("./engine.ts");
      const { answer } = await engine;
      // Limits are read for each request: they can change.
      await answer(
        { ...given, results, runner: runnerOf(given) },
        { endpoint, request, response, key, caller },
      );
    };
  const federating: Route = async (request, response, { caller }) => {
    engine ??= import("./engine.ts");
    await (await engine).answerFederation(given, request, response, caller);
  };
  return {
    ...Object.fromEntries(
      routes.flatMap(([path, endpoint, methods]) =>
        methods.map((method) => [`${method} /api/v1/${path}`, answering(endpoint)]),
      ),
    ),
    "GET /federate": federating,
    "POST /federate": federating,
  };
}
