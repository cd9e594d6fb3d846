import { hash } from "node:crypto";
import type { Sighting } from "@mon/cluster";
import { MalformedRequest } from "../proto-reader.ts";
import type { WriteVersion } from "../series-labels.ts";
import { isSendersOwn, mayNameReplica } from "./replica-labels.ts";
import { encoded, SeriesCursor } from "./series-cursor.ts";

const textBytesMax = 256;
const seriesMax = 10_000;
const sightingsMax = 16;
const candidatesMax = 2;
/** A token bucket in milliseconds. Each second pays for the first series of 10 requests, or for 2 whole requests. */
const budgetMs = { firstSeries: 100, request: 400, burst: 20_000 } as const;

/**
 * Looks for signs of an unconfigured HA pair in a sample of the write requests.
 *
 * A replica label is an external label, so every series of a request has it. The evidence is the series `up`, which never has an
 * exporter's labels: if two of them differ only in that label, two servers scrape the same target.
 */
export class PairSampler {
  #spentUntilMs = Number.NEGATIVE_INFINITY;

  /** @param nowMs - a monotonic time */
  inspect(bytes: Buffer, version: WriteVersion, nowMs: number): Sighting[] {
    if (this.#spentUntilMs > nowMs) return [];
    this.#spentUntilMs = Math.max(this.#spentUntilMs, nowMs - budgetMs.burst) + budgetMs.firstSeries;
    try {
      const first = new SeriesCursor(bytes, version);
      if (!first.nextSeries()) return [];
      const candidates = first.decodeLabels(textBytesMax).filter(([name]) => mayNameReplica(name));
      return candidates.slice(0, candidatesMax).flatMap(([label]) => {
        this.#spentUntilMs += budgetMs.request;
        return sightingsOf(new SeriesCursor(bytes, version), label);
      });
    } catch (error) {
      // The write itself reports a malformed request.
      if (error instanceof MalformedRequest) return [];
      throw error;
    }
  }
}

function sightingsOf(cursor: SeriesCursor, label: string): Sighting[] {
  const name = encoded(label);
  const isDedicated = isSendersOwn(label);
  const sightings: Sighting[] = [];
  for (let i = 0; i < seriesMax && sightings.length < sightingsMax && cursor.nextSeries(); i++) {
    const found = cursor.find(name);
    if (found === undefined) return [];
    const { isUp } = cursor;
    // A sender may drop `up`. With a dedicated label, any other series is evidence too.
    if (!isUp && !(isDedicated && i === 0)) continue;
    const range = { oldestMs: Number.POSITIVE_INFINITY, newestMs: Number.NEGATIVE_INFINITY };
    cursor.extend(range);
    if (!Number.isSafeInteger(range.oldestMs) || !Number.isSafeInteger(range.newestMs)) continue;
    const others = cursor.decodeLabels(textBytesMax).filter(([other]) => other !== label);
    // The lowest keys are kept, and `up` is the most likely series to be seen again.
    const key = `${isUp ? 0 : 1}${hash("sha256", JSON.stringify([label, others])).slice(0, 16)}`;
    sightings.push({ key, label, replica: cursor.decodeValue(found, textBytesMax), ...range });
  }
  // Several values from one sender are labels of its targets.
  return isDedicated || sightings.every(({ replica }) => replica === sightings[0]!.replica) ? sightings : [];
}
