import type { ConfChangeStep } from "../conf-change.ts";
import type { NodeId } from "../entry.ts";
import type { SeededRandom } from "./seeded-random.ts";
import type { SimDiskState } from "./sim-disk.ts";

/** The shape of a partition. */
export type PartitionShape = "split" | "isolate" | "oneWayIn" | "oneWayOut" | "bridge" | "ring";

/** A placeholder for whichever node is the leader when the fault is injected. */
export const LEADER: NodeId = "leader";

/**
 * A fault, or an action of an operator, at a time. Plain data. Each is independent and ends after `forMs`, so that any of them
 * can be removed from a run.
 */
export type Fault =
  /** A power failure. */
  | { readonly kind: "crash"; readonly atMs: number; readonly forMs: number; readonly node: NodeId }
  /** A clean stop and restart. */
  | { readonly kind: "stop"; readonly atMs: number; readonly forMs: number; readonly node: NodeId }
  /** A power failure, after which the node starts at another address. */
  | { readonly kind: "move"; readonly atMs: number; readonly forMs: number; readonly node: NodeId }
  /** The process is suspended (SIGSTOP). */
  | { readonly kind: "pause"; readonly atMs: number; readonly forMs: number; readonly node: NodeId }
  /** The disk is lost and replaced by an empty one. */
  | { readonly kind: "wipe"; readonly atMs: number; readonly forMs: number; readonly node: NodeId }
  /** A node is removed and later added again. If `wiped` is set, it also loses its disk. */
  | {
      readonly kind: "replace";
      readonly atMs: number;
      readonly forMs: number;
      readonly node: NodeId;
      readonly wiped: boolean;
    }
  | {
      readonly kind: "disk";
      readonly atMs: number;
      readonly forMs: number;
      readonly node: NodeId;
      readonly state: SimDiskState;
    }
  | {
      readonly kind: "skew";
      readonly atMs: number;
      readonly node: NodeId;
      readonly offsetMs: number;
      readonly rate: number;
    }
  | {
      readonly kind: "partition";
      readonly atMs: number;
      readonly forMs: number;
      readonly shape: PartitionShape;
      /** All nodes, in the order that `cutLinks` applies the shape to. */
      readonly nodes: readonly NodeId[];
      /** How many of the first nodes are on the separated side. */
      readonly apart: number;
      /** Whether the current leader is moved to the front of `nodes`. */
      readonly aimed: boolean;
    }
  /** Nodes' links are stalled one by one, and reopened in a different order (FoundationDB's swizzle-clogging). */
  | {
      readonly kind: "swizzle";
      readonly atMs: number;
      readonly forMs: number;
      readonly nodes: readonly NodeId[];
      readonly opening: readonly NodeId[];
    }
  | { readonly kind: "transfer"; readonly atMs: number; readonly node: NodeId }
  /** The leader promotes a node, if that is a learner. */
  | { readonly kind: "promote"; readonly atMs: number; readonly node: NodeId }
  | { readonly kind: "change"; readonly atMs: number; readonly steps: readonly ConfChangeStep[] }
  | { readonly kind: "snapshot"; readonly atMs: number; readonly node: NodeId };

export type FaultKind = Fault["kind"];

/** All kinds, in the order in which they are drawn. */
export const faultKinds: readonly FaultKind[] = [
  "crash",
  "stop",
  "pause",
  "wipe",
  "replace",
  "disk",
  "skew",
  "partition",
  "swizzle",
  "transfer",
  "change",
  "snapshot",
  "promote",
  "move",
];

/**
 * Draws the faults of a run.
 *
 * @param gapMsMean - mean time between two faults of each kind; omitted kinds do not occur
 * @returns ascending by time
 */
export function drawFaults(
  random: SeededRandom,
  gapMsMean: Readonly<Partial<Record<FaultKind, number>>>,
  nodes: readonly NodeId[],
  horizonMs: number,
): Fault[] {
  const faults: Fault[] = [];
  for (const kind of faultKinds) {
    const gap = gapMsMean[kind];
    if (gap === undefined) {
      continue;
    }
    const own = random.stream(kind);
    for (let atMs = own.exponential(gap); atMs < horizonMs; atMs += own.exponential(gap)) {
      faults.push(drawFault(own, kind, Math.round(atMs), nodes));
    }
  }
  return faults.sort((a, b) => a.atMs - b.atMs);
}

function drawFault(random: SeededRandom, kind: FaultKind, atMs: number, nodes: readonly NodeId[]): Fault {
  const aimed = random.chance(0.35);
  const one = random.pick(nodes);
  const node = aimed ? LEADER : one;
  switch (kind) {
    case "crash":
    case "stop":
    case "move":
      return { kind, atMs, forMs: duration(random, 3000), node };
    case "pause":
      return { kind, atMs, forMs: duration(random, 5000), node };
    case "wipe":
      return { kind, atMs, forMs: duration(random, 2000), node };
    case "replace":
      return { kind, atMs, forMs: duration(random, 1000), node: one, wiped: random.chance(0.7) };
    case "disk":
      return {
        kind,
        atMs,
        forMs: duration(random, 4000),
        node,
        state: random.pick(["slow", "slow", "full", "failing", "hung"]),
      };
    case "skew":
      return {
        kind,
        atMs,
        node,
        offsetMs: Math.round(random.between(-5000, 5000)),
        rate: random.between(0.9, 1.1),
      };
    case "partition":
      return {
        kind,
        atMs,
        forMs: duration(random, random.pick([1500, 5000])),
        shape: random.pick(["split", "isolate", "oneWayIn", "oneWayOut", "bridge", "ring"]),
        nodes: random.shuffle(nodes),
        apart: 1 + random.below(Math.max(1, nodes.length - 1)),
        aimed,
      };
    case "swizzle": {
      const some = random.shuffle(nodes).slice(0, 1 + random.below(nodes.length));
      return { kind, atMs, forMs: duration(random, 3000), nodes: some, opening: random.shuffle(some) };
    }
    case "transfer":
    case "promote":
      return { kind, atMs, node: one };
    case "snapshot":
      return { kind, atMs, node };
    case "change":
      return { kind, atMs, steps: drawChange(random, nodes) };
    default:
      return kind satisfies never;
  }
}

function drawChange(random: SeededRandom, nodes: readonly NodeId[]): ConfChangeStep[] {
  const count = random.chance(0.6) ? 1 : 1 + random.below(3);
  return random
    .shuffle(nodes)
    .slice(0, count)
    .map((id) => ({ kind: random.pick(["addVoter", "addVoter", "addLearner", "remove"] as const), id }));
}

/** Draws an exponentially distributed duration: usually short, occasionally long. */
function duration(random: SeededRandom, meanMs: number): number {
  return Math.round(20 + random.exponential(meanMs));
}

/**
 * The directed links that a partition cuts.
 *
 * - `split`: no messages between the two sides;
 * - `isolate`: no messages to or from the first node;
 * - `oneWayIn`, `oneWayOut`: no messages to, or from, one side;
 * - `bridge`: two halves, and one node that is connected to both;
 * - `ring`: each node is only connected to its neighbours.
 */
export function cutLinks(shape: PartitionShape, nodes: readonly NodeId[], apart: number): [NodeId, NodeId][] {
  const place = new Map(nodes.map((id, at) => [id, at]));
  const isCut = (from: number, to: number): boolean => {
    const fromApart = from < apart;
    const toApart = to < apart;
    switch (shape) {
      case "split":
        return fromApart !== toApart;
      case "isolate":
        return from === 0 || to === 0;
      case "oneWayIn":
        return !fromApart && toApart;
      case "oneWayOut":
        return fromApart && !toApart;
      case "bridge":
        return from !== 0 && to !== 0 && from % 2 !== to % 2;
      case "ring": {
        const distance = Math.abs(from - to);
        return distance > 1 && distance < nodes.length - 1;
      }
      default:
        return shape satisfies never;
    }
  };
  return nodes.flatMap((from) =>
    nodes
      .filter((to) => to !== from && isCut(place.get(from)!, place.get(to)!))
      .map((to): [NodeId, NodeId] => [from, to]),
  );
}
