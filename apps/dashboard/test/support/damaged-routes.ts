import type { ConnectRouter } from "@connectrpc/connect";
import {
  AdminService,
  AlertService,
  BrokerState,
  FindingSeverity,
  FleetService,
  HostService,
  HostState,
  PromqlService,
  ScanState,
} from "@mon/proto";

const missing = ["block 12 of host web-1 is damaged"];

/** The responses of a broker with a damaged store, which are partial and say so. It has one running and one cancelled scan. */
export function damagedRoutes(router: ConnectRouter): void {
  const nowMs = BigInt(Date.now());
  router.service(AdminService, {
    status: () => ({
      brokerId: "broker-1",
      state: BrokerState.DEGRADED,
      findings: [
        { kind: "data_damaged", severity: FindingSeverity.WARNING, summary: "the store is damaged" },
      ],
      timeMs: BigInt(Date.now()),
    }),
  });
  router.service(AlertService, { listRuleGroups: () => ({}), listAlertHistory: () => ({}) });
  const scan = { brokerId: "broker-1", startedAtMs: nowMs, addresses: 256n, looked: 64n };
  router.service(HostService, {
    findHosts: () => ({ total: 1n }),
    listScans: () => ({
      scans: [
        { ...scan, scanId: "1", ranges: ["127.7.0.0/24"], state: ScanState.SCANNING },
        { ...scan, scanId: "2", ranges: ["127.8.0.0/24"], state: ScanState.CANCELLED },
      ],
    }),
  });
  router.service(FleetService, {
    getFleet: () => ({
      hosts: {
        ...{ total: 1, keys: ["web-1"], states: [HostState.HEALTHY], sinceMs: [nowMs], addresses: [""] },
        ...{ reasonIndexes: [0], labelSetIndexes: [0], labelSets: [{}], sourceMasks: [0] },
      },
    }),
    getFleetResources: () => ({
      resources: { atMs: nowMs, hostIds: ["web-1"], lastSeenMs: [nowMs], cpu: [0.25], missing },
    }),
    getTimeline: () => ({}),
  });
  router.service(PromqlService, {
    async *evaluate() {
      yield { summary: { partial: true, missing } };
    },
  });
}
