import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { ScanPeerService } from "@mon/proto/internal";
import { withConnectErrors } from "./host-request-error.ts";
import { scanMessage } from "./scan-message.ts";
import type { Scans } from "./scans.ts";
import type { SharedScans } from "./shared-scans.ts";

/** Dependencies of {@link createScanPeerService}. */
export interface ScanPeerServiceDeps {
  readonly nodeId: string;
  readonly own: Scans;
  readonly shared: Pick<SharedScans, "begin">;
}

/** `mon.v1.ScanPeerService`. */
export function createScanPeerService(deps: ScanPeerServiceDeps): ServiceImpl<typeof ScanPeerService> {
  const { nodeId: self, own, shared } = deps;
  return {
    async beginScan({ scan }) {
      if (scan === undefined) throw new ConnectError("missing scan", Code.InvalidArgument);
      return { scan: await withConnectErrors(() => shared.begin(scan)) };
    },

    tellScans() {
      return { scans: own.list().map((report) => scanMessage(report, self)) };
    },

    async endScan({ scanId }) {
      await withConnectErrors(() => own.cancel(scanId));
      return {};
    },
  };
}
