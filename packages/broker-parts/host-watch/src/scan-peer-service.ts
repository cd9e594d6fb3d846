import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import type { ScanPeerService } from "@mon/proto";
import { withConnectErrors } from "./host-request-error.ts";
import { scanMessage } from "./scan-message.ts";
import type { Scans } from "./scans.ts";
import type { SharedScans } from "./shared-scans.ts";

/** Dependencies of {@link createScanPeerService}. */
export interface ScanPeerServiceDeps {
  readonly nodeId: string;
  readonly own: Scans;
  readonly shared: Pick<SharedScans, "begin">;
  /** @throws {ConnectError} when the caller is not the member with this id */
  readonly assertMember: (context: HandlerContext, nodeId: string) => void;
}

/** `mon.v1.ScanPeerService`. */
export function createScanPeerService(deps: ScanPeerServiceDeps): ServiceImpl<typeof ScanPeerService> {
  const { nodeId: self, own, shared, assertMember } = deps;
  return {
    async beginScan({ nodeId, scan }, context) {
      assertMember(context, nodeId);
      if (scan === undefined) throw new ConnectError("missing scan", Code.InvalidArgument);
      return { scan: await withConnectErrors(() => shared.begin(scan)) };
    },

    tellScans({ nodeId }, context) {
      assertMember(context, nodeId);
      return { scans: own.list().map((report) => scanMessage(report, self)) };
    },

    async endScan({ nodeId, scanId }, context) {
      assertMember(context, nodeId);
      await withConnectErrors(() => own.cancel(scanId));
      return {};
    },
  };
}
