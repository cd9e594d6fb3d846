import { originOf } from "./state/cluster-state.ts";

/** The identity that a broker reports to other brokers. */
export interface PeerIdentity {
  readonly nodeId: string;
  /** A random id that is created with the broker's data directory. */
  readonly incarnation: string;
  /** Empty while it is in no cluster. */
  readonly clusterId: string;
  /** Whether it is about to form a cluster. */
  readonly isForming: boolean;
  /** The epoch of the ring that it knows; 0 when it knows none. */
  readonly ringEpoch: number;
}

/** One entry of the configured peer list. */
export interface ListedPeer {
  readonly name: string;
  /** The brokers that responded: several if the name resolves to several addresses, and none if it is unreachable. */
  readonly answers: readonly PeerIdentity[];
  /** Whether all addresses of the name have answered. */
  readonly isComplete: boolean;
}

/** What a broker in no cluster knows when it decides whether to form one. */
export interface FormationSituation {
  /** This broker's incarnation. */
  readonly incarnation: string;
  /** Whether this broker was already announcing its claim to form the cluster when it began to ask the others. */
  readonly isForming: boolean;
  /** The configured peer list, in order, with the responses. */
  readonly peers: readonly ListedPeer[];
}

/** What to do next while there may be no cluster. */
export type FormationStep =
  | { readonly kind: "form" }
  /** Announce a claim to form the cluster, and ask the others again. */
  | { readonly kind: "claim" }
  /** Withdraw any claim, and ask again later. */
  | { readonly kind: "wait"; readonly reason: string };

/**
 * Decides whether a broker without a cluster forms one. The first broker of the list does, once all others report that they have
 * none.
 *
 * Two brokers can both be first if their lists differ. So each announces a claim before it asks the others, and forms the cluster
 * only if it sees no other claim. Of two brokers that list each other, at least one sees the other's claim, and the one with the
 * larger incarnation waits.
 */
export function nextFormationStep({ incarnation, isForming, peers }: FormationSituation): FormationStep {
  const missing = peers.filter(({ isComplete }) => !isComplete).map(({ name }) => name);
  const others = peers.flatMap(({ answers }) => answers).filter((peer) => peer.incarnation !== incarnation);
  const member = others.find(({ clusterId }) => clusterId !== "");
  if (member !== undefined) return wait(`${member.nodeId} is in a cluster already`);
  const [first] = peers;
  if (first !== undefined && !first.answers.some((peer) => peer.incarnation === incarnation))
    return wait(`${first.name}, the first of the list, has to form the cluster`);
  if (missing.length > 0)
    return wait(
      `no answer from ${missing.join(", ")}, which may be in a cluster: one is formed when all of the list answer`,
    );
  const claims = others.filter((peer) => peer.isForming);
  const winner = claims.find((peer) => peer.incarnation < incarnation);
  if (winner !== undefined) return wait(`${winner.nodeId} is about to form the cluster`);
  return { kind: isForming && claims.length === 0 ? "form" : "claim" };
}

function wait(reason: string): FormationStep {
  return { kind: "wait", reason };
}

/**
 * Whether a member was left behind by a recovery, in which another broker continued alone and added a suffix to the cluster id.
 * If both ids have a suffix, the later recovery has the higher ring epoch, because each recovery skips epochs.
 */
export function isLeftBehind(
  own: Pick<PeerIdentity, "clusterId" | "ringEpoch">,
  other: Pick<PeerIdentity, "clusterId" | "ringEpoch">,
): boolean {
  const origin = originOf(own.clusterId);
  if (other.clusterId === own.clusterId || other.clusterId === origin) return false;
  if (originOf(other.clusterId) !== origin) return false;
  return own.clusterId === origin || (own.ringEpoch > 0 && other.ringEpoch > own.ringEpoch);
}
