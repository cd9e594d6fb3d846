import {
  type Fragment,
  fragmentFromSamples,
  type MetricStore,
  type Partition,
  type Sample,
  seriesKey,
} from "@mon/store";
import { Layout, type PieceName } from "@mon/store/internal";
import { collect } from "../../../tools/harness/collect.ts";
import type { LevelStore } from "../src/index.ts";

const layouts: Layout[] = [];

/** Returns the shared layout object for a fragment, as intake does. */
function layoutOf(bytes: Uint8Array): Layout {
  const known = layouts.find((layout) => layout.fits(bytes));
  if (known !== undefined) return known;
  layouts.unshift(new Layout(bytes));
  return layouts[0]!;
}

/** A fragment of gauges without labels, as intake makes it. */
export function report(hostId: string, timestampMs: number, values: Record<string, number>): Fragment {
  const samples: Sample[] = Object.entries(values).map(([name, value]) => ({
    name,
    value,
    labels: [],
    kind: 1,
    flags: 0,
  }));
  const fragment = fragmentFromSamples(hostId, timestampMs, samples);
  return { ...fragment, layout: layoutOf(fragment.bytes) };
}

/** Reads the points of one host (series key, timestamp and value), and what the store reports as missing. */
export async function readAll(
  store: MetricStore,
  hostId: string,
  range = { startMs: 0, endMs: 4_000_000_000_000 },
): Promise<{ points: string[]; missing: string[] }> {
  const points: string[] = [];
  const missing: string[] = [];
  for await (const slice of store.read({ hostId, ...range })) {
    missing.push(...slice.missing);
    for (const { series, timestampsMs, values } of slice.columns) {
      for (const [i, timestampMs] of timestampsMs.entries()) {
        points.push(`${seriesKey(series)} ${timestampMs} ${values[i]}`);
      }
    }
  }
  return { points: points.sort(), missing };
}

export { collect };

export async function removePieces(
  store: LevelStore,
  partition: Partition,
  ids: readonly PieceName[],
): Promise<{ removed: number; left: number }> {
  return (await store.removeParts([{ partition, ids }]))[0]!;
}

/** Returns a snapshot of a store's content. */
export async function contentsOf(store: MetricStore, hostIds: readonly string[]): Promise<object> {
  const partitions = await collect(store.partitions());
  return {
    hosts: await store.hosts({ limit: 1_000 }),
    metrics: await store.metrics({}),
    series: await collect(store.series({})),
    latest: await store.latest(hostIds),
    partitions: partitions.map(({ hostId, blockStartMs }) => `${hostId} ${blockStartMs}`).sort(),
    reads: await Promise.all(hostIds.map((hostId) => readAll(store, hostId))),
  };
}
