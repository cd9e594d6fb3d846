import {
  type BrokerFigures,
  type ClusterLayout,
  layoutOf,
  type MachineLoss,
  machineLossesOf,
  readFigures,
} from "@mon/hostmgr/internal";
import { AdminService, MemberState, PeerHealth, TargetService } from "@mon/proto";
import { evaluate } from "../api/promql.ts";
import { type Query, useQuery } from "../api/use-query.ts";
import { useRpc } from "../api/use-rpc.ts";
import { usePageTools } from "../shell/page-context.ts";
import { usePermissions } from "../shell/permissions.ts";
import type { ClusterAnswer } from "./member-row.ts";

/** Brokers record their load once a minute. */
const INTERVAL_MS = 20_000;
const GROWTH_INTERVAL_MS = 120_000;

export function layoutFromAnswer({ members, ring, raft }: ClusterAnswer): ClusterLayout {
  return layoutOf({
    members: members.members
      .filter(({ state }) => state !== MemberState.LEFT)
      .map(({ facts, state, health }) => ({
        facts,
        isUp: state !== MemberState.DOWN && health <= PeerHealth.ALIVE,
      })),
    isStoreShared: members.isStoreShared,
    voters: raft.voters,
    ring: ring.ring,
  });
}

/** Returns the layout of a standalone broker. */
export function aloneLayout(nodeId: string): ClusterLayout {
  return { brokers: [{ nodeId, machine: nodeId, isUp: true, isVoter: false, hasData: true }], copies: 1 };
}

/** Polls the present figures of brokers, and adds their growth when that slower query has finished. */
export function useFigures(nodeIds: readonly string[]): Query<BrokerFigures[]> {
  const { connection, clock } = usePageTools();
  const read = (part: "present" | "growth") => (signal: AbortSignal) =>
    readFigures(nodeIds, part, async (query) => {
      const { series } = await evaluate(connection.transport, query, clock.now(), signal);
      return series.map(({ labels, values }) => ({ labels, value: values[0]! }));
    });
  const key = nodeIds.join();
  const present = useQuery(key, read("present"), { intervalMs: INTERVAL_MS, keepsPrevious: true });
  const growth = useQuery(present.data === undefined ? null : key, read("growth"), {
    intervalMs: GROWTH_INTERVAL_MS,
  });
  return {
    ...present,
    data: present.data?.map((row) => ({
      ...growth.data?.find(({ nodeId }) => nodeId === row.nodeId),
      ...row,
    })),
  };
}

export function useMachineLosses(layout: ClusterLayout): MachineLoss[] {
  const { mayAdminister } = usePermissions();
  const options = { intervalMs: INTERVAL_MS };
  const targets = useRpc(
    TargetService.method.listTargets,
    { omitActive: true, omitDropped: true },
    options,
  ).data;
  const signers = useRpc(AdminService.method.listSigners, mayAdminister ? {} : null, options).data;
  const scrapers = targets?.missing.length === 0 ? targets.agents : undefined;
  const status = useRpc(AdminService.method.status, layout.copies === undefined ? {} : null, options).data;
  const store = status?.store && { nodeId: status.brokerId, servers: status.store.servers };
  return machineLossesOf(layout, { nowMs: usePageTools().clock.now(), scrapers, signers, store });
}
