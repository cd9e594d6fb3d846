import {
  checkLinearizability,
  type Operation,
  type SequentialModel,
} from "../../../packages/raft/src/testing/linearizability.ts";

/** An operation on the tokens of one group. A token is identified by its note, which is unique. */
export type TokenInput =
  | { readonly kind: "create" | "revoke"; readonly note: string }
  | { readonly kind: "list" };

/** The result: for `list` the sorted notes, and otherwise whether the token was created or revoked. */
export type TokenOutput = boolean | string;

/** One call, as its caller saw it. */
export type TokenOperation = Operation<TokenInput, TokenOutput>;

/** Joins the notes of tokens in sorted order. */
export function listed(notes: Iterable<string>): string {
  return [...notes].sort().join(" ");
}

/** The sequential model of one group's tokens. */
const tokens: SequentialModel<ReadonlySet<string>, TokenInput, TokenOutput> = {
  initial: new Set(),
  apply(state, input) {
    if (input.kind === "list") return { state, output: listed(state) };
    const next = new Set(state);
    if (input.kind === "create") return { state: next.add(input.note), output: true };
    return { output: next.delete(input.note), state: next };
  },
  fingerprint: listed,
};

/** The history of token calls. Groups are independent, so each has its own short history that can be checked exhaustively. */
export class TokenHistory {
  readonly #groups = new Map<string, TokenOperation[]>();

  add(group: string, operation: TokenOperation): void {
    const operations = this.#groups.get(group);
    if (operations === undefined) this.#groups.set(group, [operation]);
    else operations.push(operation);
  }

  /** Describes each group whose history is not linearizable, or whose check did not finish. */
  failures(): string[] {
    return [...this.#groups].flatMap(([group, operations]) => {
      const verdict = checkLinearizability(relevant(operations), tokens);
      if (verdict === "linearizable") return [];
      return `the history of the tokens ${group} is ${verdict}:\n${operations.map(describe).join("\n")}`;
    });
  }
}

/** Drops `create` calls with an unknown outcome whose token no client has seen, because they only make the search longer. */
function relevant(operations: readonly TokenOperation[]): readonly TokenOperation[] {
  const seen = new Set(
    operations.flatMap(({ input, output }) => {
      if (typeof output === "string") return output.split(" ");
      return input.kind === "revoke" ? input.note : [];
    }),
  );
  return operations.filter(
    ({ input, output }) => output !== undefined || input.kind !== "create" || seen.has(input.note),
  );
}

function describe({ calledAt, input, output, returnedAt }: TokenOperation): string {
  const what = input.kind === "list" ? "list" : `${input.kind} ${input.note}`;
  const end = output === undefined ? "?" : returnedAt.toFixed(1);
  return `${calledAt.toFixed(1)} ${end} ${what} → ${output}`;
}
