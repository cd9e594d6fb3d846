/** The largest size that has held, and the smallest that has not. */
export interface Bounds {
  /** 0 if none has held. */
  readonly held: number;
  /** Undefined if all have held. */
  readonly failed: number | undefined;
}

export interface SearchOptions {
  readonly first: number;
  /** The search ends when the bounds differ by at most this share. */
  readonly precision: number;
  readonly trialsMax: number;
}

/** The factor between two sizes until there are both bounds. */
const step = 1.5;

/** Searches for the largest size that holds. */
export async function searchLargest(
  holds: (size: number) => Promise<boolean>,
  { first, precision, trialsMax }: SearchOptions,
): Promise<Bounds> {
  let held = 0;
  let failed: number | undefined;
  for (let size = first, trial = 0; trial < trialsMax; trial++) {
    if (await holds(size)) held = size;
    else failed = size;
    if (failed === undefined) size = Math.ceil(held * step);
    else if (failed <= Math.max(held + 1, held * (1 + precision))) break;
    else
      size =
        held === 0 ? Math.floor(failed / step) : Math.max(held + 1, Math.floor(Math.sqrt(held * failed)));
  }
  return { held, failed };
}
