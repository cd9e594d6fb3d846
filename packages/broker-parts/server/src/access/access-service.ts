import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import { mayCall } from "@mon/cluster";
import { AccessRole, type AccessService } from "@mon/proto";
import { connectionKey } from "@mon/rpc";
import type { AccessControl } from "./access-control.ts";
import { endpointsOf, type Listener } from "./endpoints.ts";

/** Dependencies of {@link createAccessService}. */
export interface AccessServiceDeps {
  readonly access: Pick<AccessControl, "isOpen" | "knowsTokens">;
  readonly ownAgent?: { readonly hostId: string } | undefined;
  /** Read for each call, because certificates are renewed while the broker runs. */
  readonly listener: () => Listener;
}

const roles = {
  agent: AccessRole.AGENT,
  reader: AccessRole.READER,
  operator: AccessRole.OPERATOR,
  admin: AccessRole.ADMIN,
  metrics: AccessRole.METRICS,
  peer: AccessRole.UNSPECIFIED,
} as const;

/** Creates `mon.v1.AccessService`. */
export function createAccessService({
  access,
  ownAgent,
  listener,
}: AccessServiceDeps): ServiceImpl<typeof AccessService> {
  return {
    getCaller(_request, { values }) {
      const {
        name = "anonymous",
        displayName = name,
        identity = name,
        roleName: role,
      } = values.get(connectionKey).caller ?? {};
      if (role === undefined && !access.knowsTokens) {
        const reason = "this broker is still catching up with its cluster";
        throw new ConnectError(reason, Code.Unavailable);
      }
      const { isOpen } = access;
      const may = (operation: string): boolean => isOpen || mayCall(operation, role);
      return {
        name,
        displayName,
        identity,
        role: role === undefined ? AccessRole.UNSPECIFIED : roles[role],
        isOpen,
        ownAgentHostId: isOpen ? (ownAgent?.hostId ?? "") : "",
        mayRead: may("mon.v1.QueryService/QueryRange"),
        mayWrite: may("mon.v1.MonitorService/Report"),
        mayOperate: may("mon.v1.AlertService/CreateSilence"),
        mayAdminister: may("mon.v1.AdminService/CreateToken"),
      };
    },
    getEndpoints: () => endpointsOf(listener()),
  };
}
