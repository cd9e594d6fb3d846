import { originOf } from "./state/cluster-state.ts";

/** Who a broker is, as it answers when another asks. */
export interface PeerIdentity {
  readonly nodeId: string;
  /** Drawn with its data directory. */
  readonly incarnation: string;
  /** Empty while it is in no cluster. */
  readonly clusterId: string;
  /** Whether it is about to form a cluster. */
  readonly isForming: boolean;
  /** The epoch of the ring that it knows; 0 when it knows none. */
  readonly ringEpoch: number;
}

/** A broker as the list of brokers names it. */
export interface ListedPeer {
  readonly name: string;
  /** The brokers that answered there: several when the name stands for more than one, none when it cannot be reached. */
  readonly answers: readonly PeerIdentity[];
  /** Whether all addresses of the name have answered. */
  readonly isComplete: boolean;
}

/** What a broker in no cluster knows when it decides whether to form one. */
export interface FormationSituation {
  /** Its own. */
  readonly incarnation: string;
  /** Whether it has answered that it is about to form a cluster since before it asked the others. */
  readonly isForming: boolean;
  /** The list that all brokers are given, in its order, with what they answered. */
  readonly peers: readonly ListedPeer[];
}

/** What to do next while there may be no cluster. */
export type FormationStep =
  | { readonly kind: "form" }
  /** Answer that it is about to form a cluster, and ask the others again. */
  | { readonly kind: "claim" }
  /** Answer that it is not, and ask again later. */
  | { readonly kind: "wait"; readonly reason: string };

/**
 * Decides whether a broker that is in no cluster forms one: the first of the list does, when all others answer that they are in none.
 *
 * Two brokers can both be the first when their lists differ. So each answers that it is about to form a cluster before it asks the
 * others, and forms it only when no other answers the same. Of two that name each other at least one sees the other's claim, and the
 * one with the larger incarnation waits.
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
 * Whether a member was left behind by a recovery: another broker continued alone, in a cluster whose id is the same with a mark behind
 * it. When both ids have a mark, the later recovery has the later ring, since each skips epochs.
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
