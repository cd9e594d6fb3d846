import type { Series } from "@mon/store";
import { noInstance, type SeriesTarget } from "@mon/store/internal";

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
  /** Whether the whole selection has been added in advance. */
  isComplete = false;
  /** Whether further series are ignored, although some may be missing. */
  isStopped = false;
  /** The first place of each value. */
  readonly #places = new Map<string, string>();
  #lastHostId = "";
  #lastLabel: string | undefined;

  readonly #hold: ((bytes: number) => void) | undefined;

  /** @param hold - is told about the memory of each value */
  constructor(hold?: (bytes: number) => void) {
    this.#hold = hold;
  }

  /** Adds all targets of a selection. */
  addAll(targets: readonly SeriesTarget[]): void {
    for (const target of targets) this.add(target.hostId, target);
    this.isComplete = true;
  }

  stop(): this {
    this.isStopped = true;
    this.#places.clear();
    return this;
  }

  /** O(labels), without allocation when the series before had the same host and instance. */
  add(hostId: string, { labels }: Pick<Series, "labels">): void {
    if (this.isComplete || this.isStopped) return;
    let label: string | undefined;
    for (const { name, value } of labels) if (name === "instance") label = value;
    if (hostId === this.#lastHostId && label === this.#lastLabel) return;
    this.#lastHostId = hostId;
    this.#lastLabel = label;
    this.hasLabels ||= label !== undefined;
    const instance = label ?? hostId;
    const value = instance === noInstance ? "" : instance;
    // Only one host can have a value as its id.
    const place = label === undefined ? "" : hostId;
    const first = this.#places.get(value);
    if (first === place) return;
    this.#hold?.(entryBytes + value.length);
    if (first === undefined) this.#places.set(value, place);
    else {
      this.values.add(value);
      this.hostIds.add(hostId).add(first === "" ? instance : first);
    }
  }
}
