import type { Label, Series } from "@mon/store";
import { workPerTurn } from "../query/pace.ts";
import type { PartFilter } from "../query/part-filter.ts";
import { NumberTable } from "../segments/number-table.ts";
import { haveSameTarget } from "../segments/series-parts.ts";
import type { ShapeNumbers } from "../segments/shape-numbers.ts";
import type { TargetTable } from "../segments/target-table.ts";
import type { HeadHosts, HeadSeries, SelectedList, SeriesVisitor } from "./entries.ts";
import { SampleSlabs } from "./gathered-samples.ts";
import { type GenerationIndex, none } from "./generation-index.ts";
import { SelectedHost } from "./selected-host.ts";

/** The numbers that a search or a flush gives to shapes and targets. */
export interface SeriesNumbers {
  readonly shapes: ShapeNumbers;
  readonly targets: TargetTable;
}

/** What a search wants of the head. */
export interface HeadRequest {
  readonly filter: PartFilter;
  /** Numbers the shapes and the targets that are found. */
  readonly numbers: SeriesNumbers;
  /** Called before memory is allocated for what is found. */
  readonly hold?: ((bytes: number) => void) | undefined;
  /** These two select what may be left out. */
  readonly skipsTarget?: ((target: number) => boolean) | undefined;
  readonly skipsShape?: ((series: Series) => boolean) | undefined;
  /** Whether one series of each target is enough, even if it has no samples in the range. */
  readonly isForTargets?: boolean | undefined;
}

/** A selected place. The picks of a selection follow those of the one before. */
const ofPick = { link: 0, place: 1, shape: 2, target: 3 } as const;
const ofSelection = { host: 0, endPick: 1 } as const;

/** The work of looking at a host, at a list, at one of its metric names, and of selecting a series, where testing a series counts 1. */
const work = { host: 1, list: 1 / 2, name: 1 / 64, selected: 4 } as const;
/** A selection reports its work in steps of this size. */
const workPerStep = 1_024;

/** Selects series of hosts in a generation, for one search or flush. It keeps them as rows of numbers until a host is read. */
export class HeadSelector implements HeadHosts<SelectedHost> {
  readonly #index: GenerationIndex;
  readonly #entries: number;
  readonly #request: HeadRequest;
  readonly #names: Uint8Array | undefined;
  readonly #picks: NumberTable;
  readonly #selections: NumberTable;
  /** For each list that hosts share, its wanted places, each followed by the number of its shape. */
  readonly #shared = new Map<number, number[]>();
  readonly #slabs = new SampleSlabs();
  /** The current target: its host, the labels of one of its series, whether it is wanted, and its number once it has one. */
  #hostId = "";
  #labels: readonly Label[] | undefined;
  #isWanted = false;
  #target = none;
  #work = 0;

  /**
   * @param entries - only the entries below this count are read
   * @param names - has a 1 at the number of each wanted metric name; by default all are wanted
   */
  constructor(index: GenerationIndex, entries: number, request: HeadRequest, names?: Uint8Array) {
    this.#index = index;
    this.#entries = entries;
    this.#request = request;
    this.#names = names;
    this.#picks = new NumberTable(Object.keys(ofPick).length, request.hold);
    this.#selections = new NumberTable(Object.keys(ofSelection).length, request.hold);
  }

  /**
   * Selects from some hosts. It yields its work, so that the caller can let other work run.
   *
   * @param hosts - their numbers, or the count of all hosts
   * @param found - called with the id of each selection that has series
   */
  *select(hosts: readonly number[] | number, found: (id: number) => void): Generator<number, void> {
    const index = this.#index;
    const { lists } = index;
    const { filter, numbers, skipsShape } = this.#request;
    const names = this.#names;
    for (let i = 0, count = typeof hosts === "number" ? hosts : hosts.length; i < count; i++) {
      const host = typeof hosts === "number" ? i : hosts[i]!;
      const firstPick = this.#picks.size;
      for (let link = this.#begin(host); link !== none; link = this.#next(host, link)) {
        if (this.#isDue()) yield this.#takeWork();
        const list = index.listOf(link);
        if (!this.#needsScan(link, list)) continue;
        const shared: number[] | undefined = lists.isShared(list) ? [] : undefined;
        const endRun = lists.firstRunOf(list + 1);
        scan: for (let run = lists.firstRunOf(list), first = lists.firstPlaceOf(list); run < endRun; run++) {
          const end = lists.endOf(run);
          for (
            let place = names === undefined || names[lists.nameOf(run)] === 1 ? first : end;
            place < end;
            place++
          ) {
            if (this.#isDue()) yield this.#takeWork();
            const one = lists.series[place]!;
            this.#work++;
            if (!filter.wantsLabels(one.labels) || skipsShape?.(one)) continue;
            const isWanted = this.#wantsPlace(list, place);
            if (!isWanted && shared === undefined) continue;
            const shape = numbers.shapes.numberOf(one);
            shared?.push(place, shape);
            if (isWanted) this.#pick(link, place, shape);
            if (this.#request.isForTargets && lists.hasOneTarget(list)) break scan;
          }
          first = end;
        }
        if (shared !== undefined) this.#shared.set(list, shared);
      }
      if (this.#picks.size > firstPick) found(this.#finish(host));
      if (this.#isDue()) yield this.#takeWork();
    }
    yield this.#takeWork();
  }

  at(id: number): SelectedHost {
    const picks = this.#picks;
    const index = this.#index;
    const first = this.#firstPickOf(id);
    const end = this.#selections.get(id, ofSelection.endPick);
    const firstLink = picks.get(first, ofPick.link);
    const firstTarget = picks.get(first, ofPick.target);
    // One layout cannot repeat a series.
    const mayRepeat =
      end - first > 1 &&
      (picks.get(end - 1, ofPick.link) !== firstLink || !index.lists.isShared(index.listOf(firstLink)));
    const indexes = mayRepeat ? new Map<number, number>() : undefined;
    const series = new Array<HeadSeries>(end - first);
    let lists: SelectedList[] | undefined;
    let count = 0;
    let hasMixedKinds = false;
    for (let from = first, to = first; from < end; from = to) {
      const link = picks.get(from, ofPick.link);
      while (to < end && picks.get(to, ofPick.link) === link) to++;
      const own = { link, places: new Array<number>(to - from), series: new Array<number>(to - from) };
      for (let pick = from; pick < to; pick++) {
        const place = picks.get(pick, ofPick.place);
        const shape = picks.get(pick, ofPick.shape);
        const target = picks.get(pick, ofPick.target);
        const { kind } = index.lists.series[place]!;
        // Most hosts have one target, and their keys are then small integers, which a map finds much faster than other numbers.
        const key = (target - firstTarget) * 2 ** 26 + shape;
        let known = indexes?.get(key);
        if (known === undefined) {
          known = count++;
          series[known] = { shape, target, kind };
          indexes?.set(key, known);
        }
        hasMixedKinds ||= kind !== series[known]!.kind;
        if (kind < series[known]!.kind) series[known]!.kind = kind;
        own.places[pick - from] = place;
        own.series[pick - from] = known;
      }
      if (lists === undefined) lists = [own];
      else lists.push(own);
    }
    const hasRepeats = count < series.length;
    if (hasRepeats) series.length = count;
    const hostId = index.hostIds[this.#selections.get(id, ofSelection.host)]!;
    const selection = { series, hasMixedKinds, hasRepeats, lists: lists! };
    return new SelectedHost(hostId, selection, index, this.#entries, this.#slabs);
  }

  visitSeries(id: number, visit: SeriesVisitor): number {
    const picks = this.#picks;
    const end = this.#selections.get(id, ofSelection.endPick);
    for (let pick = this.#firstPickOf(id); pick < end; pick++)
      visit(picks.get(pick, ofPick.target), picks.get(pick, ofPick.shape));
    return picks.get(end - 1, ofPick.target);
  }

  clear(): void {
    this.#picks.size = this.#selections.size = 0;
  }

  #firstPickOf(id: number): number {
    return id === 0 ? 0 : this.#selections.get(id - 1, ofSelection.endPick);
  }

  /** Returns the first link of a host, or {@link none} if it is not wanted. */
  #begin(host: number): number {
    const index = this.#index;
    const { filter } = this.#request;
    const link = index.firstLinkOf(host);
    this.#work += work.host;
    this.#hostId = index.hostIds[host]!;
    this.#labels = undefined;
    if (link === none || !filter.wantsHost(this.#hostId)) return none;
    const isTested = filter.hasTargetConditions && index.hasOneTarget(host);
    return isTested && !this.#wantsFirstOf(index.listOf(link)) ? none : link;
  }

  #next(host: number, link: number): number {
    const isDone = this.#labels !== undefined && !this.#isWanted && this.#index.hasOneTarget(host);
    return isDone ? none : this.#index.nextLink(link);
  }

  /** Whether the series of a list have to be tested. If it is a shared list that was tested before, its series are picked here. */
  #needsScan(link: number, list: number): boolean {
    const { lists } = this.#index;
    this.#work += work.list;
    const known = lists.isShared(list) ? this.#shared.get(list) : undefined;
    if (known === undefined ? !this.#mayHave(list) : known.length === 0) {
      if (known === undefined && lists.isShared(list)) this.#shared.set(list, []);
      return false;
    }
    if (lists.hasOneTarget(list) && !this.#wantsFirstOf(list)) return false;
    if (known === undefined) return true;
    for (let i = 0; i < known.length; i += 2)
      if (this.#wantsPlace(list, known[i]!)) this.#pick(link, known[i]!, known[i + 1]!);
    return false;
  }

  /** Whether a list has a wanted metric, and no label that excludes all its series. */
  #mayHave(list: number): boolean {
    const { lists } = this.#index;
    const names = this.#names;
    if (names === undefined) return true;
    const first = lists.firstRunOf(list);
    const end = lists.firstRunOf(list + 1);
    this.#work += work.name * (end - first);
    for (let run = first; run < end; run++)
      if (names[lists.nameOf(run)] === 1) return this.#request.filter.mayWantWith(lists.common[list]!);
    return false;
  }

  #wantsFirstOf(list: number): boolean {
    const { lists } = this.#index;
    return this.#moveTo(lists.series[lists.firstPlaceOf(list)]!.labels);
  }

  /** Whether the target of a place is wanted. In a list with one target, that target is the current one. */
  #wantsPlace(list: number, place: number): boolean {
    const { lists } = this.#index;
    return lists.hasOneTarget(list) ? this.#isWanted : this.#moveTo(lists.series[place]!.labels);
  }

  /** Makes the target of a series the current one. @returns whether it is wanted */
  #moveTo(labels: readonly Label[]): boolean {
    if (this.#labels !== undefined && haveSameTarget(labels, this.#labels)) return this.#isWanted;
    const { filter, skipsTarget } = this.#request;
    this.#labels = labels;
    this.#target = none;
    this.#isWanted =
      (!filter.hasTargetConditions || filter.wantsTarget({ name: this.#hostId, labels })) &&
      !skipsTarget?.(this.#targetNumber());
    return this.#isWanted;
  }

  #targetNumber(): number {
    if (this.#target === none) {
      this.#target = this.#request.numbers.targets.numberOf(this.#hostId, this.#labels!);
      this.#work += work.selected;
    }
    return this.#target;
  }

  #pick(link: number, place: number, shape: number): void {
    const picks = this.#picks;
    const pick = picks.add();
    picks.set(pick, ofPick.link, link);
    picks.set(pick, ofPick.place, place);
    picks.set(pick, ofPick.shape, shape);
    picks.set(pick, ofPick.target, this.#targetNumber());
    this.#work += work.selected;
    if (this.#request.isForTargets) this.#isWanted = false;
  }

  #finish(host: number): number {
    const id = this.#selections.add();
    this.#selections.set(id, ofSelection.host, host);
    this.#selections.set(id, ofSelection.endPick, this.#picks.size);
    return id;
  }

  /** One test of a regular expression can take a millisecond. The caller counts that work itself, and resets it when it pauses. */
  #isDue(): boolean {
    return this.#work >= workPerStep || this.#request.filter.cost >= workPerTurn;
  }

  #takeWork(): number {
    const taken = this.#work;
    this.#work = 0;
    return taken;
  }
}
