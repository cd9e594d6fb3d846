import type { ServiceImpl } from "@connectrpc/connect";
import type { PromqlService } from "@mon/proto";
import { connectionKey } from "@mon/rpc";
import type { QueryDeps } from "../services/query-deps.ts";

/** `mon.v1.PromqlService`. */
export function createPromqlService(deps: QueryDeps): ServiceImpl<typeof PromqlService> {
  return {
    async *evaluate(request, { signal, values }) {
      // The import is dynamic, because a broker starts faster without the engine.
      const { evaluate } = await import("./engine.ts");
      yield* evaluate(deps, request, signal, values.get(connectionKey).caller);
    },
  };
}
