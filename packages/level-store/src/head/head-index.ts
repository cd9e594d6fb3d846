import type { Kind, Series, TimeRange } from "@mon/store";
import type { Catalogue } from "@mon/store/internal";
import { HeadHasher } from "../checksums/head-hasher.ts";
import type { SampleSum } from "../checksums/sample-sum.ts";
import type { PartFilter } from "../query/part-filter.ts";
import type { Samples } from "../segments/page.ts";
import type { SeriesPart } from "../segments/series-parts.ts";
import type { GenerationEntries, HeadSelection, HeadSeries } from "./entries.ts";
import type { GatheredSamples, SampleMemory } from "./gathered-samples.ts";
import type { Generation, GenerationHost } from "./generation.ts";
import { GenerationIndex, type HostListener } from "./generation-index.ts";
import { HeadSelector, type SeriesNumbers } from "./head-selector.ts";
import { HostIndex } from "./host-index.ts";

/** The selected series of a host in one generation. */
export interface HostInHead {
  readonly hostId: string;
  readonly series: readonly HeadSeries[];
  /** Returns the smallest kind of each series in a range, or undefined if it has no samples there. */
  kinds(range: TimeRange): readonly (Kind | undefined)[];
  /** Returns the samples of each series. They may extend beyond the range. */
  samples(range: TimeRange): readonly Samples[];
}

/** A part of the head as one query sees it. Its methods yield their work, in series, so that the caller can let other work run. */
export interface HeadPart<Host extends HostInHead = HostInHead> {
  /** Indexes what was written since the last query. */
  update(filter: PartFilter): Iterable<number>;
  select(request: HeadRequest, found: (host: Host) => void): Iterable<number>;
}

/** What a search wants of the head. */
export interface HeadRequest {
  readonly filter: PartFilter;
  /** Numbers the shapes and the targets that are found. */
  readonly numbers: SeriesNumbers;
  /** These two select what may be left out. */
  readonly skipsTarget?: ((target: SeriesPart) => boolean) | undefined;
  readonly skipsShape?: ((series: Series) => boolean) | undefined;
  /** Whether one series of each target is enough, even if it has no samples in the range. */
  readonly isForTargets?: boolean | undefined;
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
    checksums: (hostId) => index.hasher.checksums(hostId),
  };
}

/** The work of selecting from a host, in series. */
const hostWork = 4;

/** Postings from metric names and target labels to the hosts of a generation. The cost of a selector follows what it selects. */
class HeadIndex implements HostListener {
  readonly #generation: Generation;
  readonly #index: GenerationIndex;
  readonly hasher = new HeadHasher();
  readonly #hosts = new Map<string, HostIndex>();
  /** By the number of a metric name, and by `label=value`. A host may be listed more than once. */
  readonly #hostsOfName: HostIndex[][] = [];
  readonly #hostsOfLabel = new Map<string, HostIndex[]>();

  constructor(generation: Generation, catalogue: Catalogue | undefined) {
    this.#generation = generation;
    this.#index = new GenerationIndex(entriesOf(generation), catalogue, this);
  }

  *update({ hostIds }: PartFilter): Generator<number> {
    const { hosts, unindexed, count } = this.#generation;
    const behind = hostIds ? [...hostIds].flatMap((hostId) => hosts.get(hostId) ?? []) : [...unindexed];
    for (const host of behind) if (!host.isIndexed) yield* this.#extend(host, count);
  }

  *select(entries: number, request: HeadRequest, found: (host: SelectedHost) => void): Generator<number> {
    const { filter, numbers, skipsTarget, skipsShape, isForTargets } = request;
    const all = this.#index.names;
    const wanted = {
      names: new Uint8Array(all.size),
      filter,
      targets: new Set<SeriesPart>(),
      skips: skipsShape,
      isForTargets,
    };
    const names: number[] = [];
    for (const text of filter.names ?? [...all.keys()]) {
      const name = all.get(text);
      yield 1;
      if (name === undefined || !filter.wantsName(text)) continue;
      wanted.names[name] = 1;
      names.push(name);
    }
    if (names.length === 0) return;
    const selector = new HeadSelector(numbers, wanted);
    for (const host of this.#candidates(filter, names)) {
      const known = wanted.targets.size;
      for (const target of filter.wantsHost(host.hostId) ? host.targets.values() : []) {
        if (filter.wantsTarget(target) && !skipsTarget?.(target)) wanted.targets.add(target);
        if (host.targets.size > 1) yield 1;
      }
      const selection = wanted.targets.size === known ? undefined : yield* selector.select(host);
      if (selection?.series.length) found(new SelectedHost(host, selection, entries));
      yield selection ? hostWork : 1;
    }
  }

  hashNext(hostId: string, entries: number): number {
    const host = this.#hosts.get(hostId);
    return host === undefined ? 0 : this.hasher.hashNext(host, entries);
  }

  /** Lists the hosts that may match, each once, from the most selective condition. */
  #candidates({ hostIds, targetValues }: PartFilter, names: readonly number[]): Iterable<HostIndex> {
    if (hostIds !== undefined) return [...hostIds].flatMap((hostId) => this.#hosts.get(hostId) ?? []);
    const postings = targetValues
      ? Array.from(
          targetValues.values,
          (value) => this.#hostsOfLabel.get(`${targetValues.label}=${value}`) ?? [],
        )
      : names.map((name) => this.#hostsOfName[name] ?? []);
    const listed = postings.reduce((sum, { length }) => sum + length, 0);
    return 2 * listed > this.#hosts.size ? [...this.#hosts.values()] : new Set(postings.flat());
  }

  *#extend(written: GenerationHost, count: number): Generator<number> {
    const host = this.#hosts.get(written.hostId) ?? new HostIndex(written.hostId, this.#index);
    this.#hosts.set(host.hostId, host);
    for (const work of this.#index.extend(host, written.last, count)) {
      this.#generation.indexBytes = this.#index.memoryBytes;
      yield work;
    }
    if (host.lastEntry === written.last) this.#generation.markIndexed(written);
  }

  addName(host: HostIndex, name: number): void {
    this.#hostsOfName[name] ??= [];
    if (this.#hostsOfName[name].at(-1) !== host) this.#hostsOfName[name].push(host);
  }

  addTarget(host: HostIndex, { labels }: SeriesPart): void {
    for (const { name, value } of labels) {
      const hosts = this.#hostsOfLabel.get(`${name}=${value}`);
      if (hosts === undefined) this.#hostsOfLabel.set(`${name}=${value}`, [host]);
      else hosts.push(host);
    }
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

/** Reads the selected series of a host from the journal's memory. */
export class SelectedHost implements HostInHead {
  readonly hostId: string;
  readonly series: readonly HeadSeries[];
  readonly #host: HostIndex;
  readonly #selection: HeadSelection;
  readonly #entries: number;

  constructor(host: HostIndex, selection: HeadSelection, entries: number) {
    this.hostId = host.hostId;
    this.series = selection.series;
    this.#host = host;
    this.#selection = selection;
    this.#entries = entries;
  }

  kinds(range: TimeRange): (Kind | undefined)[] {
    return this.#host.kinds(this.#selection, range, this.#entries);
  }

  samples(range: TimeRange): Samples[] {
    return this.#host.samples(this.#selection, range, this.#entries);
  }

  get hasMixedKinds(): boolean {
    return this.#selection.hasMixedKinds;
  }

  gather(range: TimeRange, scratch: SampleMemory): GatheredSamples {
    return this.#host.gather(this.#selection, range, this.#entries, scratch);
  }

  /** Counts the samples of each series in a range, repeats included. */
  count(range: TimeRange): Int32Array {
    return this.#host.count(this.#selection, range, this.#entries);
  }

  /** Returns the timestamps in a range at which any of the series may have a sample. */
  timestamps(range: TimeRange): number[] {
    return this.#host.timestamps(this.#selection, range, this.#entries);
  }
}
