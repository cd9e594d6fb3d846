import type { Clock } from "@mon/base/internal";
import { epochOf, lastDeleteEpochOf, type Rings } from "./rings.ts";
import { Topology } from "./topology.ts";
import { UnderWay } from "./under-way.ts";

/** What a request needs of the store. */
export type Readiness = "isInStep" | "takesWrites";

/**
 * One broker's view of the rings. It follows the local state machine and adopts newer rings from peers, so its epoch never
 * decreases. Changes that do not start a new epoch may arrive late, which only makes readers ask more members.
 */
export class RingView {
  /** Tracks the changes to the local store that are in flight. */
  readonly underWay: UnderWay = new UnderWay();
  #rings: Rings;
  #deletedEpoch = 0;
  /** The epoch of the delete that the store is applying, once later writes are safe from it. */
  #begunEpoch: number | undefined;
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
   * Whether the store has applied every delete of these rings, and no later one. Otherwise its samples belong to another epoch
   * (R36).
   */
  get isInStep(): boolean {
    return this.#deletedEpoch >= this.#lastDeleteEpoch && this.#deletedEpoch <= this.epoch;
  }

  /** Whether no delete of these rings can remove what is written to the store now (R36). */
  get takesWrites(): boolean {
    return this.isInStep || this.#begunEpoch === this.#lastDeleteEpoch;
  }

  get #lastDeleteEpoch(): number {
    return lastDeleteEpochOf(this.#rings);
  }

  /** Records that the store has begun a delete, or with undefined that it has ended or failed. */
  noteBegun(epoch: number | undefined): void {
    this.#begunEpoch = epoch;
    for (const check of this.#waiting) check();
  }

  /** Records how far the store has applied the deletes. */
  noteDeleted(epoch: number): void {
    this.#deletedEpoch = epoch;
    for (const check of this.#waiting) check();
  }

  /** Whether samples that any broker read under `epoch` reflect the same deletes as the local store. */
  agreesOnDeletes(epoch: number): boolean {
    return this.isInStep && epoch >= this.#deletedEpoch;
  }

  /** Adopts the rings of the local state machine, unless a peer has already sent a newer epoch. */
  follow(rings: Rings): void {
    if (epochOf(rings) >= this.epoch) this.#adopt(rings);
  }

  /** Adopts the rings of a peer if their epoch is newer. @returns whether they were adopted */
  learn(rings: Rings): boolean {
    if (epochOf(rings) <= this.epoch) return false;
    this.#adopt(rings);
    return true;
  }

  /** Resolves with true when this epoch is reached and the store is ready, with false when that takes longer than `timeoutMs`. */
  until(epoch: number, clock: Clock, timeoutMs: number, readiness: Readiness = "isInStep"): Promise<boolean> {
    const isReached = (): boolean => this.epoch >= epoch && this[readiness];
    if (isReached()) return Promise.resolve(true);
    return new Promise((resolve) => {
      const check = (): void => {
        if (!isReached()) return;
        timer.cancel();
        this.#waiting.delete(check);
        resolve(true);
      };
      const timer = clock.setTimeout(() => {
        this.#waiting.delete(check);
        resolve(false);
      }, timeoutMs);
      this.#waiting.add(check);
    });
  }

  #adopt(rings: Rings): void {
    this.#rings = rings;
    this.#topology = new Topology(rings, this.#topology.standInsMax);
    for (const check of this.#waiting) check();
  }
}
