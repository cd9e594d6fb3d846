import { isAddress } from "./arguments.ts";
import type { NodeId } from "./entry.ts";
import { RaftError } from "./errors.ts";

/**
 * A membership. While `votersOutgoing` is not empty it is *joint* (§6): elections and commits then need a majority of
 * `voters` and a majority of `votersOutgoing`.
 *
 * All lists are sorted and without duplicates, so equal memberships are equal as JSON.
 */
export interface ConfState {
  /** Members with a vote in elections and commits. Empty only in a server that does not know its cluster yet. */
  readonly voters: readonly NodeId[];
  /** Members that receive the log without a vote. Disjoint from `voters` and `votersOutgoing`. */
  readonly learners: readonly NodeId[];
  /** The voters before the current change; empty when there is none. */
  readonly votersOutgoing: readonly NodeId[];
  /** Voters of `votersOutgoing` that become learners when the joint membership ends. */
  readonly learnersNext: readonly NodeId[];
  /** The addresses of those members that have one. Absent if none has. */
  readonly addresses?: Readonly<Record<NodeId, string>>;
}

/** The membership of a new server. */
export const emptyConfState: ConfState = Object.freeze({
  voters: Object.freeze([]),
  learners: Object.freeze([]),
  votersOutgoing: Object.freeze([]),
  learnersNext: Object.freeze([]),
});

/** Whether a change of voters is in progress. */
export function isJoint(conf: ConfState): boolean {
  return conf.votersOutgoing.length > 0;
}

/** Whether `id` has a vote, in either half of a joint membership. */
export function isVoter(conf: ConfState, id: NodeId): boolean {
  return conf.voters.includes(id) || conf.votersOutgoing.includes(id);
}

/** Whether `id` is a member. */
export function isMember(conf: ConfState, id: NodeId): boolean {
  return isVoter(conf, id) || conf.learners.includes(id);
}

/** Every member once, sorted. */
export function membersOf(conf: ConfState): NodeId[] {
  return [...new Set([...conf.voters, ...conf.votersOutgoing, ...conf.learners])].sort();
}

/** Returns the address that a membership records for a node. */
export function addressIn({ addresses }: Pick<ConfState, "addresses">, id: NodeId): string | undefined {
  return addresses !== undefined && Object.hasOwn(addresses, id) ? addresses[id] : undefined;
}

/** Returns a membership with other addresses. It keeps only those of its members. */
export function withAddresses(conf: ConfState, addresses: ConfState["addresses"]): ConfState {
  const { addresses: _, ...lists } = conf;
  if (addresses === undefined) return lists;
  const known = membersOf(conf).filter((id) => Object.hasOwn(addresses, id));
  if (known.length === 0) return lists;
  return { ...lists, addresses: Object.fromEntries(known.map((id) => [id, addresses[id]!])) };
}

/** Whether two memberships are the same. */
export function sameConf(a: ConfState, b: ConfState): boolean {
  return (
    LISTS.every((list) => a[list].length === b[list].length && a[list].every((id, i) => id === b[list][i])) &&
    (a.addresses === b.addresses || membersOf(a).every((id) => addressIn(a, id) === addressIn(b, id)))
  );
}

/**
 * The bytes of a `config` entry: JSON with a version, fields in fixed order. Equal memberships give equal bytes. Releases before 0.6
 * ignore the addresses.
 */
export function encodeConfState(conf: ConfState): Uint8Array {
  const { voters, learners, votersOutgoing, learnersNext, addresses } = withAddresses(conf, conf.addresses);
  return encoder.encode(
    JSON.stringify({ version: 1, voters, learners, votersOutgoing, learnersNext, addresses }),
  );
}

/**
 * Decodes the bytes of {@link encodeConfState}.
 *
 * @throws {RaftError} RAFT_MALFORMED when the bytes are not a membership of a known version
 */
export function decodeConfState(bytes: Uint8Array): ConfState {
  let value: unknown;
  try {
    value = JSON.parse(decoder.decode(bytes));
  } catch (cause) {
    throw new RaftError("RAFT_MALFORMED", "the membership is not valid JSON", { cause });
  }
  if (typeof value !== "object" || value === null || (value as { version?: unknown }).version !== 1) {
    throw new RaftError("RAFT_MALFORMED", "expected a membership of version 1");
  }
  const lists = value as Record<string, unknown>;
  const [voters, learners, votersOutgoing, learnersNext] = LISTS.map((name) => {
    const list = lists[name];
    if (!Array.isArray(list) || !list.every((id) => typeof id === "string" && id.length > 0)) {
      throw new RaftError("RAFT_MALFORMED", `expected ${name} to be a list of node ids`);
    }
    return [...new Set(list as string[])].sort();
  });
  const { addresses = {} } = lists;
  if (typeof addresses !== "object" || addresses === null || !Object.values(addresses).every(isAddress)) {
    throw new RaftError("RAFT_MALFORMED", "expected addresses to be an object with an address for each id");
  }
  return withAddresses(
    { voters: voters!, learners: learners!, votersOutgoing: votersOutgoing!, learnersNext: learnersNext! },
    addresses as Record<NodeId, string>,
  );
}

const LISTS = ["voters", "learners", "votersOutgoing", "learnersNext"] as const;
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true });
