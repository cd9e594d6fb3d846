/** A series that is new to the catalogue may be a retired one. These functions look it up, so that it counts once and is not refused. */
import type { SequentialMap } from "@mon/base/internal";
import {
  decodeSamples,
  type Fragment,
  type Matcher,
  type Series,
  seriesKey,
  type WriteFate,
} from "@mon/store";
import {
  type Catalogue,
  countOfPostings,
  type HostState,
  hasInstance,
  murmur3,
  TimeBudget,
} from "@mon/store/internal";
import type { HostCache } from "../hosts/host-cache.ts";
import { noteChange, type WriterHost } from "../write/writer-host.ts";
import { anyOf, type RetiredSearchDeps, searchRetired } from "./retired-search.ts";

export interface ResumptionDeps extends RetiredSearchDeps {
  readonly hosts: SequentialMap<WriterHost>;
  readonly cache: Pick<HostCache, "load">;
  readonly now: () => number;
  /** Runs a task exclusively with all other maintenance tasks. */
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
  /** Aborts when nothing more is written. */
  readonly signal: AbortSignal;
}

/** The series of a host that a look-up searches for. A flush may check all series in memory, so those of the catalogue get no keys. */
interface SoughtSeries {
  readonly host: HostState;
  readonly unchecked: readonly number[];
  /** The numbers of the unchecked series, and the keys of the others, until they are found. */
  readonly numbers: Set<number>;
  readonly keys: Set<string>;
}

/** Look-ups for refused series take at most a fifth of the time, and there are at most 20 a second in the long run. */
const lookUpLimits = { share: 0.2, burstMs: 2_000, taskMsMin: 10 } as const;
/** The refused series that are remembered as not retired, in about 10 MiB. */
const absentMax = 262_144;
/** The most characters of label values and names in the matchers of one search. */
const matcherLengthMax = 262_144;

/** Brings retired series back into the catalogue when they get new samples. */
export class Resumption {
  readonly #deps: ResumptionDeps;
  readonly #budget: TimeBudget;
  /** Hashes of refused series that had not retired. A host at its limit sends the same ones with each scrape. */
  readonly #absent = new Set<number>();
  #retirements = 0;

  constructor(deps: ResumptionDeps) {
    this.#deps = deps;
    this.#budget = new TimeBudget(deps.now, lookUpLimits);
  }

  /** Records that more series have retired. */
  noteRetirement(): void {
    this.#retirements++;
    this.#absent.clear();
  }

  /**
   * Looks up the unchecked series of hosts in memory. Call it exclusively, and before their samples are flushed: in the segments,
   * late samples of a new series look like those of a retired one.
   */
  async check(hostIds: Iterable<string>): Promise<void> {
    const hosts = [...this.#deps.catalogue.hostsOf(hostIds)].filter(
      (host): host is HostState => (host?.retired?.unchecked.size ?? 0) > 0,
    );
    try {
      await this.#lookUp(new Map(hosts.map((host) => [host, []])));
    } catch {
      this.#deps.signal.throwIfAborted();
      // Flushes must not depend on the segments being readable. The hosts are counted again later.
      for (const { hostId, retired } of hosts) {
        retired?.unchecked.clear();
        retired?.invalidateCount();
        noteChange(this.#deps.hosts, hostId);
      }
    }
  }

  /**
   * Corrects the results of a write that has reached a series limit. The limit applies only to new series, so fragments whose refused
   * series may have retired are written again after a look-up.
   *
   * @param write - writes fragments under the limit
   */
  async writeRefused(
    fragments: readonly Fragment[],
    fates: WriteFate[],
    write: (fragments: readonly Fragment[]) => Promise<WriteFate[]>,
    retry: (reason: string) => WriteFate,
  ): Promise<void> {
    const refused = new Map<number, readonly Series[]>();
    for (const [index, fate] of fates.entries()) {
      const series = this.#mayHaveRetired(fragments[index]!, fate);
      if (series.length > 0) refused.set(index, series);
    }
    if (refused.size === 0) return;
    const again = Array.from(refused.keys(), (index) => fragments[index]!);
    const lookUp = (): Promise<number> => this.#lookUpRefused(again, [...refused.values()]);
    // A failure is answered like an exhausted budget.
    const retirements = await this.#deps.exclusively(() => this.#budget.run(lookUp)).catch(() => undefined);
    const results = retirements === undefined ? [] : await write(again);
    for (const [place, index] of [...refused.keys()].entries()) {
      const fate = results[place];
      // The series may have retired again before the second write.
      const isFinal =
        fate !== undefined && (retirements === this.#retirements || !("refusedSamples" in fate));
      fates[index] = isFinal
        ? fate
        : retry(
            "the host is at its series limit, and the store has yet to look up whether these series are new",
          );
    }
  }

  /** Returns the refused series of a fragment that need a look-up. */
  #mayHaveRetired({ hostId, bytes }: Fragment, fate: WriteFate): readonly Series[] {
    const retired = this.#deps.catalogue.retired.get(hostId);
    if (fate.status === "retry" || fate.refusedSamples === undefined || retired === undefined) return [];
    if (fate.memoryReason !== undefined) return [];
    // A late sample makes a retired series look active until it is checked, so the check may make room.
    const mayHaveRoom = retired.unchecked.size > 0;
    const samples = decodeSamples(bytes);
    return fate.refusedSamples
      .map((place) => samples[place]!)
      .filter((series) => hasInstance(series) && (mayHaveRoom || !this.#absent.has(hashOf(hostId, series))));
  }

  /** @returns the number of retirements so far */
  async #lookUpRefused(
    fragments: readonly Fragment[],
    refused: readonly (readonly Series[])[],
  ): Promise<number> {
    const { catalogue, cache } = this.#deps;
    await cache.load(fragments.map(({ hostId }) => hostId));
    const wanted = new Map<HostState, Series[]>();
    for (const [index, { hostId }] of fragments.entries()) {
      const host = catalogue.host(hostId);
      if (host === undefined) continue;
      const series = wanted.get(host) ?? [];
      wanted.set(host, series);
      for (const one of refused[index]!) if (!host.series.has(one)) series.push(one);
    }
    await this.#lookUp(wanted);
    for (const [index, { hostId }] of fragments.entries()) {
      if (this.#absent.size >= absentMax) this.#absent.clear();
      const series = catalogue.host(hostId)?.series;
      for (const one of refused[index]!)
        if (series?.has(one) === false) this.#absent.add(hashOf(hostId, one));
    }
    return this.#retirements;
  }

  /** Resumes those of some series, and of their hosts' unchecked series, that have retired. */
  async #lookUp(wanted: ReadonlyMap<HostState, readonly Series[]>): Promise<void> {
    const { catalogue, hosts, signal } = this.#deps;
    const byHost = new Map<string, SoughtSeries>();
    const all: Series[] = [];
    for (const [host, given] of wanted) {
      const unchecked = [...(host.retired?.unchecked ?? [])];
      const byKey = new Map(given.map((one) => [seriesKey(one), one]));
      byHost.set(host.hostId, { host, unchecked, numbers: new Set(unchecked), keys: new Set(byKey.keys()) });
      for (const one of byKey.values()) all.push(one);
      for (const number of unchecked) all.push(host.series.at(number));
    }
    for (const matchers of selectorsFor(catalogue, all)) {
      for await (const batch of searchRetired(this.#deps, {
        hostIds: byHost.keys(),
        matchers,
        isNarrow: true,
        signal,
      })) {
        const { host, numbers, keys } = byHost.get(batch.hostId)!;
        const found = batch.all.filter(({ series }) => {
          const isGiven = keys.size > 0 && keys.delete(seriesKey(series));
          return numbers.delete(catalogue.table.find(series)) || isGiven;
        });
        catalogue.resume(host, await batch.lastValues(found));
      }
    }
    for (const { host, unchecked } of byHost.values()) {
      for (const number of unchecked) host.retired?.unchecked.delete(number);
      noteChange(hosts, host.hostId);
    }
  }
}

/** Returns selectors that together match some series and few others: each series is selected by its name and its rarest label. */
function* selectorsFor({ table }: Catalogue, all: readonly Series[]): Generator<readonly Matcher[]> {
  const groups = new Map<string, { names: Set<string>; values: Set<string>; length: number }>();
  for (const { name, labels } of all) {
    const counts = labels.map((label) => {
      const postings = table.index.label(label)?.series;
      return postings === undefined ? 0 : countOfPostings(postings);
    });
    const rarest = labels[counts.indexOf(Math.min(...counts))]!;
    const group = groups.get(rarest.name) ?? { names: new Set(), values: new Set(), length: 0 };
    groups.set(rarest.name, group);
    group.length +=
      (group.names.has(name) ? 0 : name.length + 1) +
      (group.values.has(rarest.value) ? 0 : rarest.value.length + 1);
    group.names.add(name);
    group.values.add(rarest.value);
    if (group.length < matcherLengthMax) continue;
    groups.delete(rarest.name);
    yield [anyOf("__name__", group.names), anyOf(rarest.name, group.values)];
  }
  for (const [label, { names, values }] of groups) yield [anyOf("__name__", names), anyOf(label, values)];
}

/** Returns 53 bits of a hash of a host's series. */
function hashOf(hostId: string, series: Series): number {
  const { high, low } = murmur3(Buffer.from(`${hostId}\0${seriesKey(series)}`));
  return (high >>> 11) * 2 ** 32 + (low >>> 0);
}
