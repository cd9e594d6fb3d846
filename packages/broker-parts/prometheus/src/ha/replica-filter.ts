import {
  type Admission,
  type Candidate,
  type ReplicaWrite,
  replicaHash,
  type SeriesWriter,
  type Sighting,
  type StoredRange,
} from "@mon/cluster";
import { Refusal } from "../refusal.ts";
import type { WriteVersion } from "../series-labels.ts";
import { type ReplicaSettings, replicaLabelsOf, shardLabel } from "./replica-labels.ts";
import { findReplicaSeries, keyWith, type ReplicaSeries, type Sender } from "./replica-series.ts";
import { RequestRewriter, type SeriesEdit } from "./request-rewriter.ts";
import { SeriesCursor } from "./series-cursor.ts";

/** What remote write needs to keep one replica of each HA pair. */
export interface HaPairs {
  readonly settings: ReplicaSettings;
  /**
   * Returns the timestamp from which the default replica labels are removed, and shards get their label. Earlier samples keep the labels
   * that an earlier release gave them. It is undefined if the sender must retry.
   */
  labelsSinceMs(): Promise<number | undefined>;
  /** @returns undefined if the sender must retry */
  admit(write: ReplicaWrite): Admission | undefined;
  /** Returns for each series the range in which another replica stores it, or undefined if the sender must retry. */
  findDuplicates(
    write: ReplicaWrite,
    candidates: readonly Candidate[],
  ): Promise<readonly (StoredRange | undefined)[] | undefined>;
  /** Records samples that were stored. */
  stored(writer: SeriesWriter): void;
  hasStored(series: number): boolean;
  /** Counts samples that were acknowledged and discarded. */
  discarded(count: number): void;
  /** Receives series that may belong to an unconfigured pair. */
  sighted(sighting: Sighting): void;
}

/** For this long after the change of labels, queries would still find the last sample of a former series. */
const lookbackMs = 300_000;

/** Removes the replica label, and the samples that another replica stores, from one write request. */
export class ReplicaFilter {
  readonly discarded = { samples: 0, histograms: 0 };
  /** The number of stale markers that were added, to end series from before the change of labels. */
  addedMarkers = 0;
  readonly #pairs: HaPairs;
  readonly #bytes: Buffer;
  readonly #version: WriteVersion;
  readonly #cursor: SeriesCursor;
  /** Whether an earlier release would have stored the series as they are sent. */
  readonly #isByDefault: boolean;
  readonly #senders = new Map<Sender, { readonly hash: number; readonly series: ReplicaSeries[] }>();
  readonly #kept: SeriesWriter[] = [];
  #sinceMs = 0;

  constructor(pairs: HaPairs, bytes: Buffer, version: WriteVersion) {
    this.#pairs = pairs;
    this.#bytes = bytes;
    this.#version = version;
    this.#cursor = new SeriesCursor(bytes, version);
    this.#isByDefault = pairs.settings.replicaLabel === undefined;
  }

  /** Whether the request has series of a replica, whose samples may overlap with those of another. */
  get hasReplicas(): boolean {
    return this.#senders.size > 0;
  }

  /**
   * Returns the request to store.
   *
   * @throws {Refusal} 503 if the sender must retry, 413 for too many series or replicas; MalformedRequest
   */
  async apply(): Promise<Buffer> {
    const pairs = this.#pairs;
    const { settings } = pairs;
    // These searches are many times faster than reading the series, and one for the common part of the default labels is the fastest.
    if (this.#isByDefault && !this.#bytes.includes("replica")) return this.#bytes;
    if (!replicaLabelsOf(settings).some((name) => this.#bytes.includes(name))) return this.#bytes;
    const sinceMs = await pairs.labelsSinceMs();
    if (sinceMs === undefined)
      throw new Refusal(503, "the broker has not read the shared state yet: try again");
    this.#sinceMs = sinceMs;
    const found = findReplicaSeries(this.#cursor, settings, Number.isFinite(sinceMs));
    if (found.length === 0) return this.#bytes;
    for (const series of found) this.#addToSender(series);
    const duplicates = new Map<ReplicaSeries, StoredRange | undefined>();
    for (const [sender, { series }] of this.#senders) {
      sender.admission = pairs.admit(sender) ?? defer(sender);
      const unelected = series.flatMap((one) => this.#candidateOf(one) ?? []);
      if (unelected.length === 0) continue;
      const ranges = (await pairs.findDuplicates(sender, unelected)) ?? defer(sender);
      for (const [i, { sent }] of unelected.entries()) duplicates.set(sent, ranges[i]);
    }
    const rewriter = new RequestRewriter(this.#bytes, this.#version, this.#cursor.symbols);
    const shardLabels = new Map<string, Uint8Array>();
    for (const { shard } of this.#senders.keys())
      if (shard !== "" && !shardLabels.has(shard))
        shardLabels.set(shard, rewriter.encodeLabel(shardLabel, shard));
    for (const series of found)
      rewriter.replace(series, this.#editsOf(series, duplicates.get(series), shardLabels.get(series.shard)));
    return rewriter.finish();
  }

  /** Records that the request has a final response. */
  complete(hasStored: boolean): void {
    if (hasStored) {
      for (const { admission } of this.#senders.keys()) admission?.stored();
      for (const writer of this.#kept) this.#pairs.stored(writer);
    }
    this.#pairs.discarded(this.discarded.samples + this.discarded.histograms);
  }

  #addToSender(series: ReplicaSeries): void {
    const cursor = this.#cursor;
    const { sender } = series;
    if (!this.#senders.has(sender))
      this.#senders.set(sender, { hash: replicaHash(sender.replica), series: [] });
    this.#senders.get(sender)!.series.push(series);
    // A stale marker is no sign of life.
    for (cursor.seek(series); cursor.nextSample(); )
      if (!cursor.isStaleMarker && this.#takesPart(cursor.timestampMs)) extend(sender, cursor.timestampMs);
  }

  /** Whether a sample is subject to the election. */
  #takesPart(timestampMs: number): boolean {
    return !this.#isByDefault || !this.#isFormer(timestampMs);
  }

  #isFormer(timestampMs: number): boolean {
    return timestampMs < this.#sinceMs && this.#sinceMs > 0;
  }

  #candidateOf(sent: ReplicaSeries): (Candidate & { readonly sent: ReplicaSeries }) | undefined {
    const cursor = this.#cursor;
    const range = {
      sent,
      series: sent.key,
      oldestMs: Number.POSITIVE_INFINITY,
      newestMs: Number.NEGATIVE_INFINITY,
    };
    for (cursor.seek(sent); cursor.nextSample(); )
      if (this.#takesPart(cursor.timestampMs) && !sent.sender.admission!.keeps(cursor.timestampMs))
        extend(range, cursor.timestampMs);
    return range.oldestMs <= range.newestMs ? range : undefined;
  }

  /** Returns the series to store in place of one: that with the current labels, and that from before the change of labels. */
  #editsOf(
    series: ReplicaSeries,
    duplicates: StoredRange | undefined,
    addedLabel: Uint8Array | undefined,
  ): SeriesEdit[] {
    const cursor = this.#cursor;
    const { sender, key, removedLabels } = series;
    const replica = this.#senders.get(sender)!.hash;
    const hasFormer = this.#sinceMs > 0 && (this.#isByDefault || addedLabel !== undefined);
    const kept = {
      series: key,
      replica,
      oldestMs: Number.POSITIVE_INFINITY,
      newestMs: Number.NEGATIVE_INFINITY,
      intervalMs: 0,
      hasEnded: false,
    };
    const current = { count: 0, cuts: [] as number[] };
    const former = { count: 0, cuts: [] as number[] };
    let endMs: number | undefined;
    for (cursor.seek(series); cursor.nextSample(); ) {
      const { timestampMs } = cursor;
      const isFormer = hasFormer && this.#isFormer(timestampMs);
      const takesPart = this.#takesPart(timestampMs);
      const isDuplicate =
        duplicates !== undefined &&
        takesPart &&
        timestampMs >= duplicates.oldestMs &&
        timestampMs <= duplicates.newestMs &&
        !sender.admission!.keeps(timestampMs);
      if (isDuplicate) this.discarded[cursor.isHistogram ? "histograms" : "samples"]++;
      else if (takesPart) {
        if (timestampMs > kept.newestMs) kept.hasEnded = cursor.isStaleMarker;
        extend(kept, timestampMs);
      }
      if (isDuplicate || isFormer) cut(current.cuts, cursor);
      else current.count++;
      if (!hasFormer) continue;
      if (isDuplicate || !isFormer) cut(former.cuts, cursor);
      else former.count++;
      if (!isFormer && timestampMs < this.#sinceMs + lookbackMs) endMs ??= timestampMs;
    }
    if (kept.oldestMs <= kept.newestMs) this.#kept.push(kept);
    const edits: SeriesEdit[] =
      current.count > 0 ? [{ removedLabels, addedLabel, removedSamples: current.cuts }] : [];
    const staleMarkerMs = endMs !== undefined && this.#endsFormer(series, endMs) ? endMs : undefined;
    if (former.count > 0 || staleMarkerMs !== undefined)
      edits.push({
        removedLabels: this.#isByDefault ? [] : removedLabels,
        removedSamples: former.cuts,
        staleMarkerMs,
      });
    return edits;
  }

  /** Whether the former series still needs its stale marker. It gets only one, because the first shard may continue to write it. */
  #endsFormer({ key, sender }: ReplicaSeries, atMs: number): boolean {
    const series = keyWith(key, `former ${sender.replica}`);
    if (this.#pairs.hasStored(series)) return false;
    this.#kept.push({ series, replica: 0, oldestMs: atMs, newestMs: atMs, intervalMs: 0, hasEnded: true });
    this.addedMarkers++;
    return true;
  }
}

function extend(range: { oldestMs: number; newestMs: number }, timestampMs: number): void {
  range.oldestMs = Math.min(range.oldestMs, timestampMs);
  range.newestMs = Math.max(range.newestMs, timestampMs);
}

/** Adds the cursor's sample to the ranges that are left out. */
function cut(cuts: number[], { sampleStart, fields }: SeriesCursor): void {
  if (cuts.at(-1) === sampleStart) cuts[cuts.length - 1] = fields.position;
  else cuts.push(sampleStart, fields.position);
}

function defer({ group }: Sender): never {
  throw new Refusal(503, `the elected replica of ${group} is not known yet after an interruption: try again`);
}
