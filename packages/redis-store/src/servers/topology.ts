import type { ServerAddress } from "../wire/link.ts";
import { nameOf } from "./server-links.ts";
import { type Primary, slotCount } from "./servers.ts";
import { tagOf } from "./slot.ts";

/** A range of slots, both ends included. */
export type SlotRange = readonly [first: number, last: number];

export function hasSlot(ranges: readonly SlotRange[], slot: number): boolean {
  return ranges.some(([first, last]) => first <= slot && slot <= last);
}

export function primaryAt(address: ServerAddress, slots: readonly SlotRange[]): Primary {
  return { address, name: nameOf(address), slots, tag: tagOf(slots[0]![0]) };
}

/** A primary with its slots and replicas. */
export interface Shard {
  readonly primary: ServerAddress;
  readonly replicas: readonly ServerAddress[];
  /** The replicas that are down, and could be promoted when they are back. */
  readonly absentReplicas?: readonly ServerAddress[];
  /** Further addresses by which sentinels know some of `replicas`. A failover may choose any of them. */
  readonly replicaAliases?: readonly ServerAddress[];
  readonly slots: readonly SlotRange[];
}

/** The assignment of slots to servers, as one server sees it. */
export interface Topology {
  /** In order of their first slots; primaries without slots are left out. */
  readonly shards: readonly Shard[];
  /** Increases with each agreed change. A view with a lower epoch is out of date, unless the epochs were reset. */
  readonly epoch: number;
  /** Whether the server that answered is connected to a quorum, so that it would know of another primary. */
  readonly isAgreed: boolean;
}

const allSlots: readonly SlotRange[] = [[0, slotCount - 1]];

/** The topology of one primary that serves everything. */
export function singleShard(
  primary: ServerAddress,
  replicas: readonly ServerAddress[],
  { epoch, isAgreed }: Pick<Topology, "epoch" | "isAgreed">,
  { absentReplicas = [], replicaAliases = [] }: Pick<Shard, "absentReplicas" | "replicaAliases"> = {},
): Topology {
  const shard = {
    primary,
    replicas,
    ...(absentReplicas.length > 0 && { absentReplicas }),
    ...(replicaAliases.length > 0 && { replicaAliases }),
    slots: allSlots,
  };
  return { shards: [shard], epoch, isAgreed };
}

/**
 * Returns the host name or address of each node, by node id, from the reply to CLUSTER SLOTS. MOVED and ASK use the same hosts.
 * CLUSTER NODES has only IP addresses, which may be unreachable from here, and which certificates may not name.
 *
 * @param askedHost - used for a node that does not announce a host
 * @see https://redis.io/docs/latest/commands/cluster-slots/
 */
export function hostsFromSlots(reply: unknown, askedHost: string): ReadonlyMap<string, string> {
  // Each range has its first and last slot, then the host, port and id of each node.
  const ranges = reply as [number, number, ...[host: string | null, port: number, id: string][]][];
  const nodes = ranges.flatMap(([, , ...nodes]) => nodes);
  // `?` means that the node has announced no host name, so its address from CLUSTER NODES is used.
  return new Map(nodes.flatMap(([host, , id]) => (host === "?" ? [] : [[id, host || askedHost]])));
}

/**
 * Reads the reply to CLUSTER NODES: lines of id, address, flags, primary's id, ping, pong, epoch, link state, slots.
 *
 * @param askedHost - used for a node that does not know its own address
 * @param hosts - see {@link hostsFromSlots}
 * @returns the shards, ordered by their first slots
 * @see https://redis.io/docs/latest/commands/cluster-nodes/
 */
export function shardsFromNodes(
  text: string,
  askedHost: string,
  hosts: ReadonlyMap<string, string> = new Map(),
): Shard[] {
  const nodes = nodesFrom(text, askedHost, hosts);
  const shards: Shard[] = [];
  for (const node of nodes) {
    if (!node.flags.has("master") || node.slots.length === 0 || node.address === undefined) continue;
    const all = nodes.filter(({ primaryId }) => primaryId === node.id);
    const replicas = all.filter(
      ({ flags, isLinked }) => isLinked && !flags.has("fail") && !flags.has("fail?"),
    );
    const absentReplicas = all
      .filter((one) => !replicas.includes(one) && !one.flags.has("nofailover"))
      .flatMap(({ address }) => address ?? []);
    shards.push({
      primary: node.address,
      replicas: replicas.flatMap(({ address }) => address ?? []),
      ...(absentReplicas.length > 0 && { absentReplicas }),
      slots: node.slots,
    });
  }
  return shards.sort((a, b) => a.slots[0]![0] - b.slots[0]![0]);
}

/** A line of CLUSTER NODES. */
export interface ClusterNode {
  readonly id: string;
  readonly address: ServerAddress | undefined;
  readonly flags: ReadonlySet<string>;
  readonly primaryId: string;
  readonly epoch: number;
  readonly isLinked: boolean;
  readonly slots: readonly SlotRange[];
  /** The slots that it imports, and the id of the target of each slot that it migrates. Only a node's own line has them. */
  readonly importing: readonly number[];
  readonly migrating: ReadonlyMap<number, string>;
}

/** Returns all nodes in the reply to CLUSTER NODES. It has the parameters of {@link shardsFromNodes}. */
export function nodesFrom(
  text: string,
  askedHost: string,
  hosts: ReadonlyMap<string, string>,
): ClusterNode[] {
  const lines = text.split("\n").filter((line) => line !== "");
  const names = lines.flatMap((line) => {
    const [, id, name] = /^(\S+) [^ ,]*,([^ ,]+)/.exec(line) ?? [];
    return id === undefined ? [] : [[id, name!] as const];
  });
  // CLUSTER SLOTS omits the nodes without slots. They are called by their announced names if the others are.
  const usesNames = names.some(([id, name]) => hosts.get(id) === name);
  const allHosts = usesNames ? new Map([...names, ...hosts]) : hosts;
  return lines.map((line) => nodeFromLine(line, askedHost, allHosts));
}

function nodeFromLine(line: string, askedHost: string, hosts: ReadonlyMap<string, string>): ClusterNode {
  const [id = "", endpoint = "", flags = "", primaryId = "", , , epoch = "0", linkState = "", ...slots] =
    line.split(" ");
  // 127.0.0.1:30001@31001,hostname
  const [, host = "", port = ""] = /^(.*):(\d+)(?:@.*)?$/.exec(endpoint) ?? [];
  const flagSet = new Set(flags.split(","));
  const isMyself = flagSet.has("myself");
  const isKnown = port !== "" && port !== "0" && (host !== "" || isMyself) && !flagSet.has("noaddr");
  return {
    id,
    address: isKnown ? { host: hosts.get(id) ?? (host || askedHost), port: Number(port) } : undefined,
    flags: flagSet,
    primaryId,
    epoch: Number(epoch),
    isLinked: isMyself || linkState === "connected",
    // Entries in brackets describe slot migrations, not ownership.
    slots: slots
      .filter((slot) => !slot.startsWith("["))
      .map(rangeFrom)
      .sort((a, b) => a[0] - b[0]),
    importing: Array.from(line.matchAll(/\[(\d+)-<-/g), ([, slot]) => Number(slot)),
    migrating: new Map(
      Array.from(line.matchAll(/\[(\d+)->-(\w+)\]/g), ([, slot, target]) => [Number(slot), target!]),
    ),
  };
}

function rangeFrom(text: string): SlotRange {
  const [first, last = first] = text.split("-");
  return [Number(first), Number(last)];
}
