import { parseHostAndPort } from "@mon/base/internal";

/** Where a cluster keeps what. */
export interface ClusterLayout {
  readonly brokers: readonly {
    readonly nodeId: string;
    /** The host of its peer address. */
    readonly machine: string;
    readonly isUp: boolean;
    readonly isVoter: boolean;
    readonly hasData: boolean;
  }[];
  /** The copies of each sample; undefined if the brokers share a store. */
  readonly copies: number | undefined;
}

/** The responses of a broker that describe its cluster. */
interface ClusterResponses {
  readonly members: readonly {
    readonly facts?: { readonly nodeId: string; readonly peerAddress: string } | undefined;
    readonly isUp: boolean;
  }[];
  readonly isStoreShared: boolean;
  readonly voters: readonly string[];
  readonly ring:
    | {
        readonly members: readonly { readonly nodeId: string }[];
        readonly parameters?: { readonly replicationFactor: number } | undefined;
      }
    | undefined;
}

export function layoutOf({ members, isStoreShared, voters, ring }: ClusterResponses): ClusterLayout {
  const holders = ring?.members.map(({ nodeId }) => nodeId) ?? [];
  return {
    brokers: members.map(({ facts: { nodeId, peerAddress } = { nodeId: "", peerAddress: "" }, isUp }) => ({
      nodeId,
      machine: parseHostAndPort(peerAddress)?.host ?? nodeId,
      isUp,
      isVoter: voters.includes(nodeId),
      hasData: holders.includes(nodeId),
    })),
    copies: isStoreShared ? undefined : Math.min(ring?.parameters?.replicationFactor ?? 1, holders.length),
  };
}

/** An agent that scrapes. */
interface Scraper {
  readonly hostId: string;
  readonly scrapeGroup: string;
  readonly reportedAtMs: bigint;
  readonly jobs: readonly { readonly activeTargets: number }[];
}

/** The Redis primaries of a shared store, as one broker sees them. */
interface SharedStore {
  readonly nodeId: string;
  readonly servers: readonly {
    readonly name: string;
    readonly replicas: number;
    readonly replicaNames: readonly string[];
  }[];
}

/** What the cluster lacks without one machine, in addition to the brokers that are down already. */
export interface MachineLoss {
  /** If all brokers are on one machine, each is listed by its id instead. */
  readonly machine: string;
  readonly nodeIds: readonly string[];
  /** `host:port` of its Redis primaries and replicas. */
  readonly redisServers: readonly string[];
  /** The fewest copies that any sample may have left; undefined if the servers of a shared store are not known. */
  readonly copiesLeft: number | undefined;
  readonly keepsMajority: boolean;
  /** The targets of its agents that others of their group take over, and those that have no other agent. Undefined if not known. */
  readonly targets: { readonly moved: number; readonly unscraped: number } | undefined;
  /** Whether no other broker that responds has the CA's key; undefined if not known. */
  readonly hasOnlyKey: boolean | undefined;
}

/** An agent that has not reported for this long takes over nothing. */
const agentSilentMsMax = 120_000;

/** @param others - each part is absent if the caller may not read it, or got no response */
export function machineLossesOf(
  { brokers, copies }: ClusterLayout,
  others: {
    readonly nowMs: number;
    readonly scrapers?: readonly Scraper[] | undefined;
    readonly signers?: { readonly nodeIds: readonly string[] } | undefined;
    readonly store?: SharedStore | undefined;
  },
): MachineLoss[] {
  const { nowMs, signers } = others;
  const scrapers = others.scrapers?.filter(
    ({ reportedAtMs }) => nowMs - Number(reportedAtMs) < agentSilentMsMax,
  );
  const running = brokers.filter(({ isUp }) => isUp);
  const isOneMachine = new Set(brokers.map(({ machine }) => machine)).size === 1;
  const nameOf = ({ machine, nodeId }: ClusterLayout["brokers"][number]): string =>
    isOneMachine ? nodeId : machine;
  const shards = copies === undefined && others.store !== undefined ? shardsOf(others.store, brokers) : [];
  const servers = shards.flat();
  return [...new Set([...running.map(nameOf), ...servers.map(({ machine }) => machine)])].map((machine) => {
    const nodeIds = running
      .filter((broker) => nameOf(broker) === machine || broker.machine === machine)
      .map(({ nodeId }) => nodeId);
    const serversLeft = shards.map((shard) => shard.filter((server) => server.machine !== machine).length);
    const sharedCopiesLeft = shards.length === 0 ? undefined : Math.min(...serversLeft);
    const gone = brokers.filter(({ nodeId, isUp }) => !isUp || nodeIds.includes(nodeId));
    const voters = (some: typeof brokers): number => some.filter(({ isVoter }) => isVoter).length;
    // An agent's id is the machine's name, with or without its domain.
    const isHere = ({ hostId }: Scraper): boolean =>
      nodeIds.includes(hostId) || `${machine}.`.startsWith(`${hostId}.`) || hostId.startsWith(`${machine}.`);
    const targets = { moved: 0, unscraped: 0 };
    for (const { scrapeGroup, jobs } of scrapers?.filter(isHere) ?? []) {
      const hasOthers =
        scrapeGroup !== "" && scrapers!.some((other) => other.scrapeGroup === scrapeGroup && !isHere(other));
      for (const { activeTargets } of jobs) targets[hasOthers ? "moved" : "unscraped"] += activeTargets;
    }
    const hasKey = signers?.nodeIds.some((id) => nodeIds.includes(id));
    const hasOnlyKey = hasKey && signers!.nodeIds.every((id) => nodeIds.includes(id));
    return {
      machine,
      nodeIds,
      redisServers: servers.filter((server) => server.machine === machine).map(({ name }) => name),
      copiesLeft:
        copies === undefined
          ? sharedCopiesLeft
          : Math.max(0, copies - gone.filter(({ hasData }) => hasData).length),
      keepsMajority: 2 * (voters(brokers) - voters(gone)) > voters(brokers),
      targets: scrapers && targets,
      hasOnlyKey,
    };
  });
}

/** Returns the servers of each shard with their machines, or none if a broker of an older release has not named the replicas. */
function shardsOf(
  { nodeId, servers }: SharedStore,
  brokers: ClusterLayout["brokers"],
): { readonly name: string; readonly machine: string }[][] {
  if (servers.some(({ replicas, replicaNames }) => replicas > replicaNames.length)) return [];
  const machineOf = (name: string): string => {
    const host = name.replace(/:\d+$/, "").replace(/^\[|\]$/g, "");
    const isLocal = ["localhost", "127.0.0.1", "::1"].includes(host) || host.startsWith("/");
    const isHere = (broker: ClusterLayout["brokers"][number]): boolean =>
      isLocal
        ? broker.nodeId === nodeId
        : `${broker.machine}.`.startsWith(`${host}.`) || host.startsWith(`${broker.machine}.`);
    return brokers.find(isHere)?.machine ?? host;
  };
  return servers.map(({ name, replicaNames }) =>
    [name, ...replicaNames].map((each) => ({ name: each, machine: machineOf(each) })),
  );
}
