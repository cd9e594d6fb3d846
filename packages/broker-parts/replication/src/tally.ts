import type { Durability, WriteFate } from "@mon/store";
import type { WriteTargets } from "./topology.ts";

/** The answers about one fragment, of the members that it was sent to under one epoch. */
export class Tally {
  readonly #electorates: readonly Electorate[];
  #durability: Durability = "fsync";
  readonly #refused = new Set<number>();
  #rejected: Extract<WriteFate, { status: "rejected" }> | undefined;
  #retry: Extract<WriteFate, { status: "retry" }> | undefined;
  #mayRepeat = false;

  /** @param targets - a majority of each of them has to have the fragment */
  constructor(targets: readonly Pick<WriteTargets, "nodeIds" | "quorum">[]) {
    this.#electorates = targets.map(({ nodeIds, quorum }) => ({
      nodeIds,
      quorum,
      copies: 0,
      pending: nodeIds.length,
    }));
  }

  /** Counts the answer of a member that it was sent to. */
  add(nodeId: string, fate: WriteFate): void {
    for (const electorate of this.#electorates) {
      if (!electorate.nodeIds.includes(nodeId)) continue;
      electorate.pending--;
      if (fate.status === "stored") electorate.copies++;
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

  /** A member did not take part: it has a newer epoch, or does not answer. When the fragment is sent again it goes elsewhere. */
  addAbsent(nodeId: string, fate: Extract<WriteFate, { status: "retry" }>): void {
    this.add(nodeId, fate);
    this.#mayRepeat = true;
  }

  /** Whether no further reply can change the fate. */
  get isDecided(): boolean {
    return (
      this.#isStored || this.#electorates.some(({ copies, pending, quorum }) => copies + pending < quorum)
    );
  }

  /** Whether it is not stored, and might be if it were sent again now. */
  get mayRepeat(): boolean {
    return this.#mayRepeat && !this.#isStored;
  }

  /** The fragment's fate, once that is decided; `copies` are those of the first majority that it was to reach. */
  get fate(): WriteFate {
    if (!this.#isStored) return this.#retry ?? this.#rejected!;
    const refusedSamples = [...this.#refused].sort((a, b) => a - b);
    return {
      status: "stored",
      durability: this.#durability,
      copies: this.#electorates[0]!.copies,
      ...(refusedSamples.length > 0 ? { refusedSamples } : {}),
    };
  }

  get #isStored(): boolean {
    return this.#electorates.every(({ copies, quorum }) => copies >= quorum);
  }
}

/** How the members of one ring have answered. */
interface Electorate extends Pick<WriteTargets, "nodeIds" | "quorum"> {
  copies: number;
  pending: number;
}

const strength = ["queued", "memory", "process", "fsync"] as const satisfies Durability[];

function weaker(a: Durability, b: Durability): Durability {
  return strength.indexOf(a) < strength.indexOf(b) ? a : b;
}
