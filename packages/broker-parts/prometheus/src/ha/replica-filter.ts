import type { Admission, ReplicaWrite, Sighting, TargetWrite } from "@mon/cluster/internal-ha";
import { ProtoReader } from "../proto-reader.ts";
import { putVarint } from "../proto-writer.ts";
import { Refusal } from "../refusal.ts";
import { type WriteVersion, writeTags } from "../series-labels.ts";
import { isSendersOwn } from "./replica-labels.ts";
import { encoded, SeriesCursor } from "./series-cursor.ts";

/** What remote write needs to keep one replica of each HA pair. */
export interface HaPairs {
  /** Without a replica label, requests are stored as they are sent. */
  readonly settings: { readonly replicaLabel: string | undefined; readonly groupLabels: readonly string[] };
  /** @returns undefined if the sender must retry */
  admit(write: ReplicaWrite): Admission | undefined;
  /** Refines the result of `admit` for each target. @returns undefined if the sender must retry */
  admitTarget?(write: TargetWrite, ofGroup: Admission): Admission | undefined;
  /** Counts samples that were acknowledged and discarded. */
  discarded(count: number): void;
  /** Receives series that may belong to an unconfigured pair. */
  sighted(sighting: Sighting): void;
}

interface Sender extends ReplicaWrite {
  oldestMs: number;
  newestMs: number;
  admission: Admission | undefined;
  /** The evidence that this value of the label is the sender's: the number of its series, where `up` outweighs all others. */
  weight: number;
  /** The actual sender, if this value of the label comes from a target. */
  sentBy: Sender | undefined;
  /** By their labels. */
  readonly targets: Map<string, Target>;
}

/** The series of one sender that have the same `job` and `instance`. */
interface Target {
  readonly sender: Sender;
  readonly labels: string;
  readonly series: number[];
  oldestMs: number;
  newestMs: number;
  hasUp: boolean;
  admission: Admission | undefined;
}

/** The offsets of a series that has the replica label. */
interface ReplicaSeries {
  readonly target: Target;
  readonly hash: number;
  readonly start: number;
  readonly labelFieldStart: number;
  readonly labelStart: number;
  readonly labelEnd: number;
  readonly samplesStart: number;
}

/** A value that is cut to this size is still too long for an election, so the cut cannot join two groups. */
const valueBytesMax = 2_048;
const sendersMax = 20_000;
const seriesMax = 1_000_000;
const targetLabels = ["job", "instance"];
const targetNames = targetLabels.map(encoded);
const targetValueBytesMax = 256;

/**
 * Removes the replica label, and the samples of replicas that are not elected, from one write request. It compacts the request in
 * place, so the result takes the same fast paths as any other request. Each series is judged by its own labels, because a proxy
 * may combine several senders in one request.
 */
export class ReplicaFilter {
  readonly discarded = { samples: 0, histograms: 0 };
  readonly #pairs: HaPairs;
  readonly #bytes: Buffer;
  readonly #version: WriteVersion;
  readonly #cursor: SeriesCursor;
  readonly #senders = new Map<string, Sender>();
  readonly #targets: Target[] = [];
  /** The input before `#read` has been compacted to the output before `#written`. */
  #read = 0;
  #written = 0;

  constructor(pairs: HaPairs, bytes: Buffer, version: WriteVersion) {
    this.#pairs = pairs;
    this.#bytes = bytes;
    this.#version = version;
    this.#cursor = new SeriesCursor(bytes, version);
  }

  /**
   * Returns the request to store, which overwrites the original.
   *
   * @throws {Refusal} 503 if the sender must retry, 413 for too many series or replicas; MalformedRequest
   */
  apply(): Buffer {
    const { replicaLabel, groupLabels } = this.#pairs.settings;
    if (replicaLabel === undefined) return this.#bytes;
    const found = this.#scan(encoded(replicaLabel), groupLabels.toSorted());
    if (!isSendersOwn(replicaLabel)) this.#attributeTargetLabels();
    for (const sender of this.#senders.values())
      sender.admission = this.#pairs.admit(sender) ?? defer(sender);
    this.#admitTargets();
    for (const series of found) this.#compact(series);
    this.#cut(this.#bytes.length, this.#bytes.length);
    return this.#bytes.subarray(0, this.#written);
  }

  /** Records that the request has a final response. */
  complete(hasStored: boolean): void {
    if (hasStored)
      for (const { admission } of [...this.#senders.values(), ...this.#targets]) admission?.stored();
    this.#pairs.discarded(this.discarded.samples + this.discarded.histograms);
  }

  #scan(replicaName: DataView, groupLabels: readonly string[]): ReplicaSeries[] {
    const cursor = this.#cursor;
    const names = [replicaName, ...groupLabels.map(encoded)];
    const found: ReplicaSeries[] = [];
    // Consecutive series mostly have the same sender and target, so their labels are decoded only when they change.
    const senderOffsets = new Uint32Array(2 * names.length);
    const targetOffsets = new Uint32Array(2 * targetNames.length);
    let sender: Sender | undefined;
    let target: Target | undefined;
    while (cursor.nextSeries()) {
      const label = cursor.find(replicaName);
      if (label === undefined) continue;
      if (cursor.haveChanged(names, senderOffsets)) {
        const values = names.map((name) => cursor.decodeValue(cursor.find(name), valueBytesMax));
        sender = this.#senderOf(groupLabels, values);
      }
      if (sender === undefined) continue;
      if (found.length === seriesMax || this.#senders.size > sendersMax)
        throw new Refusal(
          413,
          `expected at most ${seriesMax} series of ${sendersMax} replicas, got more: send smaller requests`,
        );
      if (cursor.haveChanged(targetNames, targetOffsets) || target?.sender !== sender)
        target = this.#targetOf(sender);
      const hash = cursor.hashWithout(label);
      found.push({
        target,
        hash,
        start: cursor.start,
        labelFieldStart: label.fieldStart,
        labelStart: label.start,
        labelEnd: label.end,
        samplesStart: cursor.fields.position,
      });
      const { isUp } = cursor;
      target.series.push(hash);
      target.hasUp ||= isUp;
      cursor.extend(target);
      extend(sender, target);
      sender.weight += isUp ? seriesMax : 1;
    }
    return found;
  }

  #targetOf(sender: Sender): Target {
    const cursor = this.#cursor;
    const values = targetNames.map((name) => cursor.decodeValue(cursor.find(name), targetValueBytesMax));
    const labels = labelsText(targetLabels, values);
    const known = sender.targets.get(labels);
    if (known !== undefined) return known;
    const target: Target = {
      sender,
      labels,
      series: [],
      oldestMs: Number.POSITIVE_INFINITY,
      newestMs: Number.NEGATIVE_INFINITY,
      hasUp: false,
      admission: undefined,
    };
    sender.targets.set(labels, target);
    this.#targets.push(target);
    return target;
  }

  #admitTargets(): void {
    if (this.#pairs.admitTarget === undefined) return;
    const sendersOfUp = new Map<string, Sender>();
    for (const { hasUp, labels, sender } of this.#targets)
      if (hasUp) sendersOfUp.set(labels + sender.replica, sender);
    for (const target of this.#targets) {
      const { labels, series, oldestMs, newestMs, hasUp } = target;
      const sender = target.sender.sentBy ?? target.sender;
      const { group, replica } = sender;
      const ofUp = hasUp ? undefined : sendersOfUp.get(labels + replica);
      const isUpKept = ofUp === sender ? undefined : ofUp?.admission?.keeps(newestMs);
      const write = { group, replica, target: labels, series, oldestMs, newestMs, isUpKept };
      target.admission = this.#pairs.admitTarget(write, sender.admission!) ?? defer(sender);
    }
  }

  /** Returns undefined if all group labels are absent: unrelated senders would otherwise form one group, and lose samples. */
  #senderOf(
    groupLabels: readonly string[],
    [replica = "", ...values]: readonly string[],
  ): Sender | undefined {
    const group = labelsText(groupLabels, values).slice(0, valueBytesMax);
    if (group === "{}" && groupLabels.length > 0) return undefined;
    const sender = this.#senders.get(group + replica) ?? {
      group,
      replica,
      oldestMs: Number.POSITIVE_INFINITY,
      newestMs: Number.NEGATIVE_INFINITY,
      admission: undefined,
      weight: 0,
      sentBy: undefined,
      targets: new Map(),
    };
    this.#senders.set(group + replica, sender);
    return sender;
  }

  /** Prometheus adds no external label to a series that already has that label. Such a value must not be elected, or be dropped. */
  #attributeTargetLabels(): void {
    for (const values of Map.groupBy(this.#senders.values(), ({ group }) => group).values()) {
      const sender = values.reduce((a, b) => (b.weight > a.weight ? b : a));
      for (const other of values.filter(({ weight }) => weight < sender.weight)) {
        other.sentBy = sender;
        extend(sender, other);
        this.#senders.delete(other.group + other.replica);
      }
    }
  }

  #compact({
    target,
    hash,
    start,
    labelFieldStart,
    labelStart,
    labelEnd,
    samplesStart,
  }: ReplicaSeries): void {
    const cursor = this.#cursor;
    const { fields } = cursor;
    const head = new ProtoReader(this.#bytes, start);
    head.varint();
    const contentStart = head.enter(fields).position;
    fields.position = samplesStart;
    const { sender } = target;
    const admission =
      target.admission?.ofSeries?.(hash) ?? target.admission ?? (sender.sentBy ?? sender).admission;
    const labelBytes = sender.sentBy === undefined ? labelEnd - labelStart : 0;
    const cuts = [labelStart, labelStart + labelBytes];
    let length = fields.end - contentStart - labelBytes;
    let keepsAny = false;
    while (cursor.nextSample()) {
      if (admission!.keeps(cursor.timestampMs)) {
        keepsAny = true;
        continue;
      }
      if (cursor.isHistogram) this.discarded.histograms++;
      else this.discarded.samples++;
      length -= fields.position - cursor.sampleStart;
      if (cuts.at(-1) === cursor.sampleStart) cuts[cuts.length - 1] = fields.position;
      else cuts.push(cursor.sampleStart, fields.position);
    }
    this.#cut(start, keepsAny ? contentStart : fields.end);
    if (!keepsAny) return;
    if (this.#version === 2) reduceVarint(this.#bytes, labelFieldStart + 1, labelBytes);
    this.#bytes[this.#written] = writeTags[this.#version].series;
    this.#written = putVarint(this.#bytes, this.#written + 1, length);
    for (let i = 0; i < cuts.length; i += 2) this.#cut(cuts[i]!, cuts[i + 1]!);
  }

  /** Moves the input before `start` to the output, and skips the input up to `end`. */
  #cut(start: number, end: number): void {
    if (start > this.#read && this.#written < this.#read)
      this.#bytes.copyWithin(this.#written, this.#read, start);
    this.#written += start - this.#read;
    this.#read = end;
  }
}

function labelsText(names: readonly string[], values: readonly string[]): string {
  let text = "";
  for (const [i, name] of names.entries())
    if (values[i] !== "") text += `${text && ","}${name}=${JSON.stringify(values[i])}`;
  return `{${text}}`;
}

function extend(sender: Sender, { oldestMs, newestMs }: Sender | Target): void {
  sender.oldestMs = Math.min(sender.oldestMs, oldestMs);
  sender.newestMs = Math.max(sender.newestMs, newestMs);
}

function defer({ group }: Sender): never {
  throw new Refusal(503, `the elected replica of ${group} is not known yet after an interruption: try again`);
}

/** Subtracts from a varint in place. It keeps its size, because Protobuf allows padding. */
function reduceVarint(bytes: Buffer, start: number, amount: number): void {
  const reader = new ProtoReader(bytes, start);
  let rest = reader.varint() - amount;
  for (let at = start; at < reader.position; at++, rest >>>= 7)
    bytes[at] = (bytes[at]! & 0x80) | (rest & 0x7f);
}
