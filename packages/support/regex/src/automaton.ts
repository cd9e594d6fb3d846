import type { RE2JS } from "re2js";
import type { WordList } from "./word-list.ts";

/** An instruction of a compiled expression, as `re2js` has it. */
interface Instruction {
  readonly op: number;
  /** The index of the next instruction. */
  readonly out: number;
  /** The alternative next instruction of a choice, or the conditions of an assertion. */
  readonly arg: number;
  /** The characters or character ranges that the instruction accepts. */
  readonly runes: ArrayLike<number>;
  matchRune(rune: number): boolean;
}

/** Kinds of instructions, and assertions, by the numbers that `re2js` gives them. */
const [choice, choiceOfMatch, capture, assertion, match, nothing] = [1, 2, 3, 4, 6, 7];
const [firstOfCharacters, oneCharacter, anyCharacter, anyButNewline] = [8, 9, 10, 11];
/** The kind of an instruction that accepts any word of a list. `re2js` has no such kind. */
const wordOfList = 255;
const [beginsLine, endsLine, beginsText, endsText, isBoundary, isNoBoundary] = [1, 2, 4, 8, 16, 32];

const newline = 10;
/** Stands for the position before the first character or after the last. */
const outside = -1;

/** A compiled expression as typed arrays, so that the inner loop follows no object pointers. */
class Program {
  readonly start: number;
  readonly size: number;
  readonly kinds: Uint8Array;
  /** The successor of each instruction, skipping captures and no-ops. */
  readonly outs: Uint32Array;
  readonly args: Uint32Array;
  /** The character of each instruction that accepts exactly one; {@link outside} for the others. */
  readonly characters: Int32Array;
  readonly instructions: readonly Instruction[];

  constructor(pattern: RE2JS, lists: ReadonlyMap<number, WordList>) {
    const { inst, start }: { inst: Instruction[]; start: number } = pattern.re2().prog;
    const after = (index: number): number => {
      let next = index;
      while (inst[next]!.op === capture || inst[next]!.op === nothing) next = inst[next]!.out;
      return next;
    };
    this.instructions = inst;
    this.size = inst.length;
    this.start = after(start);
    this.kinds = Uint8Array.from(inst, ({ op, runes }) =>
      op === oneCharacter && lists.has(runes[0]!) ? wordOfList : op,
    );
    this.outs = Uint32Array.from(inst, ({ out }) => after(out));
    this.args = Uint32Array.from(inst, ({ op, arg }) => (isChoice(op) ? after(arg) : arg));
    this.characters = Int32Array.from(inst, ({ op, runes }) => (op === oneCharacter ? runes[0]! : outside));
  }

  /** Whether the instruction at an index accepts a character. */
  takes(index: number, character: number): boolean {
    const only = this.characters[index]!;
    if (only !== outside) return only === character && this.kinds[index] !== wordOfList;
    const kind = this.kinds[index]!;
    if (kind === anyCharacter) return true;
    if (kind === anyButNewline) return character !== newline;
    return this.instructions[index]!.matchRune(character);
  }
}

function isChoice(kind: number): boolean {
  return kind === choice || kind === choiceOfMatch;
}

/** The set of active states at one position in the input. */
class States {
  /** For each state, the position counter at which it was last added. Advancing the counter empties the set in O(1). */
  readonly #addedAt: Uint32Array;
  #place = 0;
  /** The states that wait for a character, in the first `count` entries. */
  readonly waiting: Uint32Array;
  count = 0;
  isAccepting = false;

  constructor(size: number) {
    this.#addedAt = new Uint32Array(size);
    this.waiting = new Uint32Array(size);
  }

  clear(): void {
    this.count = 0;
    this.isAccepting = false;
    this.#place = (this.#place + 1) >>> 0;
    if (this.#place !== 0) return;
    this.#addedAt.fill(0);
    this.#place = 1;
  }

  /** Adds a state. @returns whether it is new */
  note(state: number): boolean {
    if (this.#addedAt[state] === this.#place) return false;
    this.#addedAt[state] = this.#place;
    return true;
  }
}

/**
 * Matches strings by simulating the NFA of a compiled expression (Thompson 1968). A match takes at most instructions ×
 * characters steps, which are counted so that they can be limited. The matcher of `re2js`, which caches states, is as fast for
 * most expressions, but takes thirty times as long for adversarial ones.
 */
export class Automaton {
  readonly #program: Program;
  readonly #lists: ReadonlyMap<number, WordList>;
  /** The states that follow the words found so far, by the offset at which each word ends. */
  readonly #afterWords = new Map<number, number[]>();
  readonly #stack: number[] = [];
  #now: States;
  #next: States;
  #steps = 0;

  /** @param lists - the words for which some characters of the pattern stand */
  constructor(pattern: RE2JS, lists: ReadonlyMap<number, WordList> = new Map()) {
    this.#program = new Program(pattern, lists);
    this.#lists = lists;
    this.#now = new States(this.size);
    this.#next = new States(this.size);
  }

  /** The number of instructions. */
  get size(): number {
    return this.#program.size;
  }

  /** The number of steps that the last match took. */
  get steps(): number {
    return this.#steps;
  }

  /** Whether the whole string matches; undefined if that takes more than `stepsMax` steps. */
  matches(text: string, stepsMax: number): boolean | undefined {
    return this.#run(text, stepsMax, true);
  }

  /** Whether any substring matches; undefined if that takes more than `stepsMax` steps. */
  finds(text: string, stepsMax: number): boolean | undefined {
    return this.#run(text, stepsMax, false);
  }

  #run(text: string, stepsMax: number, isWhole: boolean): boolean | undefined {
    this.#steps = 0;
    const hasLists = this.#lists.size > 0;
    if (hasLists) this.#afterWords.clear();
    let before = outside;
    let after = text.codePointAt(0) ?? outside;
    this.#now.clear();
    this.#add(this.#now, this.#program.start, before, after);
    for (let i = 0; after !== outside; ) {
      if (hasLists) this.#beginWords(text, i, stepsMax);
      i += after > 0xffff ? 2 : 1;
      before = after;
      after = text.codePointAt(i) ?? outside;
      if (!isWhole && this.#now.isAccepting) return true;
      this.#advance(before, after);
      if (hasLists) this.#endWords(i, before, after);
      if (!isWhole) this.#add(this.#now, this.#program.start, before, after);
      if (this.#steps > stepsMax) return undefined;
      if (isWhole && this.#now.count === 0 && !this.#now.isAccepting && this.#afterWords.size === 0)
        return false;
    }
    return this.#now.isAccepting;
  }

  /** Searches the list of each active state that has one, at an offset of the text. */
  #beginWords(text: string, offset: number, stepsMax: number): void {
    const { kinds, characters, outs } = this.#program;
    const { waiting, count } = this.#now;
    for (let i = 0; i < count && this.#steps <= stepsMax; i++) {
      const index = waiting[i]!;
      if (kinds[index] !== wordOfList) continue;
      this.#steps += this.#lists.get(characters[index]!)!.search(text, offset, (end) => {
        const states = this.#afterWords.get(end) ?? [];
        states.push(outs[index]!);
        this.#afterWords.set(end, states);
      });
    }
  }

  /** Activates the states that follow the words which end at an offset. */
  #endWords(offset: number, before: number, after: number): void {
    const states = this.#afterWords.get(offset);
    if (states === undefined) return;
    this.#afterWords.delete(offset);
    for (const state of states) this.#add(this.#now, state, before, after);
  }

  /** Advances all active states over one character. */
  #advance(character: number, after: number): void {
    const { waiting, count } = this.#now;
    const next = this.#next;
    next.clear();
    for (let i = 0; i < count; i++) {
      const index = waiting[i]!;
      if (this.#program.takes(index, character))
        this.#add(next, this.#program.outs[index]!, character, after);
    }
    this.#steps += count;
    this.#next = this.#now;
    this.#now = next;
  }

  /** Adds a state and its epsilon closure: all states that it reaches without consuming a character. */
  #add(states: States, state: number, before: number, after: number): void {
    const { kinds, outs, args } = this.#program;
    const stack = this.#stack;
    for (let index: number | undefined = state; index !== undefined; ) {
      const kind = kinds[index]!;
      if (!states.note(index)) index = stack.pop();
      else {
        this.#steps++;
        if (isChoice(kind)) {
          stack.push(args[index]!);
          index = outs[index]!;
        } else if (kind === assertion && (args[index]! & ~assertionsBetween(before, after)) === 0) {
          index = outs[index]!;
        } else {
          if (kind >= firstOfCharacters) states.waiting[states.count++] = index;
          else if (kind === match) states.isAccepting = true;
          index = stack.pop();
        }
      }
    }
  }
}

/** Returns the zero-width assertions that hold between two characters, as a bit mask. */
function assertionsBetween(before: number, after: number): number {
  return (
    (before === outside ? beginsText | beginsLine : before === newline ? beginsLine : 0) |
    (after === outside ? endsText | endsLine : after === newline ? endsLine : 0) |
    (isOfWord(before) === isOfWord(after) ? isNoBoundary : isBoundary)
  );
}

function isOfWord(character: number): boolean {
  return character !== outside && /\w/.test(String.fromCodePoint(character));
}
