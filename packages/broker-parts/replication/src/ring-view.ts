import type { Clock } from "@mon/base";
import { epochOf, type Rings } from "./rings.ts";
import { Topology } from "./topology.ts";
import { UnderWay } from "./under-way.ts";

/**
 * The rings as one broker knows them. It follows the broker's own state machine, and takes newer rings from peers; its epoch only
 * rises. What changes without a new epoch may be older here than elsewhere: more members are asked then.
 */
export class RingView {
  /** The changes of this broker's store. */
  readonly underWay: UnderWay = new UnderWay();
  #rings: Rings;
  #deletedEpoch = 0;
  #topology: Topology;
  readonly #waiting = new Set<() => void>();

  constructor(rings: Rings, standInsMax?: number) {
    this.#rings = rings;
    this.#topology = new Topology(rings, standInsMax);
  }

  get rings(): Rings {
    return this.#rings;
  }

  get topology(): Topology {
    return this.#topology;
  }

  get epoch(): number {
    return this.#topology.epoch;
  }

  /** The epoch of the last delete that this broker's store has applied. */
  get deletedEpoch(): number {
    return this.#deletedEpoch;
  }

  /**
   * Whether the store has applied the deletes of these rings, and no later one. Otherwise its samples belong to another
   * epoch (R36).
   */
  get isInStep(): boolean {
    const lastEpoch = this.#rings.deletes?.kept.at(-1)?.epoch ?? 0;
    return this.#deletedEpoch >= lastEpoch && this.#deletedEpoch <= this.epoch;
  }

  /** Records how far the store has applied the deletes. */
  noteDeleted(epoch: number): void {
    this.#deletedEpoch = epoch;
    for (const look of this.#waiting) look();
  }

  /** Whether samples that were read under an epoch, here or elsewhere, have seen the same deletes as the store. */
  agreesOnDeletes(epoch: number): boolean {
    return this.isInStep && epoch >= this.#deletedEpoch;
  }

  /** Takes a state of the broker's own state machine, unless a peer has sent a newer epoch. */
  follow(rings: Rings): void {
    if (epochOf(rings) >= this.epoch) this.#take(rings);
  }

  /** Takes the rings of a peer if their epoch is newer. @returns whether it is */
  learn(rings: Rings): boolean {
    if (epochOf(rings) <= this.epoch) return false;
    this.#take(rings);
    return true;
  }

  /** Resolves with true when this epoch is reached and the store is in step, with false when that takes longer than `timeoutMs`. */
  until(epoch: number, clock: Clock, timeoutMs: number): Promise<boolean> {
    const isReached = (): boolean => this.epoch >= epoch && this.isInStep;
    if (isReached()) return Promise.resolve(true);
    return new Promise((resolve) => {
      const look = (): void => {
        if (!isReached()) return;
        timer.cancel();
        this.#waiting.delete(look);
        resolve(true);
      };
      const timer = clock.setTimeout(() => {
        this.#waiting.delete(look);
        resolve(false);
      }, timeoutMs);
      this.#waiting.add(look);
    });
  }

  #take(rings: Rings): void {
    this.#rings = rings;
    this.#topology = new Topology(rings, this.#topology.standInsMax);
    for (const look of this.#waiting) look();
  }
}
