import { setImmediate as nextTurn } from "node:timers/promises";
import type { JournalMemory } from "../journal/referenced-samples.ts";
import { placeNumbers } from "../journal/written-fragment.ts";
import { PartFilter } from "../query/part-filter.ts";
import type { Generation } from "./generation.ts";
import { GenerationIndex } from "./generation-index.ts";
import { HeadSelector, type SeriesNumbers } from "./head-selector.ts";
import type { SelectedHost } from "./selected-host.ts";

/** A closed generation, as it goes to the worker. */
export interface ClosedGeneration extends JournalMemory {
  readonly timestampsMs: Float64Array;
  /** As in `Generation`. */
  readonly places: Uint32Array;
  readonly previous: Int32Array;
  readonly layouts: Uint16Array;
  /** The host ids, one per line. One string is much faster to send to a thread than thousands. */
  readonly hostIds: string;
  /** Their newest entries, in the same order. */
  readonly lasts: Int32Array;
}

/** Copies what a worker needs of a generation, and unlinks the removed entries. @returns it with the memory that can be transferred */
export async function closedOf(
  generation: Generation,
): Promise<{ closed: ClosedGeneration; memory: ArrayBuffer[] }> {
  const { count, hosts } = generation;
  // Each copy of a few megabytes takes milliseconds, so there are pauses between them.
  const timestampsMs = generation.timestampsMs.slice(0, count);
  await nextTurn();
  const places = generation.places.slice(0, placeNumbers * count);
  await nextTurn();
  const previous = generation.previous.slice(0, count);
  const layouts = generation.layouts.slice(0, count);
  await nextTurn();
  if (generation.hasRemovedEntries) {
    for (let entry = 0; entry < count; entry++)
      if (!generation.isRemoved(entry)) previous[entry] = generation.keptFrom(previous[entry]!);
    await nextTurn();
  }
  const closed = {
    buffers: generation.buffers.map(({ bytes }) => bytes),
    starts: generation.starts,
    timestampsMs,
    places,
    previous,
    layouts,
    hostIds: [...hosts.keys()].join("\n"),
    lasts: Int32Array.from(hosts.values(), ({ last }) => generation.keptFrom(last)),
  };
  const memory = [timestampsMs, places, previous, layouts, closed.lasts].map(({ buffer }) => buffer);
  return { closed, memory };
}

/** Indexes one host after another, and yields it with all its series. A host cannot be read once the next is requested. */
export function* hostsOfGeneration(
  generation: ClosedGeneration,
  numbers: SeriesNumbers,
): Generator<SelectedHost> {
  const count = generation.timestampsMs.length;
  const index = new GenerationIndex(generation);
  const selector = new HeadSelector(index, count, { filter: new PartFilter({}), numbers });
  const hostIds = generation.hostIds === "" ? [] : generation.hostIds.split("\n");
  let host: SelectedHost | undefined;
  const take = (id: number): void => {
    host = selector.at(id);
  };
  for (const [number, hostId] of hostIds.entries()) {
    const pending = index.pending(generation.lasts[number]!, count);
    for (let i = pending.length - 1; i >= 0; i--) index.add(hostId, pending[i]!);
    for (const _ of selector.select(index.hostIds.length, take));
    if (host !== undefined) yield host;
    host = undefined;
    selector.clear();
    index.clearHosts();
  }
}
