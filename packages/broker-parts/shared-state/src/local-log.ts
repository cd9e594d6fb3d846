import { appendFile } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { Code, ConnectError } from "@connectrpc/connect";
import { makeDirectory, replaceFile } from "@mon/base/node";
import type { BrokerConfig } from "@mon/config";
import { writeDurably } from "@mon/runtime";
import type { OpenPart, SharedLog } from "./part.ts";
import { emptyState, type PartOf, readPartFile, setAside } from "./part-file.ts";

/** A journal is rewritten after this many appended characters, or as many as its last rewrite had. */
const appendedMax = 4_194_304;
/** How many commands of one part may wait for the disk. */
const pendingMax = 10_000;

/** The log of a standalone broker. Each part has a file, which is read when the part is first opened. */
export class LocalLog implements SharedLog {
  /** Returns the path of a file, or undefined if the state is kept only in memory. */
  readonly pathOf: (name: string) => string | undefined;
  readonly #parts = new Map<number, unknown>();

  constructor(pathOf: LocalLog["pathOf"]) {
    this.pathOf = pathOf;
  }

  /** Returns the log in a broker's data directory. A broker whose store is in memory has no directory. */
  static of({ dataDir, store }: Pick<BrokerConfig, "dataDir" | "store">): LocalLog {
    return new LocalLog((name) => (store.kind === "memory" ? undefined : resolve(dataDir, name)));
  }

  /** @throws {Error} with a `path` if the file is damaged, and is essential or cannot be renamed */
  open<State, Command, Change>(part: PartOf<State, Command, Change>): LocalPart<State, Command, Change> {
    if (!this.#parts.has(part.number))
      this.#parts.set(part.number, new LocalPart(part, this.pathOf(part.file.name)));
    // The cast is safe, because the entry was created for this part.
    return this.#parts.get(part.number) as LocalPart<State, Command, Change>;
  }
}

/**
 * A part and its file. A command takes effect only once it is on disk. A damaged file is never overwritten: it gets the suffix
 * `.damaged`, and the part continues with what was readable.
 */
export class LocalPart<State, Command, Change = never> implements OpenPart<State, Command, Change> {
  readonly isCurrent = true;
  readonly #part: PartOf<State, Command, Change>;
  readonly #path: string | undefined;
  readonly #listeners: ((change: Change | undefined) => void)[] = [];
  #state: State;
  #queue: Promise<void> = Promise.resolve();
  #pending = 0;
  /** The commands that will share the next write of a journal. */
  #batch:
    | { readonly commands: Command[]; readonly lines: string[]; readonly done: Promise<void> }
    | undefined;
  /** It is infinite at first and after a failure, when the directory may be missing or a journal may end with half a line. */
  #appended = Infinity;
  #rewritten = 0;

  constructor(part: PartOf<State, Command, Change>, path: string | undefined) {
    this.#part = part;
    this.#path = path;
    const { state, damage } = path === undefined ? {} : readPartFile(part, path);
    this.#state = state ?? emptyState(part);
    if (path === undefined || damage === undefined) return;
    if (part.file.essential !== undefined) {
      const reason = `cannot read ${path}: ${damage}; restore it, or remove it to drop ${part.file.essential}`;
      throw Object.assign(new Error(reason), { path });
    }
    setAside(path, "damaged");
    try {
      if (state !== undefined) this.replace(state);
    } catch {
      // A full disk must not prevent the start. The next command writes the whole state.
    }
  }

  get state(): State {
    return this.#state;
  }

  catchUp(): Promise<void> {
    return this.#queue;
  }

  async propose(command: Command): Promise<void> {
    // Encoding also enforces the limits of a cluster, which this broker may form later.
    const bytes = this.#part.encode(command);
    if (this.#pending >= pendingMax)
      throw new ConnectError(
        `${pendingMax} changes wait for ${this.#path}: check the disk`,
        Code.Unavailable,
      );
    this.#pending++;
    try {
      if (!this.#part.file.isJournal) return await this.#enqueue(() => this.#rewrite(command));
      this.#batch ??= { commands: [], lines: [], done: this.#enqueue(() => this.#appendBatch()) };
      this.#batch.commands.push(command);
      this.#batch.lines.push(`${Buffer.from(bytes)}\n`);
      await this.#batch.done;
    } finally {
      this.#pending--;
    }
  }

  subscribe(listener: (change: Change | undefined) => void): void {
    this.#listeners.push(listener);
    listener(undefined);
  }

  /** Replaces the state and the file synchronously, without notifying subscribers. No command may be pending. */
  replace(state: State): void {
    if (this.#path !== undefined) {
      makeDirectory(dirname(this.#path));
      writeDurably(this.#path, [...this.#part.file.encode(state)].join(""));
    }
    this.#state = state;
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(work);
    this.#queue = done.catch(() => {});
    return done;
  }

  async #rewrite(command: Command): Promise<void> {
    const next = this.#part.apply(this.#state, command);
    await this.#write(next, "");
    this.#applied(next, command);
  }

  async #appendBatch(): Promise<void> {
    const { commands, lines } = this.#batch!;
    this.#batch = undefined;
    await this.#write(
      this.#appended > Math.max(appendedMax, this.#rewritten) ? this.#state : undefined,
      lines.join(""),
    );
    for (const command of commands) this.#applied(this.#part.apply(this.#state, command), command);
  }

  /** Replaces the file with a state and further lines. Without a state, it appends the lines. */
  async #write(state: State | undefined, lines: string): Promise<void> {
    const path = this.#path;
    if (path === undefined) return;
    try {
      if (this.#appended === Infinity) makeDirectory(dirname(path));
      if (state === undefined) await appendFile(path, lines, { flush: true });
      else await replaceFile(path, this.#piecesOf(state, lines));
      this.#appended = state === undefined ? this.#appended + lines.length : 0;
    } catch (error) {
      this.#appended = Infinity;
      throw new ConnectError(`could not write ${path}: ${Object(error).message}`, Code.Unavailable);
    }
  }

  *#piecesOf(state: State, lines: string): Generator<string> {
    this.#rewritten = 0;
    for (const piece of this.#part.file.encode(state)) {
      this.#rewritten += piece.length;
      yield piece;
    }
    yield lines;
  }

  #applied(state: State, command: Command): void {
    this.#state = state;
    for (const listener of this.#listeners) listener(this.#part.changeOf?.(command));
  }
}
