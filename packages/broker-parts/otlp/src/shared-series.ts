import { type Sample, seriesKey } from "@mon/store";
import { mixFirst, mixSecond, shownSeries } from "@mon/store/internal";
import { hashOfKeys, hashOfText } from "./hashes.ts";
import type { Resource } from "./resource.ts";
import { type Stream, streamParts } from "./stream.ts";
import type { TranslatedPoint } from "./translate.ts";

type Series = Pick<Sample, "name" | "labels">;

/** A series to which several streams are written. */
export interface SharedSeries {
  readonly hostId: string;
  /** The series as a selector, truncated to 200 characters. */
  readonly series: string;
  /** What distinguishes the streams. */
  readonly cause: string;
  readonly remedy: string;
}

/** The number of series that are watched at a time. */
const slotCount = 131_072;
/** A series is forgotten after this time without a data point, and so is a suspicion that is not repeated. */
const memoryMs = 600_000;
/** An upgrade changes the writer of a series once, and a rollback twice. */
const changesMin = 3;
const resourcesMax = 1_024;
const attributesMax = 64;

/** The offsets of a slot's numbers. */
const at = {
  first: 0,
  second: 1,
  seenMs: 2,
  request: 3,
  startMs: 4,
  timestampMs: 5,
  changes: 6,
  changedMs: 7,
  keys: 8,
  parts: 9,
} as const;
const slotLength = at.parts + streamParts.length;

/**
 * Detects streams that are translated into one series, by remembering the last writer of each series. Writers differ in a part of their
 * identity, or else in start times that overlap. That counts at once within a request, and otherwise when it keeps happening.
 *
 * A watched series keeps its slot while it is written. With more series than slots, a share of each sender's series is watched.
 *
 * @see https://opentelemetry.io/docs/specs/otel/metrics/data-model/#single-writer
 */
export class SharedSeriesDetector {
  #slots: Float64Array | undefined;
  /** The hashed attributes of recent resources, to name those that differ. */
  readonly #resources = new Map<number, ReadonlyMap<string, number>>();
  #request = 0;

  /** Returns a function that inspects the data points of one request. */
  forRequest(nowMs: number): (point: TranslatedPoint) => SharedSeries | undefined {
    const request = ++this.#request;
    let resource: Resource | undefined;
    return (point) => {
      if (point.resource !== resource) this.#remember(point.resource);
      resource = point.resource;
      // The last two samples of a histogram or summary are its sum and count, whose names other metrics may have too.
      const watched = point.native === undefined ? point.samples.slice(-2) : [point.native.series];
      return watched.map((series) => this.#inspect(series, point, request, nowMs)).find(Boolean);
    };
  }

  #inspect(series: Series, point: TranslatedPoint, request: number, nowMs: number): SharedSeries | undefined {
    const { origin, timestampMs } = point;
    if (origin === undefined) return undefined;
    const { stream, attributes, startMs } = origin;
    const [first, second] = [hashOfSeries(series, mixFirst), hashOfSeries(series, mixSecond)];
    this.#slots ??= new Float64Array(slotCount * slotLength);
    const offset = (first & (slotCount - 1)) * slotLength;
    const last = this.#slots.subarray(offset, offset + slotLength);
    const isLive = last[at.request] !== 0 && nowMs - last[at.seenMs]! < memoryMs;
    if (isLive && (last[at.first] !== first || last[at.second] !== second)) return undefined;
    if (!isLive) last.fill(0);
    const keys = hashOfKeys(attributes);
    const part = streamParts.find((_, i) => last[at.parts + i] !== stream.hashes[i]);
    const difference = part ?? (last[at.keys] === keys ? undefined : "attributes");
    const [lastStartMs, lastMs] = [last[at.startMs]!, last[at.timestampMs]!];
    const hasStarts = stream.isCumulative && startMs > 0 && lastStartMs > 0 && startMs !== lastStartMs;
    let isChange: boolean;
    if (!isLive) isChange = false;
    // Deltas add up correctly, unless they have one timestamp.
    else if (stream.isDelta && part !== "name" && part !== "type" && part !== "unit")
      isChange = timestampMs === lastMs && (difference !== undefined || startMs !== lastStartMs);
    else if (hasStarts) isChange = startMs < lastMs && lastStartMs < timestampMs;
    else isChange = difference !== undefined && (timestampMs >= lastMs || last[at.request] === request);
    let shared: SharedSeries | undefined;
    if (isChange) {
      last[at.changes] = nowMs - last[at.changedMs]! < memoryMs ? last[at.changes]! + 1 : 1;
      last[at.changedMs] = nowMs;
      if (last[at.request] === request || last[at.changes]! >= changesMin) {
        const other = last[at.parts + streamParts.indexOf("resource")]!;
        shared = {
          hostId: point.resource.hostId,
          series: seriesKey(shownSeries(series)).slice(0, 200),
          ...this.#explain(difference, stream, other),
        };
      }
    }
    // A retry of an older point does not replace the last writer.
    if (isChange || timestampMs >= lastMs) {
      last.set([first, second, nowMs, request, startMs, timestampMs]);
      last.set([keys, ...stream.hashes], at.keys);
    }
    return shared;
  }

  #explain(
    difference: (typeof streamParts)[number] | "attributes" | undefined,
    { resource, isDelta }: Stream,
    otherResource: number,
  ): Pick<SharedSeries, "cause" | "remedy"> {
    switch (difference) {
      case "name":
        return { cause: "metrics with different names", remedy: "rename one, or set intake.keepNames" };
      case "attributes":
        return {
          cause: "data points whose attributes differ only in spelling, type or an empty value",
          remedy: "send each attribute in one form, or set intake.keepNames if the spelling differs",
        };
      case "type":
      case "unit":
      case "scope":
        return {
          cause: `metrics that differ in their ${difference}`,
          remedy: `add ${difference} to otlp.streamLabels`,
        };
      case "resource": {
        const [own, others] = [this.#resources.get(resource.hash), this.#resources.get(otherResource)];
        const keys = own && others ? [...new Set([...own.keys(), ...others.keys()])] : [];
        const differing = keys.filter((key) => own?.get(key) !== others?.get(key)).slice(0, 3);
        return {
          cause: `resources that differ in ${differing.join(", ") || "an attribute"}`,
          remedy: "add an attribute that tells them apart to otlp.promoteResourceAttributes",
        };
      }
      case undefined: {
        const setting = resource.hasInstanceId || isDelta ? "" : ", or add start_time to otlp.streamLabels";
        return {
          cause: "senders with the same resource and different start times",
          remedy: `give each sender its own service.instance.id${setting}`,
        };
      }
    }
  }

  #remember(resource: Resource): void {
    if (this.#resources.has(resource.hash)) return;
    if (this.#resources.size === resourcesMax) this.#resources.delete(this.#resources.keys().next().value!);
    const kept = [...resource.hashesByKey].filter(([key]) => key.length <= 128).slice(0, attributesMax);
    this.#resources.set(resource.hash, new Map(kept));
  }
}

/** A label with an empty value is the same as none. */
function hashOfSeries({ name, labels }: Series, mix: typeof mixFirst): number {
  let hash = hashOfText(name, 0, mix);
  for (const label of labels)
    if (label.value !== "") hash = hashOfText(label.value, hashOfText(label.name, hash, mix), mix);
  return hash;
}
