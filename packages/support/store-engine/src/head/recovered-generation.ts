import type { Fragment } from "@mon/store";
import { Layouts, type SampleSlots, SlotFragment } from "@mon/store/internal";
import { firstFrom } from "../chunks/block-walk.ts";
import { viewOf } from "../database/key.ts";
import type { BufferPool, RecordBuffer } from "../journal/buffer-pool.ts";
import { seedOf } from "../journal/journal-file.ts";
import { entriesAt, recordHeadBytes } from "../journal/journal-record.ts";
import type { FoundFile } from "../journal/journal-scan.ts";
import { runsOf, type SampleRun } from "../journal/referenced-samples.ts";
import { ReplayedSlots } from "../journal/replayed-slots.ts";
import { columnsAt } from "../journal/written-columns.ts";
import { FragmentReader, isReferenced, withColumns } from "../journal/written-fragment.ts";
import type { WriterHost } from "../write/writer-host.ts";
import { Generation } from "./generation.ts";

/** The catalogue reads no ids. */
const noId = { idHigh: 0, idLow: 0 } as const;

/** The hosts of a file's records. */
export function hostIdsIn({ bytes, records }: FoundFile): string[] {
  const view = viewOf(bytes);
  const layouts = new Layouts();
  const hostIds = new Set<string>();
  for (const { start, head } of records)
    for (const { hostId } of entriesAt(bytes, view, start, head, layouts)) hostIds.add(hostId);
  return [...hostIds];
}

/**
 * Builds the generation of a journal file during recovery. The records are copied, because most of the file may be left over
 * from an earlier use.
 *
 * @param observe - called with each fragment, whose bytes may be a view of the generation's buffers; of columns, with the
 *   first and the last row. It returns the slots of a scrape
 * @param onLost - called for each fragment that refers to a record that is damaged
 */
export function recoverGeneration(
  { file, head, bytes, records, end }: FoundFile,
  buffers: BufferPool,
  hostOf: (hostId: string) => WriterHost,
  observe: (host: WriterHost, fragment: Fragment) => SampleSlots | undefined,
  onLost: (timestampMs: number) => void,
): Generation {
  const generation = new Generation({
    ordinal: head.ordinal,
    firstSequence: head.firstSequence,
    file: Promise.resolve(file),
    version: head.version,
    begunMs: head.createdMs,
  });
  generation.tail = { position: end, seed: seedOf(head) };
  const view = viewOf(bytes);
  const layouts = new Layouts();
  const reader = new FragmentReader(layouts);
  const replayed = new ReplayedSlots();
  const memory = { buffers: [] as RecordBuffer["bytes"][], starts: generation.starts };
  const recordStarts = records.map(({ start }) => start);
  const isThere = ({ position }: SampleRun): boolean => {
    const record = records[firstFrom(recordStarts, position + 1) - 1];
    return record !== undefined && position < record.start + recordHeadBytes + record.head.length;
  };
  for (const { start, head: record } of records) {
    const size = recordHeadBytes + record.length;
    // Records keep their relative offsets, because series definitions are referenced by their position in the file.
    if (start + size > (memory.starts.at(-1) ?? 0) + (memory.buffers.at(-1)?.length ?? 0)) {
      generation.addBuffer(buffers.take(size), start);
      memory.buffers.push(generation.buffers.at(-1)!.bytes);
    }
    const buffer = memory.buffers.length - 1;
    const bufferView = generation.buffers[buffer]!.view;
    const position = start - memory.starts[buffer]!;
    memory.buffers[buffer]!.set(bytes.subarray(start, start + size), position);
    for (const { hostId, timestampMs, ...entry } of entriesAt(bytes, view, start, record, layouts)) {
      const offset = position + entry.offset;
      const whole = isReferenced(entry.whole) ? entry.whole : position + entry.whole;
      const rows = whole === withColumns ? columnsAt(bufferView, offset).timestampsMs : undefined;
      const runs = isReferenced(whole) ? runsOf(memory, buffer, offset, bufferView) : undefined;
      if (runs !== undefined) {
        generation.countDefinitions(offset);
        if (!runs.every(isThere)) {
          onLost(timestampMs);
          if (rows !== undefined) onLost(rows.at(-1)!);
          continue;
        }
      }
      const host = hostOf(hostId);
      const fragment = { offset, length: entry.length, whole };
      host.push(generation, timestampMs, fragment, undefined);
      const known = runs && rows === undefined ? replayed.find(host, bufferView, runs) : undefined;
      if (known !== undefined) {
        observe(host, new SlotFragment(hostId, undefined, timestampMs, known));
        continue;
      }
      const found = observe(host, {
        hostId,
        timestampMs,
        bytes: reader.read(memory, buffer, fragment),
        ...noId,
      });
      if (runs !== undefined && found !== undefined) replayed.learn(host, memory, runs, found);
      if (rows === undefined) continue;
      const last = reader.read(memory, buffer, { ...fragment, whole: withColumns + rows.length - 1 });
      observe(host, { hostId, timestampMs: rows.at(-1)!, bytes: last, ...noId });
    }
    generation.bytes += record.length;
    generation.lastSequence = record.sequence;
  }
  generation.durableCount = generation.count;
  return generation;
}
