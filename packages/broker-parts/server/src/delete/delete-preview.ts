import type { Labels } from "@mon/promql";
import { seriesKey } from "@mon/store";
import { ExportReader } from "../export/export-reader.ts";
import type { DeleteDeps } from "./delete-deps.ts";
import type { DeleteOrder } from "./delete-order.ts";

/** What a delete would remove. */
export interface DeletePreview {
  readonly series: number;
  readonly samples: number;
  readonly examples: readonly Example[];
  /** Why the counts may be too low. */
  readonly missing: readonly string[];
}

interface Example {
  readonly labels: Labels;
  samples: number;
  readonly firstMs: number;
  lastMs: number;
}

const examplesMax = 20;
/**
 * Up to this many series are counted exactly, by key. Above it the count comes from the index, which may include series without
 * samples in the range.
 */
const keysMax = 100_000;

/** Counts the series and samples of a delete by reading them, in bounded memory. */
export async function previewOf(
  deps: DeleteDeps,
  { selection, deletion }: DeleteOrder,
  gone: AbortSignal,
): Promise<DeletePreview> {
  const signal = AbortSignal.any([gone, deps.draining]);
  const leave = await deps.exportLimiter.wait(AbortSignal.any([signal, AbortSignal.timeout(deps.timeoutMs)]));
  try {
    const { range } = deletion;
    const view = deps.source.view();
    const nowMs = Math.round(deps.clock.now());
    const missing: string[] = [];
    const reader = new ExportReader(view, {
      selection,
      range,
      kept: { startMs: nowMs - deps.longestRetentionMs(), endMs: nowMs },
      mergesHosts: false,
      onMissing: (reason) => void missing.push(reason),
      signal,
    });
    const keys = new Set<string>();
    const examples = new Map<string, Example>();
    for await (const section of reader.sections()) {
      for (const { hostId, series, labels, timestampsMs } of section) {
        const key = `${hostId} ${seriesKey(series)}`;
        if (keys.size < keysMax) keys.add(key);
        if (examples.size < examplesMax && !examples.has(key))
          examples.set(key, { labels, samples: 0, firstMs: timestampsMs[0]!, lastMs: 0 });
        const example = examples.get(key);
        if (example === undefined) continue;
        example.samples += timestampsMs.length;
        example.lastMs = timestampsMs.at(-1)!;
      }
    }
    let listed = 0;
    if (keys.size === keysMax)
      for await (const { series } of selection.list(view, { range, signal })) listed += series.length;
    return {
      series: Math.max(keys.size, listed),
      samples: reader.samples,
      examples: [...examples.values()],
      missing,
    };
  } finally {
    leave();
  }
}
