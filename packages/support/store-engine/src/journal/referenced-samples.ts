/**
 * The journal form for scrapes, whose fragments have no stable layout. Each series is defined in a file, usually once, as a canonical
 * sample without a value or in the form of `short-definitions.ts`, and fragments refer to these definitions.
 *
 * Such a fragment starts with three u32: the number of samples, the size of its new definitions, and the number of runs. Then
 * come the new definitions, the values (8 bytes each) and the runs. A run refers to consecutive definitions with three u32:
 * their position in the file, their size and their count.
 */

import { Memory } from "@mon/base/internal";
import { copySample, fieldEnd, type SampleSlots, slotNote } from "@mon/store/internal";
import { firstFrom } from "../chunks/block-walk.ts";
import { viewOf } from "../database/key.ts";
import type { RecordBuffer } from "./buffer-pool.ts";
import { DefinitionExpander, shortenDefinition } from "./short-definitions.ts";

const headBytes = 12;
const runBytes = 12;

/** When the buffers of several generations are listed together, each generation's positions are offset by a multiple of this. */
export const generationSpan: number = 2 ** 32;

/** Records in memory. */
export interface JournalMemory {
  readonly buffers: readonly Uint8Array<SharedArrayBuffer>[];
  /** For each buffer, the position of its first byte in its file, plus a multiple of {@link generationSpan}. The values ascend. */
  readonly starts: readonly number[];
}

/** Samples of a fragment whose definitions follow each other. */
export interface SampleRun {
  /** The position of the run's first definition, in the numbering of {@link JournalMemory.starts}. */
  readonly position: number;
  readonly length: number;
  readonly count: number;
  /** The offset of the run's first value in the fragment's buffer. */
  readonly valuesAt: number;
}

/** Returns the maximum size in this form of a fragment whose canonical bytes have some length. */
export function referencesSizeMax(length: number, { count }: SampleSlots): number {
  return headBytes + length + count * (8 + runBytes);
}

/**
 * Writes a fragment as references, and defines the series that its file does not have yet. The notes of the slots say which it has.
 *
 * @param bufferStart - the position of the buffer's first byte in the file
 * @returns where it ends
 */
export function putReferences(
  { bytes, view }: RecordBuffer,
  start: number,
  bufferStart: number,
  { dictionary, count, slots, words }: SampleSlots,
): number {
  let at = start + headBytes;
  let memory: Memory | undefined;
  let lastWhole = -1;
  for (let i = 0; i < count; i++) {
    const slot = slots[i]!;
    if (dictionary.noteAt(slot, slotNote.definitionStart) !== 0) continue;
    memory ??= new Memory(bytes);
    const wholeEnd = dictionary.write(slot, view, at);
    const end = lastWhole >= 0 ? shortenDefinition(memory, lastWhole, at, wholeEnd) : wholeEnd;
    if (end === wholeEnd) lastWhole = at;
    dictionary.setNote(slot, slotNote.definitionStart, bufferStart + at);
    dictionary.setNote(slot, slotNote.definitionEnd, bufferStart + end);
    at = end;
  }
  view.setUint32(start, count, true);
  view.setUint32(start + 4, at - start - headBytes, true);
  for (let i = 0; i < 2 * count; i++, at += 4) view.setInt32(at, words[i]!, true);
  const runsAt = at;
  for (let i = 0; i < count; at += runBytes) {
    const first = i;
    const position = dictionary.noteAt(slots[i]!, slotNote.definitionStart);
    let end = position;
    for (; i < count && dictionary.noteAt(slots[i]!, slotNote.definitionStart) === end; i++)
      end = dictionary.noteAt(slots[i]!, slotNote.definitionEnd);
    view.setUint32(at, position, true);
    view.setUint32(at + 4, end - position, true);
    view.setUint32(at + 8, i - first, true);
  }
  view.setUint32(start + 8, (at - runsAt) / runBytes, true);
  return at;
}

/** Bytes of the definitions of the fragment that begins at `start`. */
export function definedBytesAt(view: DataView, start: number): number {
  return view.getUint32(start + 4, true);
}

/** The number of runs of the fragment that begins at `start`. */
export function runCountAt(view: DataView, start: number): number {
  return view.getUint32(start + 8, true);
}

/** Counts the definitions of the fragment that begins at `start`. */
export function definedSeriesAt({ bytes, view }: RecordBuffer, start: number): number {
  const end = start + headBytes + definedBytesAt(view, start);
  let count = 0;
  for (let at = start + headBytes; at < end; at = fieldEnd(bytes, at)) count++;
  return count;
}

/** Returns the end of the fragment that begins at `start`. */
export function referencesEnd(view: DataView, start: number): number {
  const valuesBytes = 8 * view.getUint32(start, true);
  return start + headBytes + definedBytesAt(view, start) + valuesBytes + runBytes * runCountAt(view, start);
}

/** The runs of the fragment that begins at `offset` of a buffer. */
export function runsOf(
  { buffers, starts }: JournalMemory,
  buffer: number,
  offset: number,
  view: DataView = viewOf(buffers[buffer]!),
): SampleRun[] {
  const fileStart = starts[buffer]! - (starts[buffer]! % generationSpan);
  const runs: SampleRun[] = [];
  let valuesAt = offset + headBytes + definedBytesAt(view, offset);
  const end = referencesEnd(view, offset);
  for (let at = valuesAt + 8 * view.getUint32(offset, true); at < end; at += runBytes) {
    const count = view.getUint32(at + 8, true);
    const position = fileStart + view.getUint32(at, true);
    runs.push({ position, length: view.getUint32(at + 4, true), count, valuesAt });
    valuesAt += 8 * count;
  }
  return runs;
}

/** The buffer that holds a position. */
function bufferAt({ starts }: JournalMemory, position: number): number {
  return firstFrom(starts, position + 1) - 1;
}

const expander = new DefinitionExpander();

/** Returns a run's definitions as a canonical fragment, which is valid until the next call. */
export function definitionsOf(
  memory: JournalMemory,
  { position, length }: Pick<SampleRun, "position" | "length">,
): Uint8Array {
  const buffer = bufferAt(memory, position);
  const start = position - memory.starts[buffer]!;
  return expander.expand(memory.buffers[buffer]!, start, start + length);
}

/** Returns the position of each definition of a run. */
export function definitionPositions(memory: JournalMemory, { position, count }: SampleRun): number[] {
  const buffer = bufferAt(memory, position);
  const bytes = memory.buffers[buffer]!;
  const start = memory.starts[buffer]!;
  const positions = [position];
  for (let i = 1; i < count; i++) positions.push(start + fieldEnd(bytes, positions[i - 1]! - start));
  return positions;
}

/** Rebuilds the canonical bytes, of size `length`, of the fragment at `offset` in a buffer. O(bytes). */
export function fragmentOf(
  memory: JournalMemory,
  buffer: number,
  offset: number,
  length: number,
): Uint8Array {
  const view = viewOf(memory.buffers[buffer]!);
  const fragment = new Uint8Array(length);
  let end = 0;
  for (const run of runsOf(memory, buffer, offset)) {
    const definitions = definitionsOf(memory, run);
    for (
      let at = 0, value = run.valuesAt;
      at < definitions.length;
      at = fieldEnd(definitions, at), value += 8
    )
      end = copySample(
        definitions,
        at,
        fragment,
        end,
        view.getInt32(value, true),
        view.getInt32(value + 4, true),
      );
  }
  return fragment;
}
