import type { Kind, TimeRange } from "@mon/store";
import { HeadHasher } from "../checksums/head-hasher.ts";
import type { SampleSum } from "../checksums/sample-sum.ts";
import type { PartFilter } from "../query/part-filter.ts";
import type { Samples } from "../segments/page.ts";
import { PartNumbers, type SeriesPart } from "../segments/series-parts.ts";
import type { Generation, GenerationHost } from "./generation.ts";
import {
  type GatheredSamples,
  type GenerationEntries,
  GenerationIndex,
  type HeadSelection,
  type HeadSeries,
  HostIndex,
  type SampleMemory,
  type WantedSeries,
} from "./generation-index.ts";

/** The selected series of a host in one generation. */
export interface HostInHead {
  readonly hostId: string;
  readonly series: readonly HeadSeries[];
  /** The parts that the numbers in `series` refer to. */
  readonly shapes: readonly SeriesPart[];
  readonly targets: readonly SeriesPart[];
  /** Returns the smallest kind of each series in a range, or undefined if it has no samples there. */
  kinds(range: TimeRange): readonly (Kind | undefined)[];
  /** Returns the samples of each series. They may extend beyond the range. */
  samples(range: TimeRange): readonly Samples[];
}

/** A part of the head as one query sees it. Its methods yield their work, in series, so that the caller can let other work run. */
export interface HeadPart<Host extends HostInHead = HostInHead> {
  /** Indexes what was written since the last query. */
  update(filter: PartFilter): Iterable<number>;
  /** @param skips - selects targets that may be left out */
  select(
    filter: PartFilter,
    found: (host: Host) => void,
    skips?: (target: SeriesPart) => boolean,
  ): Iterable<number>;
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
export function durablePartOf(generation: Generation): DurablePart {
  const index = indexes.get(generation) ?? new HeadIndex(generation);
  indexes.set(generation, index);
  const entries = generation.durableCount;
  return {
    update: (filter) => index.update(filter),
    select: (...wanted) => index.select(entries, ...wanted),
    hashNext: (hostId) => index.hashNext(hostId, entries),
    checksums: (hostId) => index.hasher.checksums(hostId),
  };
}

/** The work of selecting from a host and of scanning a metric name, in series. */
const hostWork = 4;
const nameWork = 1 / 256;

/** Postings from metric names and target labels to the hosts of a generation. The cost of a selector follows what it selects. */
class HeadIndex {
  readonly #generation: Generation;
  readonly #index = new GenerationIndex(new PartNumbers(), new PartNumbers());
  readonly hasher = new HeadHasher(this.#index);
  readonly #hosts = new Map<string, HostIndex>();
  /** By the number of a metric name, and by `label=value`. A host may be listed more than once. */
  readonly #hostsOfName: HostIndex[][] = [];
  readonly #hostsOfLabel = new Map<string, HostIndex[]>();

  constructor(generation: Generation) {
    this.#generation = generation;
  }

  *update({ hostIds }: PartFilter): Generator<number> {
    const { hosts, unindexed, count, timestampsMs, places, layouts, starts } = this.#generation;
    const behind = hostIds ? [...hostIds].flatMap((hostId) => hosts.get(hostId) ?? []) : [...unindexed];
    if (behind.length === 0) return;
    const buffers = this.#generation.buffers.map(({ bytes }) => bytes);
    for (const host of behind) {
      if (host.isIndexed) continue;
      // The chain of a host may begin with entries that came while this query waited, so `previous` must be the current array.
      const { previous } = this.#generation;
      yield* this.#extend(host, { timestampsMs, places, previous, layouts, starts, buffers }, count);
    }
  }

  *select(
    entries: number,
    ...[filter, found, skips]: Parameters<HeadPart<SelectedHost>["select"]>
  ): Generator<number> {
    const index = this.#index;
    const names: number[] = [];
    const wanted: WantedSeries = {
      names: new Uint8Array(index.names.size),
      shapes: new Uint8Array(index.shapes.parts.length),
      targets: new Set(),
      places: new Map(),
    };
    for (const text of filter.names ?? [...index.names.keys()]) {
      const name = index.names.get(text);
      yield 1;
      if (name === undefined || !filter.wantsName(text)) continue;
      for (const shape of name.shapes) {
        if (filter.wantsShape(index.shapes.parts[shape]!))
          wanted.shapes[shape] = wanted.names[name.number] = 1;
        yield 1;
      }
      if (wanted.names[name.number] === 1) names.push(name.number);
    }
    if (names.length === 0) return;
    for (const host of this.#candidates(filter, names)) {
      const known = wanted.targets.size;
      for (const target of filter.wantsHost(host.hostId) ? host.targets.values() : []) {
        const part = index.targets.parts[target]!;
        if (filter.wantsTarget(part) && !skips?.(part)) wanted.targets.add(target);
        if (host.targets.size > 1) yield 1;
      }
      const selection = wanted.targets.size === known ? undefined : index.select(host, wanted);
      if (selection?.series.length) found(new SelectedHost(index, host, selection, entries));
      yield selection ? hostWork + nameWork * host.listedSeries + selection.series.length : 1;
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

  *#extend(written: GenerationHost, entries: GenerationEntries, count: number): Generator<number> {
    const host = this.#hosts.get(written.hostId) ?? new HostIndex(written.hostId);
    this.#hosts.set(host.hostId, host);
    let posted = host.lists.length;
    for (const work of this.#index.extend(host, entries, written.last, count)) {
      while (posted < host.lists.length) this.#post(host, posted++);
      yield work;
      // Another query may have added and posted lists meanwhile.
      posted = host.lists.length;
    }
    if (host.lastEntry === written.last) this.#generation.markIndexed(written);
  }

  /** Adds a host to the postings of the names and the targets of one of its lists. */
  #post(host: HostIndex, list: number): void {
    const { names, targetLabels } = host.lists[list]!;
    for (const name of names) {
      this.#hostsOfName[name] ??= [];
      if (this.#hostsOfName[name].at(-1) !== host) this.#hostsOfName[name].push(host);
    }
    for (let place = 0, last = -1; place < targetLabels.length; last = targetLabels[place++]!) {
      if (targetLabels[place] === last || host.targets.has(targetLabels[place]!)) continue;
      const target = this.#index.targetOf(host, targetLabels[place]!);
      for (const { name, value } of this.#index.targets.parts[target]!.labels) {
        const hosts = this.#hostsOfLabel.get(`${name}=${value}`);
        if (hosts === undefined) this.#hostsOfLabel.set(`${name}=${value}`, [host]);
        else hosts.push(host);
      }
    }
  }
}

/** Reads the selected series of a host from the journal's memory. */
export class SelectedHost implements HostInHead {
  readonly hostId: string;
  readonly series: readonly HeadSeries[];
  readonly shapes: readonly SeriesPart[];
  readonly targets: readonly SeriesPart[];
  readonly #host: HostIndex;
  readonly #selection: HeadSelection;
  readonly #entries: number;

  constructor(index: GenerationIndex, host: HostIndex, selection: HeadSelection, entries: number) {
    this.hostId = host.hostId;
    this.series = selection.series;
    this.shapes = index.shapes.parts;
    this.targets = index.targets.parts;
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
