import { AdminService, HostService, HostSource, QueryService } from "@mon/proto";
import { type Query, useQuery } from "../../api/use-query.ts";
import { useClient } from "../../api/use-rpc.ts";
import { useCaller } from "../../shell/broker-state.tsx";
import { usePageTools } from "../../shell/page-context.ts";

export interface Senders {
  readonly hostIds: readonly string[];
  /** Whether the list may be incomplete. */
  readonly isLowerBound: boolean;
}

/** A host that has reported within this time counts as sending. */
const SENDING_MS = 600_000;

/** Loads the hosts that need a token to keep sending. The brokers store their own series without one. */
export function useSenders(isWanted: boolean): Query<Senders> {
  const { clock } = usePageTools();
  const [admin, hosts, query] = [useClient(AdminService), useClient(HostService), useClient(QueryService)];
  const ownAgentHostId = useCaller().data?.ownAgentHostId;

  const brokerIdsOf = async (signal: AbortSignal): Promise<string[]> => {
    const { brokerId, clusterId } = await admin.status({}, { signal });
    if (clusterId === "") return [brokerId];
    const { members } = await admin.listMembers({ stale: true }, { signal });
    return members.map(({ facts }) => facts?.nodeId ?? "");
  };
  const load = async (signal: AbortSignal): Promise<Senders> => {
    const listed = await query.listHosts({ pageSize: 10_000 }, { signal });
    const exempt = new Set([ownAgentHostId]);
    for (const key of await brokerIdsOf(signal)) {
      // An agent on the broker's machine may have the broker's name.
      const found = await hosts.findHosts({ text: key }, { signal });
      if (!found.hosts.some((host) => host.key === key && host.sources.includes(HostSource.REPORT)))
        exempt.add(key);
    }
    return {
      hostIds: listed.hosts
        .filter(
          ({ hostId, lastSeenMs }) => !exempt.has(hostId) && clock.now() - Number(lastSeenMs) < SENDING_MS,
        )
        .map(({ hostId }) => hostId),
      isLowerBound: listed.partial || listed.nextPageToken !== "",
    };
  };
  return useQuery(isWanted ? "senders" : null, load, { intervalMs: null });
}
