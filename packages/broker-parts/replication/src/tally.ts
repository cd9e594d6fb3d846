import type { Durability, WriteFate } from "@mon/store";
import type { WriteTargets } from "./topology.ts";

/** Counts the replies to the write of one fragment under one epoch, and decides its result. */
export class Tally {
  readonly #rings: readonly RingTally[];
  #durability: Durability = "fsync";
  readonly #refused = new Set<number>();
  #rejected: Extract<WriteFate, { status: "rejected" }> | undefined;
  #retry: Extract<WriteFate, { status: "retry" }> | undefined;
  #mayRepeat = false;

  /** @param targets - one entry for each ring; the fragment needs a quorum in all of them */
  constructor(targets: readonly Pick<WriteTargets, "nodeIds" | "quorum">[]) {
    this.#rings = targets.map(({ nodeIds, quorum }) => ({
      nodeIds,
      quorum,
      copies: 0,
      pending: nodeIds.length,
    }));
  }

  /** Counts the reply of a member. */
  add(nodeId: string, fate: WriteFate): void {
    for (const ring of this.#rings) {
      if (!ring.nodeIds.includes(nodeId)) continue;
      ring.pending--;
      if (fate.status === "stored") ring.copies++;
    }
    switch (fate.status) {
      case "stored":
        this.#durability = weaker(this.#durability, fate.durability);
        for (const place of fate.refusedSamples ?? []) this.#refused.add(place);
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

  /** Whether no further reply can change the result. */
  get isDecided(): boolean {
    return this.#isStored || this.#rings.some(({ copies, pending, quorum }) => copies + pending < quorum);
  }

  /** Whether the fragment is not stored, but an immediate retry might succeed. */
  get mayRepeat(): boolean {
    return this.#mayRepeat && !this.#isStored;
  }

  /** The result, valid once `isDecided`. `copies` counts the copies in the first ring of the targets. */
  get fate(): WriteFate {
    if (!this.#isStored) return this.#retry ?? this.#rejected!;
    const refusedSamples = [...this.#refused].sort((a, b) => a - b);
    return {
      status: "stored",
      durability: this.#durability,
      copies: this.#rings[0]!.copies,
      ...(refusedSamples.length > 0 ? { refusedSamples } : {}),
    };
  }

  get #isStored(): boolean {
    return this.#rings.every(({ copies, quorum }) => copies >= quorum);
  }
}

/** The replies from the members of one ring. */
interface RingTally extends Pick<WriteTargets, "nodeIds" | "quorum"> {
  copies: number;
  pending: number;
}

const strength = ["queued", "memory", "process", "fsync"] as const satisfies Durability[];

function weaker(a: Durability, b: Durability): Durability {
  return strength.indexOf(a) < strength.indexOf(b) ? a : b;
}
