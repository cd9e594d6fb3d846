import type { NodeId, Term } from "../../entry.ts";
import { hold } from "./violation.ts";

/** The leader and the votes of every term. */
export class ElectionHistory {
  readonly #leaders = new Map<Term, NodeId>();
  readonly #votes = new Map<string, NodeId>();

  /** Number of terms that had a leader. */
  get count(): number {
    return this.#leaders.size;
  }

  leader(term: Term): NodeId | undefined {
    return this.#leaders.get(term);
  }

  /**
   * Records the leader of a term.
   *
   * @returns whether this leader was not known before
   * @throws {Violation} when another node led the same term (§5.2)
   */
  led(term: Term, id: NodeId): boolean {
    const before = this.#leaders.get(term);
    hold(
      before === undefined || before === id,
      "one leader a term",
      () => `term ${term} has two leaders, ${before} and ${id}`,
    );
    this.#leaders.set(term, id);
    return before === undefined;
  }

  /**
   * Records a vote that a node has sent.
   *
   * @param voter - the node id plus its disk generation, because a node forgets its votes when it loses its disk
   * @throws {Violation} when it voted for another candidate in this term, even before a crash
   */
  voted(voter: string, term: Term, candidate: NodeId): void {
    const key = `${voter} ${term}`;
    const before = this.#votes.get(key);
    hold(
      before === undefined || before === candidate,
      "one vote a term",
      () => `${voter} voted twice in term ${term}, for ${before} and ${candidate}`,
    );
    this.#votes.set(key, candidate);
  }
}
