import type { ServiceImpl } from "@connectrpc/connect";
import type { ExportService } from "@mon/proto";
import type { Route, Routes } from "@mon/rpc";
import type { ExportDeps } from "./export-deps.ts";

/** `/api/v1/export`. As with queries, the code is loaded on first use. */
export function exportRoutes(deps: ExportDeps): Routes {
  const route: Route = async (request, response, { caller }) => {
    const { answerExport } = await import("../prometheus-api/engine.ts");
    await answerExport(deps, request, response, caller);
  };
  return { "GET /api/v1/export": route, "POST /api/v1/export": route };
}

/** `mon.v1.ExportService`. */
export function createExportService(deps: ExportDeps): ServiceImpl<typeof ExportService> {
  return {
    async *export(request, { signal }) {
      const { exportCall } = await import("../prometheus-api/engine.ts");
      yield* exportCall(deps, request, signal);
    },
  };
}
