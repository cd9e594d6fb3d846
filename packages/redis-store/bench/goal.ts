/** A performance target and the measured value. */
export interface Goal {
  readonly what: string;
  /** The target, such as `≥ 0.60`. */
  readonly aim: string;
  readonly found: string;
  readonly isMet: boolean;
}

export function atLeast(what: string, least: number, found: number): Goal {
  return { what, aim: `≥ ${least.toFixed(2)}`, found: found.toFixed(2), isMet: found >= least };
}

export function atMost(what: string, most: number, found: number): Goal {
  return { what, aim: `≤ ${most.toFixed(2)}`, found: found.toFixed(2), isMet: found <= most };
}
