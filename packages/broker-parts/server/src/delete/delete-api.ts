import type { ServiceImpl } from "@connectrpc/connect";
import type { AdminService } from "@mon/proto";
import { connectionKey, type Route, type Routes } from "@mon/rpc";
import type { DeleteDeps } from "./delete-deps.ts";

/** Prometheus's `delete_series` and `clean_tombstones`. As with queries, the code is loaded on first use. */
export function deleteRoutes(deps: DeleteDeps): Routes {
  const deleteSeries: Route = async (request, response, { caller }) => {
    const { answerDelete } = await import("../prometheus-api/engine.ts");
    await answerDelete(deps, request, response, caller);
  };
  const cleanTombstones: Route = async (_request, response) => {
    const { answerClean } = await import("../prometheus-api/engine.ts");
    await answerClean(deps, response);
  };
  return {
    "POST /api/v1/admin/tsdb/delete_series": deleteSeries,
    "PUT /api/v1/admin/tsdb/delete_series": deleteSeries,
    "POST /api/v1/admin/tsdb/clean_tombstones": cleanTombstones,
    "PUT /api/v1/admin/tsdb/clean_tombstones": cleanTombstones,
  };
}

/** `mon.v1.AdminService.DeleteSeries`. */
export function createDeleteService(
  deps: DeleteDeps,
): Pick<ServiceImpl<typeof AdminService>, "deleteSeries"> {
  return {
    async *deleteSeries(request, { signal, values }) {
      const { deleteCall } = await import("../prometheus-api/engine.ts");
      yield* deleteCall(deps, request, values.get(connectionKey).caller, signal);
    },
  };
}
