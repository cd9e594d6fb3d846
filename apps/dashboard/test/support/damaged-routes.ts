import type { ConnectRouter } from "@connectrpc/connect";
import {
  AdminService,
  AlertService,
  BrokerState,
  FindingSeverity,
  HostService,
  Kind,
  QueryService,
} from "@mon/proto";

const name = "system_cpu_utilization_ratio";
const missing = ["block 12 of host web-1 is damaged"];

/** The response of a broker with a damaged store to a query in PromQL. */
export const damagedPromql: object = { status: "success", data: { result: [] }, warnings: missing };

/** What a broker with a damaged store answers: in part, and saying so. */
export function damagedRoutes(router: ConnectRouter): void {
  router.service(AdminService, {
    status: () => ({
      brokerId: "broker-1",
      state: BrokerState.DEGRADED,
      findings: [{ severity: FindingSeverity.WARNING, summary: "the store is damaged" }],
      timeMs: BigInt(Date.now()),
    }),
  });
  router.service(AlertService, { listRuleGroups: () => ({}) });
  router.service(HostService, {
    findHosts: () => ({
      hosts: [{ key: "web-1", hostId: "web-1", lastReportMs: BigInt(Date.now()) }],
      total: 1n,
    }),
    listScans: () => ({}),
  });
  router.service(QueryService, {
    listMetrics: () => ({ metrics: [{ name, kind: Kind.GAUGE, series: 1 }] }),
    queryHostResources: () => ({
      hosts: [{ hostId: "web-1", lastSeenMs: BigInt(Date.now()), cpu: 0.25 }],
      partial: true,
      missing,
    }),
    async *queryRange({ startMs, stepMs }) {
      const offset = Number(stepMs);
      yield {
        series: [
          { series: { hostId: "web-1", name }, baseMs: startMs, offsetsMs: [0, offset], values: [0.2, 0.3] },
        ],
      };
      yield { summary: { series: 1, partial: true, missing } };
    },
  });
}
