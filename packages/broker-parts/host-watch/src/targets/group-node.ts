import { Code, ConnectError, type ConnectRouter, type ServiceImpl } from "@connectrpc/connect";
import type { GroupHeartbeat, ScrapeGroupService } from "@mon/proto";
import { ScrapeGroupPeerService } from "@mon/proto/internal";
import { callPeers, connectionKey, type MemberGate, type PeerCluster, peersOf, servePeers } from "@mon/rpc";
import { Recurring } from "@mon/runtime";
import { Gauge, type Registry } from "prom-client";
import { GroupTable } from "./group-table.ts";

/** The dependencies of a {@link GroupNode}. */
export interface GroupNodeDeps {
  /** Undefined for a standalone broker. */
  readonly cluster: PeerCluster<typeof ScrapeGroupPeerService> | undefined;
  readonly monotonicNow: () => number;
}

const tickMs = 1_000;
/** A broker that knows of no group asks its peers only once in this many ticks. */
const idleTicks = 5;
const pullTimeoutMs = 3_000;
const targetIdsLengthMax = 4 * 1_048_576;

/** Answers the heartbeats of the agents in scrape groups, and fetches those that the other brokers have received. */
export class GroupNode {
  readonly table: GroupTable;
  readonly #deps: GroupNodeDeps;
  readonly #ticking = new Recurring(async (signal) => this.#tick(signal), tickMs);
  /** The peers with a request in flight. One that hangs does not delay the others. */
  readonly #pulling = new Set<string>();
  #ticks = 0;

  constructor(deps: GroupNodeDeps) {
    this.#deps = deps;
    this.table = new GroupTable(deps.monotonicNow);
  }

  /** `mon.v1.ScrapeGroupService`. */
  get service(): ServiceImpl<typeof ScrapeGroupService> {
    return {
      shareTargets: ({ heartbeat }, { values }) => {
        assertHeartbeat(heartbeat);
        const { caller } = values.get(connectionKey);
        caller?.assertHost(heartbeat.hostId);
        // Unknown fields have no size limit, so they are not kept.
        const { $unknown, ...known } = heartbeat;
        if (this.table.groups.size === 0) this.#pullNow();
        const decisions = this.table.heartbeat(known, caller?.hostPattern ?? "*");
        return decisions === undefined
          ? { needsTargetIds: true }
          : { decisions, trials: this.table.trialsFor(known) };
      },
      forgetTargets: ({ group }, { values }) => {
        values.get(connectionKey).caller?.describe({ group });
        const targets = this.table.groups.get(group)?.abandoned.size;
        if (targets === undefined)
          throw new ConnectError(
            `there is no scrape group ${JSON.stringify(group.slice(0, 128))}`,
            Code.NotFound,
          );
        this.table.forget((member) => member.group === group);
        return { targets };
      },
    };
  }

  /** Adds the service for other members to the peer port. */
  peerRoutes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, ScrapeGroupPeerService, {
      pullHeartbeats: ({ known }) => {
        if (known.length > 0 && this.table.groups.size === 0) this.#pullNow();
        return { records: this.table.newerThan(known) };
      },
    });
  }

  addMetrics(registry: Registry): void {
    const { table } = this;
    new Gauge({
      name: "mon_targets_unscraped",
      help: "Targets of a scrape group that no agent scrapes. All brokers of a cluster know the same groups.",
      labelNames: ["scrape_group"],
      registers: [registry],
      collect() {
        this.reset();
        for (const [name, { abandoned, forbidden }] of table.groups)
          this.set({ scrape_group: name }, abandoned.size + forbidden.size);
      },
    });
  }

  start(): void {
    this.#ticking.wake();
  }

  async stop(): Promise<void> {
    await this.#ticking.stop();
  }

  /** Ends the wait of a broker that has known of no group. */
  #pullNow(): void {
    this.#ticks = 0;
    this.#ticking.wake();
  }

  #tick(signal: AbortSignal): void {
    this.table.expire();
    const requestedMs = this.#deps.monotonicNow();
    const known = this.table.summary();
    if (this.#ticks++ % idleTicks !== 0 && known.length === 0) return;
    const peers = peersOf(this.#deps.cluster, ScrapeGroupPeerService);
    const ids = peers.others().filter((id) => !this.#pulling.has(id));
    // Failures need no handling: the agents of a broker that cannot be reached expire, and others take their targets.
    void callPeers(
      peers,
      { ids, timeoutMs: pullTimeoutMs, signal },
      async (peer, { nodeId, peerId, options }) => {
        this.#pulling.add(peerId);
        try {
          this.table.merge((await peer.pullHeartbeats({ nodeId, known }, options)).records, requestedMs);
        } finally {
          this.#pulling.delete(peerId);
        }
      },
    );
  }
}

function assertHeartbeat(heartbeat: GroupHeartbeat | undefined): asserts heartbeat is GroupHeartbeat {
  const invalid = (text: string): ConnectError => new ConnectError(text, Code.InvalidArgument);
  if (heartbeat === undefined) throw invalid("missing heartbeat");
  const shown = (value: string): string => JSON.stringify(value.slice(0, 200));
  const lengthsMax = [
    ["group", 128],
    ["hostId", 128],
    ["agentId", 64],
    ["configDigest", 64],
    ["listId", 64],
  ] as const;
  for (const [field, lengthMax] of lengthsMax)
    if (heartbeat[field].length > lengthMax || !/^[\w.-]+$/.test(heartbeat[field]))
      throw invalid(
        `expected ${field} to be 1 to ${lengthMax} of A-Z a-z 0-9 . _ -, got ${shown(heartbeat[field])}`,
      );
  const { targetIds } = heartbeat;
  if (!targetIds) return;
  if (targetIds.length > targetIdsLengthMax)
    throw invalid(
      `expected targetIds to have at most ${targetIdsLengthMax} characters, got ${targetIds.length}`,
    );
  const wrong = targetIds.split("\n").find((id) => !/^[\w.-]{1,128} \w{1,32}$/.test(id));
  if (wrong !== undefined)
    throw invalid(`expected each line of targetIds to be a host and a hash, got ${shown(wrong)}`);
}
