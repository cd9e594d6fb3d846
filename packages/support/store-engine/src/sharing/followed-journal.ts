import type { Fragment } from "@mon/store";
import { type Catalogue, Layouts, type SampleSlots } from "@mon/store/internal";
import type { Loss } from "../database/damage.ts";
import { maxInstantMs, viewOf } from "../database/key.ts";
import type { Generation } from "../head/generation.ts";
import { Replay } from "../head/recovered-generation.ts";
import type { BufferPool } from "../journal/buffer-pool.ts";
import { fileHeadBytes, fileHeadOf } from "../journal/journal-file.ts";
import { entriesAt, type RecordHead, recordHeadAt } from "../journal/journal-record.ts";
import { ReplayedSlots } from "../journal/replayed-slots.ts";
import { type InstantRange, noInstants, recentCommits, widen } from "../journal/sequence-record.ts";
import { WriterHost } from "../write/writer-host.ts";
import { type JournalMark, sharedLoss } from "./journal-mark.ts";
import type { Commit, JournalTail, SharedStorage } from "./shared-storage.ts";

/** Receives the records of a followed journal. */
export interface JournalListener {
  readonly catalogue: Catalogue;
  /** Calls `add` as soon as the catalogue can take fragments of these hosts. `add` returns the index of the first new entry. */
  admit(generation: Generation, hostIds: () => string[], add: () => number): Promise<void>;
  readonly observe?: (fragment: Fragment) => SampleSlots | undefined;
}

/** The samples that a writer had committed without a mark are assumed to be this close to the time of its last mark. */
const unmarkedMs = { before: 60_000, after: 5_000 } as const;

/** The journal of another process, and its generation in this one. */
export class FollowedJournal {
  readonly name: string;
  /** What the last read has found to be lost. */
  loss: Loss | undefined;
  readonly #createdMs: number;
  readonly #tail: JournalTail;
  readonly #buffers: BufferPool;
  readonly #listener: JournalListener;
  readonly #layouts = new Layouts();
  /** The commits that were fetched and not added yet, the newest first. */
  #fetched: Commit[] = [];
  #replay: Replay | undefined;
  /** The writer's newest mark. */
  #mark: JournalMark | undefined;
  /** The timestamps of the records that are missing before later ones. */
  readonly #gaps = noInstants();

  constructor(
    deps: { readonly storage: SharedStorage; readonly buffers: BufferPool },
    name: string,
    createdMs: number,
    listener: JournalListener,
  ) {
    this.name = name;
    this.#createdMs = createdMs;
    this.#tail = deps.storage.tailOf(name);
    this.#buffers = deps.buffers;
    this.#listener = listener;
  }

  /** Undefined until the first record is read. */
  get generation(): Generation | undefined {
    return this.#replay?.generation;
  }

  /** The sequence of the last record that was read; 0 if there was none. */
  get lastSequence(): number {
    return this.generation?.lastSequence ?? 0;
  }

  noteMark(mark: JournalMark): void {
    const known = this.#mark;
    if (known === undefined || (!known.isFinal && mark.lastSequence >= known.lastSequence)) this.#mark = mark;
  }

  get mark(): JournalMark | undefined {
    return this.#mark;
  }

  /** Supplies the commits that this process has made before it opened the store again. Call it before the first read. */
  remember(commits: readonly Commit[]): void {
    this.#fetched = commits.toReversed();
  }

  get hasGaps(): boolean {
    return this.#gaps.minMs <= this.#gaps.maxMs;
  }

  /** Adds all that was committed before the call. Calls must not overlap. */
  async read(): Promise<void> {
    const mark = this.#mark;
    let exists = true;
    for (let hasMore = true; hasMore; ) {
      await this.#addFetched();
      const page = await this.#tail.next();
      exists = page !== undefined;
      hasMore = page?.hasMore ?? false;
      this.#fetched = page?.commits.toReversed() ?? [];
    }
    await this.#addFetched();
    const lost = this.#lostInstants(mark, exists);
    const subject = `records of the journal ${this.name} are lost`;
    this.loss =
      lost.minMs <= lost.maxMs ? sharedLoss(subject, lost, mark?.wallMs ?? this.#createdMs) : undefined;
  }

  async #addFetched(): Promise<void> {
    for (; this.#fetched.length > 0; this.#fetched.pop()) await this.#add(this.#fetched.at(-1)!);
  }

  async #add({ position, bytes }: Commit): Promise<void> {
    const start = position === 0 ? fileHeadBytes : 0;
    const replay = this.#replay ?? (position === 0 ? this.#begin(bytes) : undefined);
    if (replay === undefined) {
      // The checksums of all records depend on the lost header.
      widen(this.#gaps, this.#anyInstants());
      return;
    }
    const { generation } = replay;
    const view = viewOf(bytes);
    const head = recordHeadAt(bytes, view, start, generation.tail!.seed);
    if (head === undefined || head.sequence <= generation.lastSequence) return;
    const hostIds = (): string[] =>
      Array.from(entriesAt(bytes, view, start, head, this.#layouts), ({ hostId }) => hostId);
    await this.#listener.admit(generation, hostIds, () => {
      const { count } = generation;
      this.#noteGapBefore(head, generation);
      replay.add(bytes, start, position + start, head);
      return count;
    });
  }

  #begin(bytes: Uint8Array): Replay | undefined {
    const head = fileHeadOf(bytes, this.name);
    if (head === undefined) return undefined;
    const { catalogue, observe } = this.#listener;
    // The hosts of the store's own writer say where series are defined in its own journal.
    const hosts = new Map<string, WriterHost>();
    this.#replay = new Replay(head, new Promise(() => {}), this.#buffers, new ReplayedSlots(catalogue), {
      hostOf: (hostId) => hosts.get(hostId) ?? hosts.set(hostId, new WriterHost(hostId)).get(hostId)!,
      observe: (_, fragment) => observe?.(fragment),
      onLost: (timestampMs) => widen(this.#gaps, { minMs: timestampMs, maxMs: timestampMs }),
    });
    return this.#replay;
  }

  #noteGapBefore({ sequence, recent }: RecordHead, { lastSequence }: Generation): void {
    if (sequence === lastSequence + 1) return;
    widen(this.#gaps, recent);
    if (sequence - lastSequence >= recentCommits) widen(this.#gaps, this.#anyInstants());
  }

  /** Returns the timestamps that any record so far may have. */
  #anyInstants(): Readonly<InstantRange> {
    return this.#mark?.all ?? { minMs: -maxInstantMs, maxMs: Math.ceil(this.#createdMs) + unmarkedMs.after };
  }

  #lostInstants(mark: JournalMark | undefined, exists: boolean): InstantRange {
    const lost = { ...this.#gaps };
    if (mark !== undefined) {
      const missing = mark.lastSequence - (this.generation?.lastSequence ?? mark.firstSequence - 1);
      const isRecent = missing < recentCommits && this.generation !== undefined;
      if (missing > 0) widen(lost, isRecent ? mark.recent : mark.all);
    }
    if (!exists && !mark?.isFinal) {
      const wallMs = Math.ceil(mark?.wallMs ?? this.#createdMs);
      widen(lost, { minMs: wallMs - unmarkedMs.before, maxMs: wallMs + unmarkedMs.after });
    }
    return lost;
  }
}
