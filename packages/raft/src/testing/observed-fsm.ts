import type { Entry, LogIndex } from "../entry.ts";
import { RaftError } from "../errors.ts";
import { type FSM, type FsmHistory, type FsmSnapshot, isOnDisk } from "../fsm.ts";
import { TraceHash } from "./trace-hash.ts";

/** Receives the events of an {@link ObservedFsm}. */
export interface FsmObserver {
  /**
   * A command was applied.
   *
   * @param chain - a hash of all commands so far and their results
   */
  applied(entry: Entry, result: unknown, chain: string): void;
  /** A restore begins. It continues when the result has resolved. */
  restoring(): Promise<void> | undefined;
  /** The state was restored from a snapshot. */
  restored(index: LogIndex, chain: string): void;
  /** Returns the hash of all commands up to `index`, for a state machine on disk that continues there. */
  chainAt(index: LogIndex): string;
  /** Returns the part of a result that has to be equal on all members. */
  comparable(result: unknown): unknown;
  /** A local check failed, such as entries being applied out of order. */
  broken(message: string): void;
}

/**
 * Wraps a state machine and keeps a running hash of its commands and results, which snapshots preserve. Members with
 * different histories are therefore detected at once, even if their states happen to be equal.
 */
export class ObservedFsm<Result> implements FSM<Result> {
  readonly appliedIndex?: () => Promise<LogIndex>;
  readonly #fsm: FSM<Result>;
  readonly #observer: FsmObserver;
  /** The last command that was applied. */
  index: LogIndex = 0;
  chain = "";

  constructor(fsm: FSM<Result>, observer: FsmObserver) {
    this.#fsm = fsm;
    this.#observer = observer;
    if (isOnDisk(fsm)) {
      this.appliedIndex = async () => {
        this.index = await fsm.appliedIndex!();
        this.chain = observer.chainAt(this.index);
        return this.index;
      };
    }
  }

  async recover(history: FsmHistory): Promise<void> {
    const snapshot = history.snapshot && rest((await split(history.snapshot)).content);
    await this.#fsm.recover?.({ ...history, snapshot });
  }

  async apply(entries: readonly Entry[]): Promise<readonly Result[]> {
    const results = await this.#fsm.apply(entries);
    for (const [at, entry] of entries.entries()) {
      if (entry.index <= this.index) {
        this.#observer.broken(`entry ${entry.index} is applied after entry ${this.index}`);
      }
      const result = results[at];
      const hash = new TraceHash();
      hash.addText(this.chain);
      hash.add(entry.index);
      hash.addBytes(entry.data);
      hash.addText(JSON.stringify(this.#observer.comparable(result)) ?? "");
      this.chain = hash.text;
      this.index = entry.index;
      this.#observer.applied(entry, result, this.chain);
    }
    return results;
  }

  async snapshot(): Promise<FsmSnapshot> {
    const { chain, index } = this;
    const inner = await this.#fsm.snapshot();
    const header = { index, chain, hash: this.#fsm.hash?.() ?? "" };
    return {
      async *chunks() {
        yield encoder.encode(`${JSON.stringify(header)}\n`);
        yield* inner.chunks();
      },
      release: () => inner.release?.(),
    };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { header, content } = await split(chunks);
    await this.#observer.restoring();
    await this.#fsm.restore(rest(content));
    this.index = header.index;
    this.chain = header.chain;
    this.#observer.restored(this.index, this.chain);
    const hash = this.#fsm.hash?.() ?? "";
    if (hash !== header.hash) {
      this.#observer.broken(`the restored state has hash ${hash}, but the snapshot says ${header.hash}`);
    }
  }

  hash(): string {
    return `${this.chain} ${this.#fsm.hash?.() ?? ""}`;
  }
}

/** The first line of a snapshot. */
interface Header {
  readonly index: LogIndex;
  readonly chain: string;
  readonly hash: string;
}

async function split(chunks: AsyncIterable<Uint8Array>): Promise<{ header: Header; content: Uint8Array }> {
  const read: Uint8Array[] = [];
  for await (const chunk of chunks) {
    read.push(chunk);
  }
  const bytes = Buffer.concat(read);
  const end = bytes.indexOf(NEW_LINE);
  if (end < 0) {
    throw new RaftError("RAFT_SNAPSHOT_CORRUPT", "the snapshot ends before its first line");
  }
  return { header: JSON.parse(bytes.toString("utf8", 0, end)) as Header, content: bytes.subarray(end + 1) };
}

async function* rest(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  yield bytes;
}

const NEW_LINE = 10;
const encoder = new TextEncoder();
