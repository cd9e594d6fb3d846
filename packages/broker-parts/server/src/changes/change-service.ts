import type { ServiceImpl } from "@connectrpc/connect";
import type { ChangeService } from "@mon/proto";
import { connectionKey } from "@mon/rpc";
import type { ChangeDeps } from "./change-call.ts";

/** `mon.v1.ChangeService`. */
export function createChangeService(deps: ChangeDeps): ServiceImpl<typeof ChangeService> {
  return {
    async findChanges(request, { signal, values }) {
      const { findChanges } = await import("../prometheus-api/engine.ts");
      return await findChanges(deps, request, signal, values.get(connectionKey).caller);
    },
  };
}
