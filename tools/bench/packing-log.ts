import type { LogLine } from "./server.ts";

/** What a broker packed. */
export interface Packing {
  /** Rounds that packed something. */
  readonly rounds: number;
  readonly blocks: number;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  readonly seconds: number;
  /** The broker's error message, if packing failed. */
  readonly problem?: string;
}

/** The interval at which a broker starts packing, counted from its start, in milliseconds. Rounds never overlap. */
export const packEveryMs = 60_000;

/** What a broker logs of a round that packed something, and of one that failed. */
const packedMessage = "packed closed blocks";
const notPackedMessage = "could not pack closed blocks";

/**
 * Tracks packing from a broker's log. A round that packs something is logged only when it ends, so its start is taken to be
 * the first interval boundary after the previous round. Times are `performance.now` values.
 */
export class PackingLog {
  #servingMs = Number.POSITIVE_INFINITY;
  /** The start time of the current round, or of the next one. */
  #beginsMs = Number.POSITIVE_INFINITY;
  #loadedMs = Number.POSITIVE_INFINITY;
  #sum: Packing = { rounds: 0, blocks: 0, bytesBefore: 0, bytesAfter: 0, seconds: 0 };
  readonly #packed = Promise.withResolvers<Packing>();
  #isPacked = false;

  /** Records that the broker has started serving. */
  serving(nowMs: number): void {
    this.#servingMs = nowMs;
    this.#beginsMs = nowMs + packEveryMs;
  }

  /**
   * Records that all data is loaded.
   *
   * @returns the totals of all rounds, once a round that began after this has ended or any has failed
   */
  loaded(nowMs: number): Promise<Packing> {
    this.#loadedMs = nowMs;
    return this.#packed.promise;
  }

  /** Returns the first time at or after `fromMs` at which the broker may start packing. */
  nextMs(fromMs: number): number {
    const passed = Math.max(1, Math.ceil((fromMs - this.#servingMs) / packEveryMs));
    return this.#servingMs + passed * packEveryMs;
  }

  /** Returns whether a round is in progress. It is false once all loaded data has been packed. */
  isPacking(nowMs: number): boolean {
    return !this.#isPacked && nowMs >= this.#beginsMs;
  }

  take({ msg, blocks, bytesBefore, bytesAfter, err }: LogLine, nowMs: number): void {
    if (this.#isPacked || !(msg === packedMessage || msg === notPackedMessage)) return;
    const beganMs = this.#beginsMs;
    this.#beginsMs = this.nextMs(nowMs);
    this.#sum = {
      rounds: this.#sum.rounds + 1,
      blocks: this.#sum.blocks + Number(blocks ?? 0),
      bytesBefore: this.#sum.bytesBefore + Number(bytesBefore ?? 0),
      bytesAfter: this.#sum.bytesAfter + Number(bytesAfter ?? 0),
      seconds: this.#sum.seconds + Math.max(0, nowMs - beganMs) / 1_000,
      ...(msg === notPackedMessage && { problem: messageOf(err) }),
    };
    if (beganMs < this.#loadedMs && msg === packedMessage) return;
    this.#isPacked = true;
    this.#packed.resolve(this.#sum);
  }
}

function messageOf(error: unknown): string {
  const hasMessage = typeof error === "object" && error !== null && "message" in error;
  return hasMessage ? String(error.message) : notPackedMessage;
}
