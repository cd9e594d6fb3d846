import { SeededRandom } from "@mon/raft/testing";

/** The kinds of fault that can be injected. */
export const faultKinds = [
  "kill",
  "pause",
  "partition",
  "full-disk",
  "transfer",
  "membership",
  "snapshot",
] as const;
export type FaultKind = (typeof faultKinds)[number];

/**
 * `halves` splits the cluster in two, and `isolated` cuts one member off in both directions. A `mute` member cannot send, and
 * a `deaf` one cannot receive. In a `ring`, members reach only their neighbours.
 */
export const partitionShapes = ["halves", "isolated", "mute", "deaf", "ring"] as const;
export type PartitionShape = (typeof partitionShapes)[number];

/** One temporary fault. Members are identified by their index in the list of processes. */
export interface Fault {
  readonly kind: FaultKind;
  /** The start time, relative to the start of the load. */
  readonly atMs: number;
  readonly durationMs: number;
  /** Whether the leader at that time replaces one of the `victims`. */
  readonly hitsLeader: boolean;
  readonly victims: readonly number[];
  readonly shape: PartitionShape;
}

/** The parameters of a random fault schedule. */
export interface FaultScheduleOptions {
  readonly seed: number;
  readonly members: number;
  readonly durationMs: number;
  /** The kinds of fault that are possible on this machine. */
  readonly kinds: readonly FaultKind[];
}

/** The relative frequency of each kind. More disruptive faults are more frequent. */
const weights: Readonly<Record<FaultKind, number>> = {
  kill: 4,
  pause: 3,
  partition: 5,
  "full-disk": 2,
  transfer: 2,
  membership: 3,
  snapshot: 1,
};

/** Generates the faults of a seed, in time order. They may overlap. */
export function drawSchedule({ durationMs, kinds, members, seed }: FaultScheduleOptions): Fault[] {
  const random = new SeededRandom(seed, "faults");
  const weightedKinds = kinds.flatMap((kind) => Array.from({ length: weights[kind] }, () => kind));
  const faults: Fault[] = [];
  for (let atMs = random.between(200, 800); atMs < durationMs * 0.85; atMs += random.between(800, 2_800)) {
    const order = random.shuffle(Array.from({ length: members }, (_, place) => place));
    // Occasionally the fault hits all members. The cluster then stops, and must recover afterwards.
    const count = random.chance(0.1) ? members : 1 + random.below(Math.ceil(members / 2));
    faults.push({
      kind: random.pick(weightedKinds),
      atMs: Math.round(atMs),
      durationMs: Math.round(random.between(300, 2_000)),
      hitsLeader: random.chance(0.5),
      victims: order.slice(0, count),
      shape: random.pick(partitionShapes),
    });
  }
  return faults;
}

/** The ordered pairs of members that a partition cuts. */
export function cutsOf(shape: PartitionShape, ids: readonly string[], victims: readonly string[]) {
  const cuts: (readonly [string, string])[] = [];
  const last = ids.length - 1;
  for (const [at, from] of ids.entries()) {
    for (const [to, target] of ids.entries()) {
      if (from === target) continue;
      const isCut = {
        halves: victims.includes(from) !== victims.includes(target),
        isolated: from === victims[0] || target === victims[0],
        mute: from === victims[0],
        deaf: target === victims[0],
        ring: ids.length > 3 ? ![1, last].includes(Math.abs(at - to)) : from === victims[0] && at + 1 === to,
      }[shape];
      if (isCut) cuts.push([from, target]);
    }
  }
  return cuts;
}
