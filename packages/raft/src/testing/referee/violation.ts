/**
 * The invariants of every run. Safety is checked after every step, and "liveness" at each change of voters
 * and once the faults have ended.
 */
export type InvariantName =
  | "one leader a term"
  | "term, vote and commit never go back"
  | "one vote a term"
  | "log matching"
  | "leader completeness"
  | "state machine safety"
  | "leaders only append"
  | "commit by a quorum of the term"
  | "acknowledged is committed"
  | "reads are linearizable"
  | "each request once"
  | "one change of membership at a time"
  | "a snapshot is its log"
  | "sent is durable"
  | "time never goes back"
  | "bounds"
  | "no internal failure"
  | "liveness";

/** An invariant that did not hold. */
export class Violation extends Error {
  override readonly name: "Violation" = "Violation";
  readonly invariant: InvariantName;

  constructor(invariant: InvariantName, message: string, options: { cause?: unknown } = {}) {
    super(message, options);
    this.invariant = invariant;
  }

  /** Makes `instanceof` match by name, because npm may install several versions of this package side by side. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === Violation
      ? error instanceof Error && error.name === "Violation" && "invariant" in error
      : super[Symbol.hasInstance](error);
  }
}

/** Asserts an invariant. @throws {Violation} when the condition is false */
export function hold(condition: boolean, invariant: InvariantName, message: () => string): asserts condition {
  if (!condition) {
    throw new Violation(invariant, message());
  }
}

/** Throws a violation. Hot paths use it instead of {@link hold}, whose message closure costs more than the check. */
export function violate(invariant: InvariantName, message: string): never {
  throw new Violation(invariant, message);
}
