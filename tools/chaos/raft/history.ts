import {
  checkLinearizability,
  type LinearizabilityVerdict,
  type Operation,
  type SequentialModel,
} from "../../../packages/raft/src/testing/linearizability.ts";

/** An operation on one key. */
export interface RegisterInput {
  readonly kind: "put" | "get" | "compareAndSet";
  /** The value to write. Every write uses a unique one. */
  readonly value?: string;
  readonly expected?: string | null;
}

/** The result: for a get, the value or null; for a write, whether it took effect. */
export type RegisterOutput = string | null | boolean;

/** The sequential model of one key. */
const register: SequentialModel<string | null, RegisterInput, RegisterOutput> = {
  initial: null,
  apply(state, { expected, kind, value }) {
    if (kind === "get") return { state, output: state };
    if (kind === "compareAndSet" && state !== expected) return { state, output: false };
    return { state: value!, output: true };
  },
  fingerprint: (state) => String(state),
};

/** The result of checking all keys. */
export interface Verdict {
  readonly keys: number;
  /** Keys whose history is not linearizable. */
  readonly illegal: readonly string[];
  /** Keys whose check hit the step limit. */
  readonly unknown: readonly string[];
}

/** The limit of search steps for the history of one key. */
const maxSteps = 2_000_000;

/**
 * Checks a history for linearizability. The first attempt omits writes with an unknown outcome that no client has read,
 * because they may never have happened and they make the search long.
 */
function explain(operations: readonly Operation<RegisterInput, RegisterOutput>[]): LinearizabilityVerdict {
  const seen = new Set(
    operations.map(({ input, output }) => (input.kind === "get" ? output : input.expected)),
  );
  const needed = operations.filter(({ input, output }) => output !== undefined || seen.has(input.value!));
  const verdict = checkLinearizability(needed, register, maxSteps);
  return verdict === "linearizable" || needed.length === operations.length
    ? verdict
    : checkLinearizability(operations, register, maxSteps);
}

/** The clients' operations. Keys are independent, so each has its own short history that can be checked exhaustively. */
export class History {
  readonly #operations = new Map<string, Operation<RegisterInput, RegisterOutput>[]>();

  add(key: string, operation: Operation<RegisterInput, RegisterOutput>): void {
    const operations = this.#operations.get(key) ?? [];
    this.#operations.set(key, operations);
    operations.push(operation);
  }

  get keys(): readonly string[] {
    return [...this.#operations.keys()];
  }

  /** Checks every key twice, with and without the revisions that the service returned. Both histories must be linearizable. */
  check(): Verdict {
    const illegal: string[] = [];
    const unknown: string[] = [];
    for (const [key, operations] of this.#operations) {
      const untold = operations.map(({ revision: _, ...operation }) => operation);
      const verdicts = [operations, untold].map(explain);
      if (verdicts.includes("illegal")) illegal.push(key);
      else if (verdicts.includes("unknown")) unknown.push(key);
    }
    return { keys: this.#operations.size, illegal, unknown };
  }

  /** Lists the operations on a key, one per line, in the order of their calls. */
  describe(key: string): string {
    const operations = [...(this.#operations.get(key) ?? [])].sort((a, b) => a.calledAt - b.calledAt);
    const lines = operations.map(({ calledAt, input, output, returnedAt, revision }) => {
      const end = output === undefined ? "       ?" : returnedAt.toFixed(1).padStart(8);
      const what = `${input.kind} ${input.value ?? ""}${"expected" in input ? ` if ${input.expected}` : ""}`;
      return `${calledAt.toFixed(1).padStart(8)} ${end}  ${what} → ${output} @${revision ?? ""}`;
    });
    return lines.join("\n");
  }
}
