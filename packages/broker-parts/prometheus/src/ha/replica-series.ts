import type { Admission, ReplicaWrite } from "@mon/cluster";
import { Refusal } from "../refusal.ts";
import {
  isSendersOwn,
  needsGroupLabel,
  type ReplicaSettings,
  replicaLabelsOf,
  shardLabel,
  shardOf,
} from "./replica-labels.ts";
import type { Cuts, SeriesOffsets } from "./request-rewriter.ts";
import { encoded, type SeriesCursor } from "./series-cursor.ts";

/** A replica that has series in a request. */
export interface Sender extends ReplicaWrite {
  readonly shard: string;
  oldestMs: number;
  newestMs: number;
  admission: Admission | undefined;
  /** The evidence that this value of the label is the sender's: the number of its series, where `up` outweighs all others. */
  weight: number;
}

/** A series that has a replica label. */
export interface ReplicaSeries extends SeriesOffsets {
  sender: Sender;
  /** A hash of the labels with which it is stored. */
  key: number;
  removedLabels: Cuts;
  /** The value of the shard label that it gets, if any. */
  shard: string;
}

/** A value that is cut to this size is still too long for an election, so the cut cannot join two groups. */
const valueBytesMax = 2_048;
const sendersMax = 20_000;
const seriesMax = 1_000_000;
const shardName = encoded(shardLabel);

/**
 * Finds the series of a request that have a replica label. Each is judged by its own labels, because a proxy may combine several
 * senders in one request.
 *
 * @param knowsShards - whether the Operator's shards are told apart
 * @throws {Refusal} 413 for too many series or replicas; MalformedRequest
 */
export function findReplicaSeries(
  cursor: SeriesCursor,
  settings: ReplicaSettings,
  knowsShards: boolean,
): ReplicaSeries[] {
  const replicaLabels = replicaLabelsOf(settings);
  const replicaNames = replicaLabels.map(encoded);
  const groupLabels = settings.groupLabels.toSorted();
  const names = [...replicaNames, ...groupLabels.map(encoded)];
  const senders = new Map<string, Sender>();
  const senderOf = (values: string[]): Sender | undefined => {
    const replica = values.splice(0, replicaNames.length).filter(Boolean).join(" ");
    if (needsGroupLabel(settings) && values.every((value) => value === "")) return undefined;
    const shard = knowsShards ? shardOf(replica) : "";
    const group = labelsText([...groupLabels, shardLabel], [...values, shard]).slice(0, valueBytesMax);
    const range = { oldestMs: Number.POSITIVE_INFINITY, newestMs: Number.NEGATIVE_INFINITY };
    const sender = senders.get(group + replica) ?? {
      group,
      replica,
      shard,
      ...range,
      admission: undefined,
      weight: 0,
    };
    senders.set(group + replica, sender);
    return sender;
  };
  const found: ReplicaSeries[] = [];
  // Consecutive series mostly have the same sender, so its labels are decoded only when they change.
  const offsets = new Uint32Array(2 * names.length);
  let sender: Sender | undefined;
  while (cursor.nextSeries()) {
    const labels = replicaNames.map((name) => cursor.find(name)).filter((label) => label !== undefined);
    if (labels.length === 0) continue;
    if (cursor.haveChanged(names, offsets))
      sender = senderOf(names.map((name) => cursor.decodeValue(cursor.find(name), valueBytesMax)));
    if (sender === undefined) continue;
    if (found.length === seriesMax || senders.size > sendersMax)
      throw new Refusal(
        413,
        `expected at most ${seriesMax} series of ${sendersMax} replicas, got more: send smaller requests`,
      );
    if (labels.length > 1) labels.sort((a, b) => a.start - b.start);
    const removedLabels: number[] = [];
    for (const { start, end } of labels) removedLabels.push(start, end);
    const shard = sender.shard !== "" && cursor.find(shardName) === undefined ? sender.shard : "";
    const key = cursor.hashWithout(labels);
    const { start, labelsStart, fields } = cursor;
    found.push({
      sender,
      key: shard === "" ? key : keyWith(key, shard),
      removedLabels,
      shard,
      start,
      labelsStart,
      samplesStart: fields.position,
      end: fields.end,
    });
    sender.weight += cursor.isUp ? seriesMax : 1;
  }
  if (!replicaLabels.every(isSendersOwn)) attributeTargetLabels(found, senders.values());
  return found;
}

/** Returns the hash of a series with one more label. */
export function keyWith(key: number, value: string): number {
  let low = key | 0;
  for (let i = 0; i < value.length; i++)
    low = Math.imul(low ^ value.charCodeAt(i) ^ (low >>> 15), 0x9e37_79b1);
  return key - (key >>> 0) + (low >>> 0) || 1;
}

/** Prometheus adds no external label to a series that already has that label. Such a value must not be elected, or be dropped. */
function attributeTargetLabels(found: readonly ReplicaSeries[], senders: Iterable<Sender>): void {
  const heaviest = new Map<string, Sender>();
  for (const sender of senders)
    if (sender.weight > (heaviest.get(sender.group)?.weight ?? 0)) heaviest.set(sender.group, sender);
  for (const series of found) {
    const sender = heaviest.get(series.sender.group)!;
    if (series.sender.weight < sender.weight)
      Object.assign(series, {
        sender,
        key: keyWith(series.key, series.sender.replica),
        removedLabels: [],
        shard: "",
      });
  }
}

function labelsText(names: readonly string[], values: readonly string[]): string {
  let text = "";
  for (const [i, name] of names.entries())
    if (values[i] !== "") text += `${text && ","}${name}=${JSON.stringify(values[i])}`;
  return `{${text}}`;
}
