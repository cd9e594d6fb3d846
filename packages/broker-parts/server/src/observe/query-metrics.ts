import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import type { ChangeService, PromqlService, QueryService } from "@mon/proto";
import { codeName, connectionCut, type Route, type Routes } from "@mon/rpc";
import { addCounters, addDurationHistograms, RollingLatency } from "@mon/runtime";
import type { Registry } from "prom-client";

type Queries = ServiceImpl<typeof QueryService>;

/** The gRPC codes for the error statuses of Prometheus's API. Any other status counts as internal. */
const codesByStatus: Readonly<Record<number, Code>> = {
  400: Code.InvalidArgument,
  422: Code.FailedPrecondition,
  499: Code.Canceled,
  503: Code.Unavailable,
};

/** Durations of queries, and codes of failed ones. Calls that watch reports do not count, as the caller decides how long they last. */
export class QueryMetrics {
  readonly #latencies = new Map<string, RollingLatency>();
  readonly #errors = new Map<string, number>();

  addTo(registry: Registry): void {
    addDurationHistograms(
      registry,
      "mon_query_duration_seconds",
      "From a query's arrival to the end of its answer, or to its failure.",
      () => Array.from(this.#latencies, ([method, latency]) => [{ method }, latency] as const),
    );
    addCounters(
      registry,
      { name: "mon_query_errors_total", help: "Queries that failed.", labelNames: ["code"] },
      () => Array.from(this.#errors, ([code, count]) => [{ code }, count] as const),
    );
  }

  /** Wraps a service, and measures its queries. */
  measured(service: Queries): Queries {
    return {
      ...service,
      queryRange: this.#stream("QueryRange", service.queryRange),
      queryLatest: this.#unary("QueryLatest", service.queryLatest),
      listHosts: this.#unary("ListHosts", service.listHosts),
      listMetrics: this.#unary("ListMetrics", service.listMetrics),
    };
  }

  /** Wraps the service that evaluates PromQL, and measures its queries. */
  measuredPromql(service: ServiceImpl<typeof PromqlService>): ServiceImpl<typeof PromqlService> {
    return { evaluate: this.#stream("Evaluate", service.evaluate) };
  }

  /** Wraps the service that finds changes, and measures its queries. */
  measuredChanges(service: ServiceImpl<typeof ChangeService>): ServiceImpl<typeof ChangeService> {
    return { findChanges: this.#unary("FindChanges", service.findChanges) };
  }

  /**
   * Wraps HTTP routes, and measures their queries. A route's `method` label is its path, and its series appear with its first
   * query.
   */
  measuredRoutes(routes: Routes): Routes {
    return Object.fromEntries(
      Object.entries(routes).map(([name, route]) => [name, this.#route(name.split(" ")[1]!, route)]),
    );
  }

  #route(path: string, route: Route): Route {
    return async (request, response, context) => {
      const ended = this.#ended(path);
      const beganMs = performance.now();
      try {
        await route(request, response, context);
        const { statusCode } = response;
        if (statusCode >= 400) this.#failed(new ConnectError("", codesByStatus[statusCode] ?? Code.Internal));
      } catch (error) {
        this.#failed(request.socket?.writable === true ? error : connectionCut());
        throw error;
      } finally {
        ended(beganMs);
      }
    };
  }

  #unary<Request, Answer>(
    method: string,
    answer: (request: Request, context: HandlerContext) => Promise<Answer> | Answer,
  ): (request: Request, context: HandlerContext) => Promise<Answer> {
    const ended = this.#ended(method);
    return async (request, context) => {
      const beganMs = performance.now();
      try {
        return await answer(request, context);
      } catch (error) {
        this.#failed(error);
        throw error;
      } finally {
        ended(beganMs);
      }
    };
  }

  #stream<Request, Answer>(
    method: string,
    answer: (request: Request, context: HandlerContext) => AsyncIterable<Answer>,
  ): (request: Request, context: HandlerContext) => AsyncGenerator<Answer> {
    const ended = this.#ended(method);
    const failed = (error: unknown): void => this.#failed(error);
    return async function* (request, context) {
      const beganMs = performance.now();
      try {
        yield* answer(request, context);
      } catch (error) {
        failed(error);
        throw error;
      } finally {
        ended(beganMs);
      }
    };
  }

  #ended(method: string): (beganMs: number) => void {
    const latency = this.#latencies.get(method) ?? new RollingLatency();
    this.#latencies.set(method, latency);
    return (beganMs) => latency.record(performance.now() - beganMs);
  }

  #failed(error: unknown): void {
    const code = codeName(ConnectError.from(error));
    this.#errors.set(code, (this.#errors.get(code) ?? 0) + 1);
  }
}
