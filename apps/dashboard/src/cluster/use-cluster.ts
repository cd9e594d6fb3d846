import { AdminService } from "@mon/proto";
import { useRef } from "preact/hooks";
import { type Query, useQuery } from "../api/use-query.ts";
import { useClient } from "../api/use-rpc.ts";
import { withPoint } from "../intake/intake-history.ts";
import { usePageTools } from "../shell/page-context.ts";
import { STATUS_INTERVAL_MS } from "../shell/use-status.ts";
import { type ClusterPoint, pointFromRaft } from "./cluster-history.ts";
import type { ClusterAnswer } from "./member-row.ts";

/** The cluster as the responding broker knows it, and the readings of Raft since the view was opened. */
export interface ClusterState extends ClusterAnswer {
  readonly history: readonly ClusterPoint[];
}

/** Polls the cluster. It accepts stale data, so that it also works without a majority. @param clusterId - empty to request nothing */
export function useCluster(clusterId: string): Query<ClusterState> {
  const { clock } = usePageTools();
  const admin = useClient(AdminService);
  const history = useRef<readonly ClusterPoint[]>([]);
  const load = async (signal: AbortSignal): Promise<ClusterState> => {
    const [members, ring, raft] = await Promise.all([
      admin.listMembers({ stale: true }, { signal }),
      admin.getRing({ stale: true }, { signal }),
      admin.getRaftStatus({}, { signal }),
    ]);
    history.current = withPoint(history.current, pointFromRaft(raft, clock.now(), history.current.at(-1)));
    return { members, ring, raft, history: history.current };
  };
  return useQuery(clusterId || null, load, { intervalMs: STATUS_INTERVAL_MS });
}
