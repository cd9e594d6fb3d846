/**
 * Cooperative scheduling for long computations, which would otherwise block the event loop. A computation is a generator that
 * counts its work in steps and pauses (yields) when its budget is used up. The work between two pauses is called a turn.
 */

/** A computation that yields at each pause and returns its result. A turn takes little more than {@link turnSteps} steps. */
export type InTurns<T> = Generator<undefined, T>;

/**
 * The budget of one turn, where a step is the cost of reading one number in a list. A turn takes a few milliseconds at most,
 * because several computations may run in the same iteration of the event loop.
 */
export const turnSteps = 65_536;

/** The cost of examining a series or a value, in steps. */
export const lookSteps = 4;
/** The cost of building or comparing a series key, in steps. */
export const keySteps = 32;

/** Counts steps, and says when it is time to pause. */
export class StepBudget {
  #left = turnSteps;

  /** Charges some steps. @returns whether the budget is used up; it is then reset for the next turn */
  isOver(steps: number): boolean {
    this.#left -= steps;
    if (this.#left > 0) return false;
    this.#left = turnSteps;
    return true;
  }
}

/** Runs a computation, and awaits `breathe` at each pause. */
export async function inTurns<T>(work: InTurns<T>, breathe: () => Promise<void>): Promise<T> {
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return value;
    await breathe();
  }
}

/** Returns a sorted copy of the items. It is a merge sort that pauses. */
export function* sorted<T>(
  items: readonly T[],
  isBefore: (a: T, b: T) => boolean,
  budget: StepBudget,
): InTurns<T[]> {
  let from: T[] = [];
  for (let begin = 0; begin < items.length; begin += runLength) {
    const run = items.slice(begin, begin + runLength).sort((a, b) => (isBefore(a, b) ? -1 : 1));
    for (const item of run) from.push(item);
    if (budget.isOver(runLength * keySteps)) yield;
  }
  for (let length = runLength; length < from.length; length *= 2) {
    const to: T[] = [];
    for (let begin = 0; begin < from.length; begin += 2 * length) {
      const middle = Math.min(begin + length, from.length);
      const end = Math.min(begin + 2 * length, from.length);
      for (let left = begin, right = middle; left < middle || right < end; ) {
        const takesRight = left === middle || (right < end && isBefore(from[right]!, from[left]!));
        to.push(takesRight ? from[right++]! : from[left++]!);
        if (budget.isOver(keySteps)) yield;
      }
    }
    from = to;
  }
  return from;
}

/** The number of items that are sorted without a pause. */
const runLength = 1_024;
