import type { Fragment, Series } from "@mon/store";
import {
  beginsWithInstance,
  type Catalogue,
  Layouts,
  type SampleSlots,
  SlotFragment,
  slotsOf,
} from "@mon/store/internal";
import { firstFrom } from "../chunks/block-walk.ts";
import { viewOf } from "../database/key.ts";
import type { BufferPool, RecordBuffer } from "../journal/buffer-pool.ts";
import { type FileHead, fileHeadBytes, seedOf } from "../journal/journal-file.ts";
import {
  aligned,
  entriesAt,
  type RecordEntry,
  type RecordHead,
  recordHeadBytes,
} from "../journal/journal-record.ts";
import type { FoundFile } from "../journal/journal-scan.ts";
import type { JournalFile } from "../journal/journals.ts";
import { runsOf, type SampleRun } from "../journal/referenced-samples.ts";
import { ReplayedSlots } from "../journal/replayed-slots.ts";
import { columnsAt } from "../journal/written-columns.ts";
import {
  FragmentReader,
  isReferenced,
  type WrittenFragment,
  withColumns,
} from "../journal/written-fragment.ts";
import type { WriterHost } from "../write/writer-host.ts";
import { Generation } from "./generation.ts";

/** The catalogue reads no ids. */
export const noId = { idHigh: 0, idLow: 0 } as const;

/** The hosts of a file's records. */
export function hostIdsIn({ bytes, records }: FoundFile): string[] {
  const view = viewOf(bytes);
  const layouts = new Layouts();
  const hostIds = new Set<string>();
  for (const { start, head } of records)
    for (const { hostId } of entriesAt(bytes, view, start, head, layouts)) hostIds.add(hostId);
  return [...hostIds];
}

export interface ReplayListener {
  hostOf(hostId: string): WriterHost;
  /**
   * Called with each fragment, whose bytes may be a view of the generation's buffers; of columns, with the first and the last row.
   *
   * @returns the slots of a scrape
   */
  observe(host: WriterHost, fragment: Fragment): SampleSlots | undefined;
  /** Called for each fragment that refers to a record that is damaged. */
  onLost(timestampMs: number): void;
}

/** Builds the generation of a journal file during recovery. */
export function recoverGeneration(
  { file, head, bytes, records, end }: FoundFile,
  buffers: BufferPool,
  listener: ReplayListener,
): Generation {
  const replay = new Replay(head, Promise.resolve(file), buffers, new ReplayedSlots(), listener);
  for (const { start, head: record } of records) replay.add(bytes, start, start, record);
  replay.generation.tail = { position: end, seed: seedOf(head) };
  return replay.generation;
}

/**
 * Adds a fragment of a journal to a catalogue.
 *
 * @param onNew - is given the series that need a record
 * @returns the slots of a scrape
 */
export function observeWritten(
  catalogue: Catalogue,
  fragment: Fragment,
  onDamage: (reason: string) => void,
  onNew?: (series: readonly Series[]) => void,
): SampleSlots | undefined {
  try {
    if (slotsOf(fragment) !== undefined || beginsWithInstance(fragment.bytes))
      return catalogue.admitBySeries(fragment, false).found;
    const { newSeries } = catalogue.observe(fragment);
    onNew?.(newSeries);
  } catch (error) {
    // The fragment was validated before it was written, so an error means damage.
    onDamage(error instanceof Error ? error.message : String(error));
  }
  return undefined;
}

/** Builds a generation from the records of its journal file. They are copied, because most of a file may be left over from an earlier use. */
export class Replay {
  readonly generation: Generation;
  readonly #buffers: BufferPool;
  readonly #slots: ReplayedSlots;
  readonly #listener: ReplayListener;
  readonly #layouts = new Layouts();
  readonly #reader = new FragmentReader(this.#layouts);
  readonly #memory: { readonly buffers: RecordBuffer["bytes"][]; readonly starts: readonly number[] };
  /** Where the records start and end in the file. */
  readonly #starts: number[] = [];
  readonly #ends: number[] = [];

  constructor(
    head: FileHead,
    file: Promise<JournalFile>,
    buffers: BufferPool,
    slots: ReplayedSlots,
    listener: ReplayListener,
  ) {
    const { ordinal, firstSequence, version, createdMs: begunMs } = head;
    this.generation = new Generation({ ordinal, firstSequence, file, version, begunMs });
    this.generation.tail = { position: fileHeadBytes, seed: seedOf(head) };
    this.#buffers = buffers;
    this.#slots = slots;
    this.#listener = listener;
    this.#memory = { buffers: [], starts: this.generation.starts };
  }

  /**
   * Adds a verified record, which follows the others.
   *
   * @param at - its offset in `bytes`
   * @param start - its position in the file
   */
  add(bytes: Uint8Array, at: number, start: number, record: RecordHead): void {
    const { generation } = this;
    const memory = this.#memory;
    const size = recordHeadBytes + record.length;
    this.#starts.push(start);
    this.#ends.push(start + size);
    // Records keep their relative offsets, because series definitions are referenced by their position in the file.
    if (start + size > (memory.starts.at(-1) ?? 0) + (memory.buffers.at(-1)?.length ?? 0)) {
      generation.addBuffer(this.#buffers.take(size), start);
      memory.buffers.push(generation.buffers.at(-1)!.bytes);
    }
    const position = start - memory.starts.at(-1)!;
    memory.buffers.at(-1)!.set(bytes.subarray(at, at + size), position);
    for (const entry of entriesAt(bytes, viewOf(bytes), at, record, this.#layouts)) {
      const whole = isReferenced(entry.whole) ? entry.whole : position + entry.whole;
      this.#addEntry(entry, { offset: position + entry.offset, length: entry.length, whole });
    }
    generation.bytes += record.length;
    generation.durableCount = generation.count;
    generation.noteRecord(record.sequence, record.own, record.recent);
    generation.tail = { position: aligned(start + size), seed: generation.tail!.seed };
  }

  #addEntry({ hostId, timestampMs }: RecordEntry, fragment: WrittenFragment): void {
    const { generation } = this;
    const memory = this.#memory;
    const listener = this.#listener;
    const buffer = memory.buffers.length - 1;
    const { view } = generation.buffers[buffer]!;
    const { offset, whole } = fragment;
    const rows = whole === withColumns ? columnsAt(view, offset).timestampsMs : undefined;
    const runs = isReferenced(whole) ? runsOf(memory, buffer, offset, view) : undefined;
    if (runs !== undefined) {
      generation.countDefinitions(offset);
      if (!runs.every(this.#isThere)) {
        listener.onLost(timestampMs);
        if (rows !== undefined) listener.onLost(rows.at(-1)!);
        return;
      }
    }
    const host = listener.hostOf(hostId);
    host.push(generation, timestampMs, fragment, undefined);
    const known = runs && rows === undefined ? this.#slots.find(host, view, runs) : undefined;
    if (known !== undefined) {
      listener.observe(host, new SlotFragment(hostId, undefined, timestampMs, known));
      return;
    }
    const bytes = this.#reader.read(memory, buffer, fragment);
    const found = listener.observe(host, { hostId, timestampMs, bytes, ...noId });
    if (runs !== undefined && found !== undefined) this.#slots.learn(host, memory, runs, found);
    if (rows === undefined) return;
    const last = this.#reader.read(memory, buffer, { ...fragment, whole: withColumns + rows.length - 1 });
    listener.observe(host, { hostId, timestampMs: rows.at(-1)!, bytes: last, ...noId });
  }

  readonly #isThere = ({ position }: SampleRun): boolean =>
    position < (this.#ends[firstFrom(this.#starts, position + 1) - 1] ?? 0);
}
