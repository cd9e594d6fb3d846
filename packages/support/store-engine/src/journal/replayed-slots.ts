import type { Catalogue, SampleSlots, SeriesDictionary } from "@mon/store/internal";
import { allocateSlots, slotNote } from "@mon/store/internal";
import { firstFrom } from "../chunks/block-walk.ts";
import type { WriterHost } from "../write/writer-host.ts";
import { definitionPositions, type JournalMemory, type SampleRun } from "./referenced-samples.ts";

/** The definitions of one host: their ascending positions in the file, and their slots. */
interface HostDefinitions {
  readonly dictionary: SeriesDictionary;
  readonly positions: number[];
  readonly slots: number[];
}

/** Maps the definitions of a journal file to slots while it is replayed, so that the labels of a series are read once, and not for each sample. */
export class ReplayedSlots {
  readonly #ofHosts = new Map<WriterHost, HostDefinitions>();

  readonly #catalogue: Catalogue | undefined;

  /** @param catalogue - is given for the journal of another process. It may replace dictionaries between two records. */
  constructor(catalogue?: Catalogue) {
    this.#catalogue = catalogue;
  }

  /** Records the slots of a fragment's new definitions. A writer that continues the file learns of them too, so that it does not repeat them. */
  learn(
    host: WriterHost,
    memory: JournalMemory,
    runs: readonly SampleRun[],
    { dictionary, slots }: SampleSlots,
  ): void {
    let known = this.#ofHosts.get(host);
    if (known?.dictionary !== dictionary) {
      known = { dictionary, positions: [], slots: [] };
      this.#ofHosts.set(host, known);
    }
    if (this.#catalogue !== undefined) {
      learnInAnyOrder(known, memory, runs, slots);
      return;
    }
    host.useDictionary(dictionary);
    let place = 0;
    for (const run of runs) {
      const positions = run.position > (known.positions.at(-1) ?? 0) ? definitionPositions(memory, run) : [];
      for (let i = 0; i < positions.length; i++) {
        const slot = slots[place + i]!;
        known.positions.push(positions[i]!);
        known.slots.push(slot);
        dictionary.setNote(slot, slotNote.definitionStart, positions[i]!);
        dictionary.setNote(slot, slotNote.definitionEnd, positions[i + 1] ?? run.position + run.length);
      }
      place += run.count;
    }
  }

  /** Returns the samples of a fragment; undefined unless all its definitions are known. @param view - of the fragment's buffer */
  find(host: WriterHost, view: DataView, runs: readonly SampleRun[]): SampleSlots | undefined {
    const known = this.#ofHosts.get(host);
    if (known === undefined || runs.length === 0) return undefined;
    const { dictionary, positions } = known;
    if (this.#catalogue !== undefined && this.#catalogue.host(host.hostId)?.dictionary !== dictionary)
      return undefined;
    const samples = allocateSlots(
      dictionary,
      runs.reduce((sum, { count }) => sum + count, 0),
    );
    const { slots, words } = samples;
    let place = 0;
    for (const { position, length, count, valuesAt } of runs) {
      const first = firstFrom(positions, position);
      if (positions[first] !== position || !(positions[first + count - 1]! < position + length))
        return undefined;
      for (let i = 0; i < count; i++, place++) {
        slots[place] = known.slots[first + i]!;
        words[2 * place] = view.getInt32(valuesAt + 8 * i, true);
        words[2 * place + 1] = view.getInt32(valuesAt + 8 * i + 4, true);
      }
    }
    return samples;
  }
}

/** After a dictionary was replaced, the definitions are met again in the order of their next samples. */
function learnInAnyOrder(
  known: HostDefinitions,
  memory: JournalMemory,
  runs: readonly SampleRun[],
  slots: SampleSlots["slots"],
): void {
  let place = 0;
  for (const run of runs) {
    const first = firstFrom(known.positions, run.position);
    const end = firstFrom(known.positions, run.position + run.length);
    if (end - first < run.count) {
      replaceRange(known.positions, first, end, definitionPositions(memory, run));
      replaceRange(known.slots, first, end, slots.subarray(place, place + run.count));
    }
    place += run.count;
  }
}

/** As `splice`, for more items than a call takes arguments. There are at least as many as they replace. */
function replaceRange(list: number[], first: number, end: number, items: ArrayLike<number>): void {
  const { length } = list;
  for (let added = end - first; added < items.length; added++) list.push(0);
  list.copyWithin(first + items.length, end, length);
  for (let i = 0; i < items.length; i++) list[first + i] = items[i]!;
}
