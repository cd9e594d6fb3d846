import { setImmediate as nextTurn } from "node:timers/promises";
import { Code, ConnectError, type ConnectRouter, type ServiceImpl } from "@connectrpc/connect";
import { type ScrapeAgent, type TargetService, TargetState } from "@mon/proto";
import { TargetPeerService } from "@mon/proto/internal";
import {
  callPeers,
  connectionKey,
  describePeerFailure,
  type MemberGate,
  type PeerCluster,
  peersOf,
  type Routes,
  servePeers,
} from "@mon/rpc";
import { cutOffTexts, unscrapedTexts, withGroups } from "./group-listing.ts";
import type { GroupTable } from "./group-table.ts";
import { mixedTargetTexts } from "./local-targets.ts";
import { type TargetList, targetRoutes } from "./target-routes.ts";
import { agentKey, type TargetFilter, TargetTable } from "./target-table.ts";

/** The dependencies of a {@link TargetNode}. */
export interface TargetNodeDeps {
  /** Undefined for a standalone broker. */
  readonly cluster: PeerCluster<typeof TargetPeerService> | undefined;
  readonly groups: GroupTable;
  readonly monotonicNow: () => number;
}

const noTargets: TargetFilter = { job: "", omitActive: true, omitDropped: true };
/** How long to wait for other brokers. The status must stay quick while one of them hangs. */
const timeoutsMs = { list: 5_000, status: 500 } as const;

/** Receives the scrape targets of this broker's agents, and lists those of the whole cluster. */
export class TargetNode {
  readonly #deps: TargetNodeDeps;
  readonly #table: TargetTable;

  constructor(deps: TargetNodeDeps) {
    this.#deps = deps;
    this.#table = new TargetTable({ monotonicNow: deps.monotonicNow, nextTurn });
  }

  /** `mon.v1.TargetService`. */
  get service(): ServiceImpl<typeof TargetService> {
    return {
      reportTargets: ({ agent, part, hasMore }, { values }) => {
        if (!agent?.hostId) throw new ConnectError("missing agent.host_id", Code.InvalidArgument);
        values.get(connectionKey).caller?.assertHost(agent.hostId);
        this.#table.add(agent, { part, hasMore });
        // The agent may have been restarted without its group.
        if (agent.scrapeGroup === "") this.#deps.groups.forget(({ id }) => id === agentKey(agent));
        return {};
      },
      listTargets: (filter) => this.#list(filter, timeoutsMs.list),
    };
  }

  /** Prometheus's `/api/v1/targets` and `/api/v1/scrape_pools`. */
  get routes(): Routes {
    return targetRoutes((filter) => this.#list(filter, timeoutsMs.list));
  }

  /** Returns the problems of all agents, for the status. */
  async problems(): Promise<string[]> {
    const { agents } = await this.#list(noTargets, timeoutsMs.status);
    const reported = agents.flatMap(({ hostId, problems }) =>
      problems.map((problem) => `agent ${hostId}: ${problem}`),
    );
    const { groups } = this.#deps;
    // Agents chose parts of these strings, and they are printed on terminals.
    return [...unscrapedTexts(groups), ...cutOffTexts(groups), ...mixedTargetTexts(agents), ...reported].map(
      (text) => text.slice(0, 1_000).replace(/\p{C}/gu, "?"),
    );
  }

  /** Adds the service for other members to the peer port. */
  peerRoutes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, TargetPeerService, {
      listOwnTargets: async ({ filter }) => ({ agents: await this.#table.list(filter ?? noTargets) }),
    });
  }

  async #list(filter: TargetFilter, timeoutMs: number): Promise<TargetList> {
    const { cluster, groups, monotonicNow } = this.#deps;
    const [own, { responses, failures }] = await Promise.all([
      this.#table.list(filter),
      callPeers(peersOf(cluster, TargetPeerService), { timeoutMs }, (peer, { nodeId, options }) =>
        peer.listOwnTargets({ nodeId, filter }, options),
      ),
    ]);
    // An agent that has moved is known to two brokers, and its newer report wins.
    const all = [...own, ...responses.flatMap(({ agents }) => agents)].sort((a, b) =>
      Number(a.reportedAtMs - b.reportedAtMs),
    );
    const agents = [...new Map(all.map((agent) => [agentKey(agent), agent])).values()]
      .filter(({ jobs, problems }) => jobs.length + problems.length > 0)
      .sort((a, b) => (agentKey(a) < agentKey(b) ? -1 : 1));
    const omitted = filter.omitActive
      ? 0
      : agents.reduce((sum, agent) => sum + omittedCount(agent, filter.job), 0);
    const cut = omitted > 0 ? [`the list is too long, and lacks ${omitted} of the targets`] : [];
    return {
      agents: withGroups(agents, groups, monotonicNow()),
      missing: [
        ...failures.map(describePeerFailure),
        ...cut,
        ...(filter.omitActive ? [] : unscrapedTexts(groups)),
      ],
    };
  }
}

function omittedCount({ jobs, targets }: ScrapeAgent, job: string): number {
  const active = jobs.reduce(
    (sum, { name, activeTargets }) => sum + (job === "" || name === job ? activeTargets : 0),
    0,
  );
  return Math.max(0, active - targets.filter(({ state }) => state !== TargetState.DROPPED).length);
}
