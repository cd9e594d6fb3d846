import type { Durability, Fragment, WriteFate } from "@mon/store";
import { type ValueConflict, withoutSamples } from "@mon/store/internal";
import { judgeConflicts } from "./conflicting-copies.ts";
import { spansZones, type WriteTargets } from "./topology.ts";

const none: readonly ValueConflict[] = [];

/** Counts the replies to the write of one fragment under one epoch, and decides its result. */
export class Tally {
  readonly #rings: readonly RingTally[];
  #durability: Durability = "fsync";
  readonly #refused = new Set<number>();
  /** For each member that has stored the fragment, the values that it has kept out. */
  readonly #conflicts: (readonly ValueConflict[])[] = [];
  #hasConflicts = false;
  #memoryReason: string | undefined;
  #rejected: Extract<WriteFate, { status: "rejected" }> | undefined;
  #retry: Extract<WriteFate, { status: "retry" }> | undefined;
  #mayRepeat = false;
  /** The ascending indexes of the samples that {@link narrow} has left out. */
  #omitted: readonly number[] | undefined;

  /** @param targets - one entry for each ring; the fragment needs a quorum in all of them */
  constructor(targets: readonly Pick<WriteTargets, "nodeIds" | "quorum" | "zoneOf">[]) {
    this.#rings = targets.map(({ nodeIds, quorum, zoneOf }) => ({
      quorum,
      zoneOf,
      stored: [],
      possible: nodeIds,
    }));
  }

  /** Counts the reply of a member. */
  add(nodeId: string, reply: WriteFate): void {
    const fate = this.#omitted === undefined ? reply : widened(reply, this.#omitted);
    for (const ring of this.#rings) {
      if (!ring.possible.includes(nodeId)) continue;
      if (fate.status === "stored") ring.stored.push(nodeId);
      else ring.possible = ring.possible.filter((id) => id !== nodeId);
    }
    switch (fate.status) {
      case "stored":
        this.#durability = weaker(this.#durability, fate.durability);
        for (const place of fate.refusedSamples ?? []) this.#refused.add(place);
        this.#memoryReason ??= fate.memoryReason;
        this.#conflicts.push(fate.conflicts ?? none);
        this.#hasConflicts ||= fate.conflicts !== undefined;
        return;
      case "retry":
        this.#retry = fate;
        return;
      case "rejected":
        this.#rejected = fate;
        return;
      default:
        fate satisfies never;
    }
  }

  /** Counts a member that has a newer epoch or is unavailable. Another round may succeed, because it picks its targets again. */
  addAbsent(nodeId: string, fate: Extract<WriteFate, { status: "retry" }>): void {
    this.add(nodeId, fate);
    this.#mayRepeat = true;
  }

  /**
   * Returns what the other members get after the first has replied: the samples that it has not refused. Their replies must then refer
   * to that fragment.
   *
   * @returns undefined if the fragment cannot be stored in this round, which decides the result
   */
  narrow(fragment: Fragment): Fragment | undefined {
    if (this.#rejected?.refusedSamples !== undefined) for (const ring of this.#rings) ring.possible = [];
    if (this.#hasFailed) return undefined;
    if (this.#refused.size === 0) return fragment;
    this.#omitted = ascending(this.#refused);
    return { ...withoutSamples(fragment, this.#omitted), conflictCheck: fragment.conflictCheck };
  }

  /** Whether no further reply can change the result. A conflict needs all replies, because any member may have stored the value. */
  get isDecided(): boolean {
    if (this.#isStored)
      return (
        !this.#hasConflicts || this.#rings.every(({ stored, possible }) => stored.length === possible.length)
      );
    return this.#hasFailed;
  }

  /** Whether the fragment is not stored, but an immediate retry might succeed. */
  get mayRepeat(): boolean {
    return this.#mayRepeat && !this.#isStored;
  }

  /** Whether the fragment is stored, but must be written again without a check; see {@link judgeConflicts}. */
  get isOverruled(): boolean {
    return this.#hasConflicts && this.#isStored && judgeConflicts(this.#conflicts).isOverruled;
  }

  /** The result, valid once `isDecided`. `copies` counts the copies in the first ring of the targets. */
  get fate(): WriteFate {
    if (!this.#isStored) return this.#retry ?? this.#rejected!;
    const refusedSamples = ascending(this.#refused);
    const conflicts = this.#hasConflicts ? judgeConflicts(this.#conflicts).conflicts : none;
    return {
      status: "stored",
      durability: this.#durability,
      copies: this.#rings[0]!.stored.length,
      ...(refusedSamples.length > 0 ? { refusedSamples } : {}),
      ...(this.#memoryReason === undefined ? {} : { memoryReason: this.#memoryReason }),
      ...(conflicts.length > 0 ? { conflicts } : {}),
    };
  }

  get #hasFailed(): boolean {
    return this.#rings.some((ring) => !isQuorum(ring.possible, ring));
  }

  get #isStored(): boolean {
    return this.#rings.every((ring) => isQuorum(ring.stored, ring));
  }
}

/** The replies from the members of one ring. */
interface RingTally extends Pick<WriteTargets, "quorum" | "zoneOf"> {
  /** The members that have the fragment on disk. */
  readonly stored: string[];
  /** These, and the members that have not replied yet. */
  possible: readonly string[];
}

function isQuorum(nodeIds: readonly string[], { quorum, zoneOf }: RingTally): boolean {
  return nodeIds.length >= quorum && (zoneOf === undefined || spansZones(nodeIds, zoneOf));
}

/** Converts the result for a fragment without some samples into the result for the whole fragment, in which those are refused. */
function widened(fate: WriteFate, omitted: readonly number[]): WriteFate {
  if (fate.status === "retry") return fate;
  const skipped = new Set(omitted);
  const places: number[] = [];
  const placeOf = (index: number): number => {
    for (let place = (places.at(-1) ?? -1) + 1; places.length <= index; place++)
      if (!skipped.has(place)) places.push(place);
    return places[index]!;
  };
  const refused = fate.refusedSamples && {
    refusedSamples: ascending([...omitted, ...fate.refusedSamples.map(placeOf)]),
  };
  if (fate.status === "rejected" || fate.conflicts === undefined) return { ...fate, ...refused };
  return {
    ...fate,
    ...refused,
    conflicts: fate.conflicts.map((one) => ({ ...one, index: placeOf(one.index) })),
  };
}

function ascending(indexes: Iterable<number>): number[] {
  return [...indexes].sort((a, b) => a - b);
}

const strength = ["queued", "memory", "process", "fsync"] as const satisfies Durability[];

function weaker(a: Durability, b: Durability): Durability {
  return strength.indexOf(a) < strength.indexOf(b) ? a : b;
}
