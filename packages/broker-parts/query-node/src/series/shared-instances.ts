import type { Series } from "@mon/store";
import { instanceLabelOf, noInstance, type SeriesTarget } from "@mon/store/internal";
import { IdForms } from "./id-forms.ts";

/** The approximate memory of an entry of a map with its strings, without their text. */
export const entryBytes = 96;

/**
 * Finds the values of `instance` that come from more than one place: from two hosts, or from one host both as its id and as a stored
 * label. Only series with such a value can have the same labels as another, so nearly all series need no comparison.
 */
export class SharedInstances {
  /** The values as PromQL shows them: empty for series without the label. */
  readonly values: Set<string> = new Set();
  /** The hosts that have series with one of those values. */
  readonly hostIds: Set<string> = new Set();
  /** Whether any series so far had a stored `instance` label. */
  hasLabels = false;
  /** Whether the whole selection has been added. */
  isComplete = false;
  /** Whether further series are ignored, although some may be missing. */
  isStopped = false;
  /** The first place of each value. */
  readonly #places = new Map<string, string>();
  /** Replaces the map while all series have their host's id in one form, as those of a fleet do. No value is shared then. */
  #alikeHostIds: string[] | undefined = [];
  readonly #forms = new IdForms();
  /** The hosts that have their id in both forms. It is undefined once a metric may have both, and those hosts then count as shared. */
  #withBothForms: Set<string> | undefined = new Set();
  #lastHostId = "";
  #lastLabel: string | undefined;

  readonly #hold: ((bytes: number) => void) | undefined;

  /** @param hold - is told about the memory of each value */
  constructor(hold?: (bytes: number) => void) {
    this.#hold = hold;
  }

  /** Adds targets, whose metrics are unknown. */
  addTargets(targets: readonly SeriesTarget[]): this {
    if (this.isComplete || this.isStopped) return this;
    this.#shareBothForms();
    for (const target of targets) this.#addPlace(target.hostId, instanceLabelOf(target));
    return this;
  }

  /** O(labels), without allocation when the series before had the same host and instance. */
  add(hostId: string, series: Pick<Series, "name" | "labels">): void {
    if (this.isComplete || this.isStopped) return;
    const label = instanceLabelOf(series);
    if (this.#withBothForms !== undefined && !this.#forms.isUsual(hostId, series.name, label))
      this.#shareBothForms();
    this.#addPlace(hostId, label);
  }

  /** Records that the whole selection has been added. */
  complete(): this {
    this.isComplete = true;
    return this.#forgetPlaces();
  }

  stop(): this {
    this.isStopped = true;
    return this.#forgetPlaces();
  }

  #addPlace(hostId: string, label: string | undefined): void {
    if (hostId === this.#lastHostId && label === this.#lastLabel) return;
    this.#lastHostId = hostId;
    this.#lastLabel = label;
    if (this.#alikeHostIds !== undefined && this.#addAlike(this.#alikeHostIds, hostId, label)) return;
    this.hasLabels ||= label !== undefined;
    const instance = label ?? hostId;
    const value = instance === noInstance ? "" : instance;
    // Only one host can have a value as its id.
    const place = label === undefined ? "" : hostId;
    const first = this.#places.get(value);
    if (first === place) return;
    this.#hold?.(entryBytes + value.length);
    const firstHostId = first === "" ? instance : first;
    if (firstHostId === undefined) this.#places.set(value, place);
    else if (firstHostId === hostId && this.#withBothForms !== undefined) this.#withBothForms.add(hostId);
    else {
      this.values.add(value);
      this.hostIds.add(hostId).add(firstHostId);
    }
  }

  /** @returns false if the series is not like those before. They are then in the map. */
  #addAlike(hostIds: string[], hostId: string, label: string | undefined): boolean {
    if (hostIds.length === 0) this.hasLabels = label !== undefined;
    if (label === (this.hasLabels ? hostId : undefined)) {
      this.#hold?.(entryBytes + hostId.length);
      hostIds.push(hostId);
      return true;
    }
    for (const id of hostIds) this.#places.set(id, this.hasLabels ? id : "");
    this.#alikeHostIds = undefined;
    return false;
  }

  #forgetPlaces(): this {
    this.#places.clear();
    this.#alikeHostIds = undefined;
    return this;
  }

  #shareBothForms(): void {
    for (const hostId of this.#withBothForms ?? []) {
      this.values.add(hostId);
      this.hostIds.add(hostId);
    }
    this.#withBothForms = undefined;
  }
}
