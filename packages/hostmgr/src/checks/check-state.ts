/** The status of a check; the worst of a host's checks decides. */
export type CheckStatus = "passing" | "warning" | "critical";

/** The result of one run of a check. */
export interface CheckResult {
  readonly checkId: string;
  readonly status: CheckStatus;
  /** The start of the run, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly durationMs: number;
  /** A human-readable result of at most 4 KB. */
  readonly output: string;
  /** See `CheckOutcome.isAnswered`. */
  readonly isAnswered?: boolean;
}

/** How many results in a row change a check's status. */
export interface CheckThresholds {
  /** The number of consecutive non-critical results after which a critical check recovers. Default 2. */
  readonly successes: number;
  /** The number of consecutive critical results after which a check is critical, even a new one. Default 3. */
  readonly failures: number;
}

export const defaultCheckThresholds: CheckThresholds = Object.freeze({ successes: 2, failures: 3 });

/** The state of a check after its results so far. Immutable. */
export interface CheckState {
  /** Undefined until enough results agree. */
  readonly status: CheckStatus | undefined;
  /** Results in a row that were not critical. */
  readonly successes: number;
  /** Critical results in a row. */
  readonly failures: number;
  readonly last: CheckResult | undefined;
}

/** The state of a check before its first run. */
export const newCheck: CheckState = Object.freeze({
  status: undefined,
  successes: 0,
  failures: 0,
  last: undefined,
});

/**
 * The state after another result. A check becomes critical after `failures` critical results in a row, and recovers after
 * `successes` others. Between passing and warning it changes at once. A result that is older than the last one is ignored.
 */
export function afterResult(
  check: CheckState,
  result: CheckResult,
  { successes, failures }: CheckThresholds = defaultCheckThresholds,
): CheckState {
  if (check.last !== undefined && result.atMs < check.last.atMs) return check;
  if (result.status === "critical") {
    const count = check.failures + 1;
    const status = count >= failures ? "critical" : check.status;
    return { status, successes: 0, failures: count, last: result };
  }
  const count = check.successes + 1;
  const isKept = check.status !== "warning" && check.status !== "passing" && count < successes;
  return { status: isKept ? check.status : result.status, successes: count, failures: 0, last: result };
}

const order: readonly CheckStatus[] = ["passing", "warning", "critical"];

/** Returns the worst status of the checks; undefined if none has a status yet. */
export function worstStatus(checks: Iterable<CheckState>): CheckStatus | undefined {
  let worst = -1;
  for (const { status } of checks) if (status !== undefined) worst = Math.max(worst, order.indexOf(status));
  return order[worst];
}
