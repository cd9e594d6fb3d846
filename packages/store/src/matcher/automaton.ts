import type { RE2JS } from "re2js";

/** An instruction of a compiled expression, as `re2js` has it. */
interface Instruction {
  readonly op: number;
  /** The one after it. */
  readonly out: number;
  /** Of a choice the other one after it, of an assertion what it asserts. */
  readonly arg: number;
  /** Characters that it takes, or ranges of them. */
  readonly runes: ArrayLike<number>;
  matchRune(rune: number): boolean;
}

/** Kinds of instructions, and assertions, by the numbers that `re2js` gives them. */
const [choice, choiceOfMatch, capture, assertion, match, nothing] = [1, 2, 3, 4, 6, 7];
const [firstOfCharacters, oneCharacter, anyCharacter, anyButNewline] = [8, 9, 10, 11];
const [beginsLine, endsLine, beginsText, endsText, isBoundary, isNoBoundary] = [1, 2, 4, 8, 16, 32];

const newline = 10;
/** Before the first character, and after the last. */
const outside = -1;

/** A program as arrays: what runs for each character of each text must not chase objects. */
class Program {
  readonly start: number;
  readonly size: number;
  readonly kinds: Uint8Array;
  /** By instruction the next one that is more than a way to another. */
  readonly outs: Uint32Array;
  readonly args: Uint32Array;
  /** The character that an instruction takes, where it takes one and no other; else {@link outside}. */
  readonly characters: Int32Array;
  readonly instructions: readonly Instruction[];

  constructor(pattern: RE2JS) {
    const { inst, start }: { inst: Instruction[]; start: number } = pattern.re2().prog;
    const after = (index: number): number => {
      let next = index;
      while (inst[next]!.op === capture || inst[next]!.op === nothing) next = inst[next]!.out;
      return next;
    };
    this.instructions = inst;
    this.size = inst.length;
    this.start = after(start);
    this.kinds = Uint8Array.from(inst, ({ op }) => op);
    this.outs = Uint32Array.from(inst, ({ out }) => after(out));
    this.args = Uint32Array.from(inst, ({ op, arg }) => (isChoice(op) ? after(arg) : arg));
    this.characters = Int32Array.from(inst, ({ op, runes }) => (op === oneCharacter ? runes[0]! : outside));
  }

  /** Whether the instruction at an index takes a character. */
  takes(index: number, character: number): boolean {
    const only = this.characters[index]!;
    if (only !== outside) return only === character;
    const kind = this.kinds[index]!;
    if (kind === anyCharacter) return true;
    if (kind === anyButNewline) return character !== newline;
    return this.instructions[index]!.matchRune(character);
  }
}

function isChoice(kind: number): boolean {
  return kind === choice || kind === choiceOfMatch;
}

/** States that an automaton is in at one place of a text. */
class States {
  /** By state the place of which it was added last; so nothing needs to be cleared. */
  readonly #addedAt: Uint32Array;
  #place = 0;
  /** Those that wait for a character: the first so many. */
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

  /** @returns whether it was not among them */
  note(state: number): boolean {
    if (this.#addedAt[state] === this.#place) return false;
    this.#addedAt[state] = this.#place;
    return true;
  }
}

/**
 * Runs a compiled expression over texts, all of its alternatives at the same time (Thompson 1968): at most instructions ×
 * characters steps, which it counts. `re2js` itself caches what it finds out, which is as fast as this for most expressions,
 * and takes thirty times as long for those that are made to be slow.
 */
export class Automaton {
  readonly #program: Program;
  readonly #stack: number[] = [];
  #now: States;
  #next: States;
  #steps = 0;

  constructor(pattern: RE2JS) {
    this.#program = new Program(pattern);
    this.#now = new States(this.size);
    this.#next = new States(this.size);
  }

  /** Instructions. */
  get size(): number {
    return this.#program.size;
  }

  /** What the last text took. */
  get steps(): number {
    return this.#steps;
  }

  /** Whether the whole of a text matches; undefined when it takes more steps than it may to find out. */
  matches(text: string, stepsMax: number): boolean | undefined {
    return this.#run(text, stepsMax, true);
  }

  /** Whether any part of a text matches; undefined when it takes more steps than it may to find out. */
  finds(text: string, stepsMax: number): boolean | undefined {
    return this.#run(text, stepsMax, false);
  }

  #run(text: string, stepsMax: number, isWhole: boolean): boolean | undefined {
    this.#steps = 0;
    let before = outside;
    let after = text.codePointAt(0) ?? outside;
    this.#now.clear();
    this.#add(this.#now, this.#program.start, before, after);
    for (let i = 0; after !== outside; ) {
      i += after > 0xffff ? 2 : 1;
      before = after;
      after = text.codePointAt(i) ?? outside;
      if (!isWhole && this.#now.isAccepting) return true;
      this.#advance(before, after);
      if (!isWhole) this.#add(this.#now, this.#program.start, before, after);
      if (this.#steps > stepsMax) return undefined;
      if (isWhole && this.#now.count === 0 && !this.#now.isAccepting) return false;
    }
    return this.#now.isAccepting;
  }

  /** Takes a character. */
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

  /** Adds a state, and all that it leads to without a character. */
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

/** What may be asserted between two characters. */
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
