import type { ConfState } from "../../conf-state.ts";
import type { LogIndex, Term } from "../../entry.ts";
import type { EntryHistory } from "./entry-history.ts";
import { hold } from "./violation.ts";

/**
 * The committed log: every entry that a leader has validly committed, and all before it. Recorded entries never change.
 */
export class CommitHistory {
  readonly #entries: EntryHistory;
  /** For each index, the term of the entry, and the term of the leader that first committed it. */
  readonly #terms: Term[] = [0];
  readonly #leaderTerms: Term[] = [0];
  readonly #confs: { readonly index: LogIndex; readonly conf: ConfState }[] = [];
  /** The last index that the leader of each term committed. Terms may be inserted out of order. */
  readonly #byLeader = new Map<Term, LogIndex>();

  constructor(entries: EntryHistory) {
    this.#entries = entries;
  }

  /** The last index that is committed. */
  get last(): LogIndex {
    return this.#terms.length - 1;
  }

  /** The membership that was committed last. */
  get conf(): ConfState | undefined {
    return this.#confs.at(-1)?.conf;
  }

  /** The term of the committed entry at `index`; undefined when none is committed there. */
  term(index: LogIndex): Term | undefined {
    return this.#terms[index];
  }

  /** The term whose leader committed `index`, perhaps long after the term of the entry; undefined as for {@link term}. */
  leaderTerm(index: LogIndex): Term | undefined {
    return this.#leaderTerms[index];
  }

  /** The membership as of a committed index. */
  confAt(index: LogIndex): { readonly index: LogIndex; readonly conf: ConfState } | undefined {
    return this.#confs.findLast((each) => each.index <= index);
  }

  /** The last index that leaders of terms before `term` committed. O(terms). */
  lastBefore(term: Term): LogIndex {
    let last = 0;
    for (const [each, index] of this.#byLeader) {
      if (each < term && index > last) {
        last = index;
      }
    }
    return last;
  }

  /** Whether the leader of a term is known to have committed an entry of its own. */
  hasCommitted(term: Term): boolean {
    return this.#byLeader.has(term);
  }

  /**
   * Records that a leader committed everything up to its entry at `index`.
   *
   * @param term - the term of that entry, and of its leader
   */
  commit(index: LogIndex, term: Term): void {
    const chain: Term[] = [];
    let at = index;
    let entryTerm: Term | undefined = term;
    for (; at > this.last; at--) {
      hold(entryTerm !== undefined, "log matching", () => `the entry before ${at + 1} is unknown`);
      chain.push(entryTerm);
      entryTerm = this.#entries.find(at, entryTerm)?.prevTerm;
    }
    hold(
      entryTerm === undefined || this.#terms[at] === entryTerm,
      "state machine safety",
      () => `committed entry ${at} changed from term ${this.#terms[at]} to ${entryTerm}`,
    );
    for (const each of chain.reverse()) {
      const next = this.#terms.push(each) - 1;
      this.#leaderTerms.push(term);
      const conf = this.#entries.find(next, each)?.conf;
      if (conf !== undefined) {
        this.#confs.push({ index: next, conf });
      }
    }
    this.#byLeader.set(term, Math.max(index, this.#byLeader.get(term) ?? 0));
  }
}
