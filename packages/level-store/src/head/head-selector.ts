import type { Series } from "@mon/store";
import { workPerTurn } from "../query/pace.ts";
import type { PartFilter } from "../query/part-filter.ts";
import type { PartNumbers, SeriesPart } from "../segments/series-parts.ts";
import type { ShapeNumbers } from "../segments/shape-numbers.ts";
import type { HeadSelection, HeadSeries } from "./entries.ts";
import type { HostIndex } from "./host-index.ts";
import { type SeriesList, targetLabelsAt } from "./series-lists.ts";

/** The numbers that a search or a flush gives to shapes and targets. */
export interface SeriesNumbers {
  readonly shapes: ShapeNumbers;
  readonly targets: PartNumbers;
}

/** The series to select. */
export interface WantedSeries {
  /** Has a 1 at the number of each wanted metric name. */
  readonly names: Uint8Array;
  readonly filter: PartFilter;
  readonly targets: ReadonlySet<SeriesPart>;
  /** Selects series that may be left out. It does not depend on their target. */
  readonly skips?: ((series: Series) => boolean) | undefined;
  /** Whether one series of each target is enough. */
  readonly isForTargets?: boolean | undefined;
}

/** The wanted places of a list, ascending, and the number of the shape at each. */
interface WantedPlaces {
  readonly places: number[];
  readonly shapes: number[];
}

/** The work of looking at a list, at one of its metric names, and of selecting a series, where testing a series counts 1. */
const work = { list: 1 / 2, name: 1 / 64, selected: 4 } as const;
/** A selection reports its work in steps of this size. */
const workPerStep = 1_024;

const nothing: HeadSelection = { series: [], hasMixedKinds: false, hasRepeats: false, lists: [] };

/** Selects series of hosts in a generation, for one search or flush. */
export class HeadSelector {
  readonly #numbers: SeriesNumbers;
  readonly #wanted: WantedSeries | undefined;
  /** The results for the lists that hosts share. */
  readonly #shared = new Map<SeriesList, WantedPlaces | undefined>();
  #work = 0;

  /** @param wanted - by default, all series are */
  constructor(numbers: SeriesNumbers, wanted?: WantedSeries) {
    this.#numbers = numbers;
    this.#wanted = wanted;
  }

  /** Selects from a host without pausing. */
  selectAtOnce(host: HostIndex): HeadSelection {
    for (const steps = this.select(host); ; ) {
      const step = steps.next();
      if (step.done) return step.value;
    }
  }

  /** Selects from a host. It yields its work, so that the caller can let other work run. */
  *select(host: HostIndex): Generator<number, HeadSelection> {
    let selection: SelectionBuilder | undefined;
    /** The numbers of the target labels of which one series is enough, and has been found. */
    const done = this.#wanted?.isForTargets ? new Set<number>() : undefined;
    for (
      let index = 0, { length } = host.lists;
      index < length && done?.size !== host.targets.size;
      index++
    ) {
      const list = host.lists[index]!;
      const target = typeof list.targetLabels === "number" ? list.targetLabels : undefined;
      let wanted = list.isShared ? this.#shared.get(list) : undefined;
      if (target !== undefined && done?.has(target)) wanted = undefined;
      else if (!(list.isShared && this.#shared.has(list))) {
        if (this.#mayHave(list)) wanted = yield* this.#placesIn(list);
        if (list.isShared) this.#shared.set(list, wanted);
      }
      if (wanted !== undefined) {
        selection ??= new SelectionBuilder(host, this.#numbers.targets, this.#wanted?.targets);
        selection.add(index, wanted);
        if (target !== undefined) done?.add(target);
      }
      this.#work += work.list + work.selected * (wanted?.places.length ?? 0);
      if (this.#isDue()) yield this.#takeWork();
    }
    return selection?.finish() ?? nothing;
  }

  /** Whether a list has a wanted metric, and no label that excludes all its series. */
  #mayHave({ names, common }: SeriesList): boolean {
    const wanted = this.#wanted;
    if (wanted === undefined) return true;
    this.#work += work.name * names.length;
    for (let i = 0; i < names.length; i += 2)
      if (wanted.names[names[i]!] === 1) return wanted.filter.mayWantWith(common);
    return false;
  }

  *#placesIn({ series, names, targetLabels }: SeriesList): Generator<number, WantedPlaces | undefined> {
    const wanted = this.#wanted;
    let found: WantedPlaces | undefined;
    for (let i = 0; i < names.length; i += 2) {
      if (wanted !== undefined && wanted.names[names[i]!] !== 1) continue;
      for (let place = i === 0 ? 0 : names[i - 1]!; place < names[i + 1]!; place++) {
        if (this.#isDue()) yield this.#takeWork();
        const one = series[place]!;
        this.#work++;
        if (wanted !== undefined && (!wanted.filter.wantsLabels(one.labels) || wanted.skips?.(one))) continue;
        found ??= { places: [], shapes: [] };
        found.places.push(place);
        found.shapes.push(this.#numbers.shapes.numberOf(one));
        if (wanted?.isForTargets && typeof targetLabels === "number") return found;
      }
    }
    return found;
  }

  /** One test of a regular expression can take a millisecond. The caller counts that work itself, and resets it when it pauses. */
  #isDue(): boolean {
    return this.#work >= workPerStep || (this.#wanted?.filter.cost ?? 0) >= workPerTurn;
  }

  #takeWork(): number {
    const taken = this.#work;
    this.#work = 0;
    return taken;
  }
}

/** Joins the wanted places of a host's lists into series. */
class SelectionBuilder {
  readonly lists: HeadSelection["lists"][number][];
  readonly #series: HeadSeries[] = [];
  readonly #host: HostIndex;
  readonly #targets: PartNumbers;
  readonly #wantedTargets: ReadonlySet<SeriesPart> | undefined;
  /** The index of each series. It is undefined for a host with one layout, which cannot repeat a series. */
  readonly #indexes: Map<number, number> | undefined;
  #firstTarget = -1;
  #hasRepeats = false;
  #hasMixedKinds = false;

  constructor(host: HostIndex, targets: PartNumbers, wantedTargets: ReadonlySet<SeriesPart> | undefined) {
    this.lists = new Array(host.lists.length);
    this.#host = host;
    if (host.lists.length > 1 || host.definitions !== undefined) this.#indexes = new Map();
    this.#targets = targets;
    this.#wantedTargets = wantedTargets;
  }

  add(listIndex: number, { places, shapes }: WantedPlaces): void {
    const list = this.#host.lists[listIndex]!;
    const series = this.#series;
    let own: HeadSelection["lists"][number];
    for (let i = 0, labels = -1, target = -1; i < places.length; i++) {
      const place = places[i]!;
      if (targetLabelsAt(list, place) !== labels) {
        labels = targetLabelsAt(list, place);
        const part = this.#host.targets.get(labels)!;
        target = this.#wantedTargets?.has(part) === false ? -1 : this.#targets.numberOf(part);
      }
      if (target < 0) continue;
      const shape = shapes[i]!;
      const { kind } = list.series[place]!;
      if (this.#firstTarget < 0) this.#firstTarget = target;
      // Most hosts have one target, and their keys are then small integers, which a map finds much faster than other numbers.
      const key = (target - this.#firstTarget) * 2 ** 26 + shape;
      let index = this.#indexes?.get(key);
      if (index === undefined) {
        index = series.push({ shape, target, kind }) - 1;
        this.#indexes?.set(key, index);
      } else this.#hasRepeats = true;
      this.#hasMixedKinds ||= kind !== series[index]!.kind;
      if (kind < series[index]!.kind) series[index]!.kind = kind;
      own ??= { places: [], series: [] };
      own.places.push(place);
      own.series.push(index);
    }
    this.lists[listIndex] = own;
  }

  finish(): HeadSelection {
    return {
      series: this.#series,
      hasMixedKinds: this.#hasMixedKinds,
      hasRepeats: this.#hasRepeats,
      lists: this.lists,
    };
  }
}
