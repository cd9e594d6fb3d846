import { partLabel } from "../sample/histogram-part.ts";
import { noInstance, type Series } from "../sample/sample.ts";
import type { HostSeries, SeriesSubset } from "../store.ts";

/** The number of series that are hashed before yielding to the event loop. */
const seriesPerTurn = 2_000;

/** Whether a subset has a series of a host. */
export function isInSubset({ shares, shard }: SeriesSubset, hostId: string, series: Series): boolean {
  const instance = instanceOf(hostId, series);
  const hash = hashOf(instance, series);
  if (shard !== undefined && hash % shard.count !== shard.index) return false;
  return hash < (shares?.get(instance) ?? 1) * 2 ** 32;
}

/**
 * Yields the listed series that are in a subset, or all if there is none.
 *
 * @param breathe - yields to the event loop
 */
export async function* listSubset(
  hosts: AsyncIterable<HostSeries>,
  subset: SeriesSubset | undefined,
  breathe?: () => Promise<void>,
): AsyncGenerator<HostSeries> {
  if (subset === undefined) return yield* hosts;
  let hashed = 0;
  for await (const { hostId, series: all } of hosts) {
    const series: Series[] = [];
    for (const one of all) {
      if (isInSubset(subset, hostId, one)) series.push(one);
      if (++hashed % seriesPerTurn === 0) await breathe?.();
    }
    if (series.length > 0) yield { hostId, series };
  }
}

/** Returns the value of `instance` that PromQL shows for a series of a host. */
export function instanceOf(hostId: string, { labels }: Pick<Series, "labels">): string {
  for (const { name, value } of labels) if (name === "instance") return value === noInstance ? "" : value;
  return hostId;
}

/** Returns an unsigned 32-bit hash: FNV-1a with a final mix. It is part of the protocol between brokers. */
function hashOf(instance: string, { name, labels }: Series): number {
  let hash = addText(addText(0x811c9dc5, instance), name);
  for (const label of labels)
    if (label.name !== "instance" && label.name !== partLabel)
      hash = addText(addText(hash, label.name), label.value);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return (hash ^ (hash >>> 13)) >>> 0;
}

function addText(seed: number, text: string): number {
  let hash = seed;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return Math.imul(hash, 0x01000193);
}

/** Returns the stored value of `instance`. */
export function instanceLabelOf({ labels }: Pick<Series, "labels">): string | undefined {
  for (let i = 0; i < labels.length; i++) if (labels[i]!.name === "instance") return labels[i]!.value;
  return undefined;
}
