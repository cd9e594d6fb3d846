import { nextQueryTurn } from "@mon/base/node";
import type { PartFilter } from "./part-filter.ts";

/** The work between two turns of the event loop, where examining one extent counts 1. It takes about a millisecond. */
export const workPerTurn = 80_000;
/** What testing a shape or a target costs, in the same unit. */
export const shapeWork = 8;

/** Counts the work of a search, including that of its filter, and lets other work run in between. */
export class Pace {
  readonly #filter: PartFilter;
  readonly #signal: AbortSignal | undefined;
  #work = 0;

  constructor(filter: PartFilter, signal: AbortSignal | undefined) {
    this.#filter = filter;
    this.#signal = signal;
  }

  /** Adds work, and returns whether it is time to {@link breathe}. */
  isSpent(work: number): boolean {
    this.#work += work;
    return this.#work + this.#filter.cost >= workPerTurn;
  }

  /** @param turns - what the pause counts towards making the query a long one */
  async breathe(turns = 1): Promise<void> {
    this.#work = 0;
    this.#filter.cost = 0;
    await nextQueryTurn(this.#signal, turns);
    this.#signal?.throwIfAborted();
  }
}
