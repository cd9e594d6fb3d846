import { type ConfState, decodeConfState } from "../../conf-state.ts";
import type { Entry, LogIndex, Term } from "../../entry.ts";
import type { LogImage } from "../../memory/log-image.ts";
import { hold } from "./violation.ts";

/** What is known about the entry with a given index and term. */
export interface EntryFact {
  readonly entry: Entry;
  /** Term of the entry before it; undefined while it is not known. */
  prevTerm: Term | undefined;
  /** The membership, if it is a `config` entry. */
  readonly conf: ConfState | undefined;
  /** Whether its membership has been checked against the previous one. */
  ruled: boolean;
}

/**
 * Every entry that any log has ever held. By induction, log matching (§5.3) holds exactly when each (index, term)
 * identifies one entry and one preceding term. Each entry is therefore checked once, and logs never need to be compared.
 */
export class EntryHistory {
  readonly #facts: (EntryFact[] | undefined)[] = [];

  /** @throws {Violation} when another entry has this index and term */
  record(entry: Entry, prevTerm: Term | undefined): EntryFact {
    const facts = this.#facts[entry.index] ?? [];
    this.#facts[entry.index] = facts;
    for (const fact of facts) {
      if (fact.entry.term !== entry.term) {
        continue;
      }
      hold(
        fact.entry === entry || isSame(fact.entry, entry),
        "log matching",
        () => `two different entries have index ${entry.index} and term ${entry.term}`,
      );
      hold(
        prevTerm === undefined || fact.prevTerm === undefined || fact.prevTerm === prevTerm,
        "log matching",
        () =>
          `entry ${entry.index}/${entry.term} follows term ${fact.prevTerm} in one log and term ${prevTerm} in another`,
      );
      fact.prevTerm ??= prevTerm;
      return fact;
    }
    const conf = entry.type === "config" ? decodeConfState(entry.data) : undefined;
    const fact: EntryFact = { entry, prevTerm, conf, ruled: false };
    facts.push(fact);
    return fact;
  }

  /** Every entry that any log ever held at `index`. */
  at(index: LogIndex): readonly EntryFact[] {
    return this.#facts[index] ?? [];
  }

  find(index: LogIndex, term: Term): EntryFact | undefined {
    return this.at(index).find(({ entry }) => entry.term === term);
  }
}

/** The term at `index` in a log, its base included; undefined outside. */
export function termIn({ base, entries }: LogImage, index: LogIndex): Term | undefined {
  return index === base.index ? base.term : entries[index - base.index - 1]?.term;
}

/** Returns whether two entries with the same index and term have the same content. */
export function isSame(a: Entry, b: Entry): boolean {
  return a.type === b.type && a.timestampMs === b.timestampMs && Buffer.compare(a.data, b.data) === 0;
}
