import type { Catalogue } from "@mon/store/internal";
import { HeadHasher } from "../checksums/head-hasher.ts";
import type { SampleSum } from "../checksums/sample-sum.ts";
import { blockEnd } from "../host-blocks.ts";
import type { PartFilter } from "../query/part-filter.ts";
import type { GenerationEntries, HeadHosts, HostInHead } from "./entries.ts";
import type { Generation, GenerationHost } from "./generation.ts";
import { GenerationIndex, none } from "./generation-index.ts";
import { type HeadRequest, HeadSelector } from "./head-selector.ts";
import { HostPostings } from "./host-postings.ts";
import type { SelectedHost } from "./selected-host.ts";

/** A part of the head as one query sees it. Its methods yield their work, in series, so that the caller can let other work run. */
export interface HeadPart<Host extends HostInHead = HostInHead> {
  /** Indexes what was written since the last query. */
  update(filter: PartFilter): Iterable<number>;
  /** @param found - called for each host that has selected series */
  select(request: HeadRequest, found: (hosts: HeadHosts<Host>, id: number) => void): Iterable<number>;
}

/** The durable entries of a generation. */
export interface DurablePart extends HeadPart<SelectedHost> {
  /** Adds more of a host's indexed samples to its checksums. @returns their number, which is 0 once the checksums are complete */
  hashNext(hostId: string): number;
  checksums(hostId: string): Iterable<SampleSum>;
}

export interface PinnedParts<Part extends HeadPart = HeadPart> extends Disposable {
  readonly parts: readonly Part[];
}

/** The index of each generation. All queries share it, and it is garbage collected with the generation. */
const indexes = new WeakMap<Generation, HeadIndex>();

/** Returns the entries of a generation that are durable now. The caller must pin the generation. */
export function durablePartOf(generation: Generation, catalogue: Catalogue | undefined): DurablePart {
  const index = indexes.get(generation) ?? new HeadIndex(generation, catalogue);
  indexes.set(generation, index);
  const entries = generation.durableCount;
  return {
    update: (filter) => index.update(filter),
    select: (...wanted) => index.select(entries, ...wanted),
    hashNext: (hostId) => index.hashNext(hostId, entries),
    checksums: (hostId) => index.checksums(hostId),
  };
}

/** The indexing reports its work in steps of this many series. */
const workPerStep = 128;

/** Finds the hosts of a generation by metric name and by target label. The cost of a selector follows what it selects. */
class HeadIndex {
  readonly #generation: Generation;
  readonly #postings = new HostPostings();
  readonly #index: GenerationIndex;
  readonly #hasher: HeadHasher;

  constructor(generation: Generation, catalogue: Catalogue | undefined) {
    this.#generation = generation;
    this.#index = new GenerationIndex(entriesOf(generation), catalogue, this.#postings);
    this.#hasher = new HeadHasher(this.#index);
  }

  *update({ hostIds }: PartFilter): Generator<number> {
    const generation = this.#generation;
    const index = this.#index;
    const { hosts, unindexed, count } = generation;
    const behind: GenerationHost[] = hostIds ? [] : [...unindexed];
    for (const hostId of hostIds ?? []) {
      const host = hosts.get(hostId);
      if (host?.isIndexed === false) behind.push(host);
    }
    let work = 0;
    for (const host of behind) {
      const pending = index.pending(host.last, count);
      for (let i = pending.length - 1; i >= 0; i--) {
        work += index.add(host.hostId, pending[i]!);
        if (work < workPerStep) continue;
        this.#count();
        yield work;
        work = 0;
      }
      if (host.last === none || index.has(host.last)) generation.markIndexed(host);
    }
    this.#count();
  }

  *select(
    entries: number,
    request: HeadRequest,
    found: (hosts: HeadHosts<SelectedHost>, id: number) => void,
  ): Generator<number> {
    const { filter } = request;
    const all = this.#index.lists.names;
    const isWanted = new Uint8Array(all.size);
    const names: number[] = [];
    for (const text of filter.names ?? [...all.keys()]) {
      const name = all.get(text);
      yield 1;
      if (name === undefined || !filter.wantsName(text)) continue;
      isWanted[name] = 1;
      names.push(name);
    }
    if (names.length === 0) return;
    const selector = new HeadSelector(this.#index, entries, request, isWanted);
    yield* selector.select(this.#candidates(filter, names), (id) => found(selector, id));
  }

  hashNext(hostId: string, entries: number): number {
    const host = this.#numberOf(hostId);
    return host === none ? 0 : this.#hasher.hashNext(host, entries);
  }

  checksums(hostId: string): Iterable<SampleSum> {
    const host = this.#numberOf(hostId);
    if (host === none) return [];
    const generation = this.#generation;
    const sums = this.#hasher.checksums(host);
    if (!generation.hasRemovedEntries) return sums;
    // A block that was handed off would otherwise make the copies of its host differ until the next flush.
    return [...sums].filter(
      ({ blockStartMs }) => !generation.entriesOf(hostId, blockStartMs, blockEnd(blockStartMs)).next().done,
    );
  }

  #count(): void {
    this.#generation.indexBytes = this.#index.memoryBytes + this.#postings.memoryBytes;
  }

  #numberOf(hostId: string): number {
    return this.#index.hostOf(this.#generation.hosts.get(hostId)?.last ?? none);
  }

  /** Lists the hosts that may match, each once, from the most selective condition. If most may, it returns the count of all. */
  #candidates({ hostIds, targetValues }: PartFilter, names: readonly number[]): readonly number[] | number {
    if (hostIds !== undefined)
      return Array.from(hostIds, (hostId) => this.#numberOf(hostId)).filter((host) => host !== none);
    const { length } = this.#index.hostIds;
    const hosts = targetValues
      ? this.#postings.withValues(targetValues.values)
      : this.#postings.withNames(names, length / 2);
    return hosts === undefined ? length : [...hosts];
  }
}

/** Returns the current entries of a generation at each access, because its arrays are replaced when they grow. */
function entriesOf(generation: Generation): GenerationEntries {
  const buffers: GenerationEntries["buffers"][number][] = [];
  return {
    starts: generation.starts,
    get buffers() {
      while (buffers.length < generation.buffers.length)
        buffers.push(generation.buffers[buffers.length]!.bytes);
      return buffers;
    },
    get timestampsMs() {
      return generation.timestampsMs;
    },
    get places() {
      return generation.places;
    },
    get previous() {
      return generation.previous;
    },
    get layouts() {
      return generation.layouts;
    },
  };
}
