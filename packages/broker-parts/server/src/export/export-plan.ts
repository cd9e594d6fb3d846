import type { Labels } from "@mon/promql";
import { hostLabels } from "@mon/promql/internal";
import { InstancePlaces, type LabelPart, partitionByLabels, type SeriesSelection } from "@mon/query-node";
import type { HostSeries, SeriesSelector } from "@mon/store";
import type { MemoryAccount, SeriesLister } from "@mon/store/internal";
import { HeldMemory, isHistogramPart, withoutPartLabel } from "@mon/store/internal";

/** Some series of an export that are read together, one window of time after another. */
export interface ExportPart {
  readonly selection: SeriesSelection;
  /** Undefined for all hosts. */
  readonly hostIds: readonly string[] | undefined;
  /** Metrics that other parts read. */
  readonly skippedNames: ReadonlySet<string>;
  /**
   * Whether several hosts may have samples of one label set. If so, a whole time window is held in memory; otherwise only one
   * host's share of it.
   */
  readonly isMerged: boolean;
  /** Maximum number of series held in memory at a time. */
  readonly seriesHeld: number;
  /** Its share of the export, from 0 to 1. */
  readonly share: number;
}

/** A host or a merged metric with more series is split into several parts, so that its time windows can stay long. */
const seriesHeldMax = 2_000;
/** Maximum size of a part with several hosts. It bounds the index entries that a store holds for one read. */
const partMax = { hosts: 1_000, series: 50_000 } as const;

/** The approximate memory of a label set with its key. */
const labelSetBytes = 400;

const noNames: ReadonlySet<string> = new Set();

/**
 * Divides an export into parts, using only the index. It keeps in memory one count per host, and the label sets of one host or
 * metric.
 *
 * @param mergesHosts - whether series with equal labels have to be read together, whichever hosts they are stored under
 */
export async function* planExport(
  view: SeriesLister,
  selection: SeriesSelection,
  {
    mergesHosts,
    memory,
    signal,
  }: Pick<SeriesSelector, "memory"> & { readonly mergesHosts: boolean; readonly signal: AbortSignal },
): AsyncGenerator<ExportPart> {
  const seriesOfHost = new Map<string, number>();
  const seriesOfMergedName = new Map<string, number>();
  const places = new InstancePlaces();
  let total = 0;
  for await (const { hostId, series } of selection.list(view, { signal })) {
    seriesOfHost.set(hostId, (seriesOfHost.get(hostId) ?? 0) + series.length);
    total += series.length;
    for (const one of mergesHosts ? series : []) {
      if (places.isAtHome(hostId, one)) continue;
      seriesOfMergedName.set(one.name, (seriesOfMergedName.get(one.name) ?? 0) + 1);
      total++;
    }
  }
  const skippedNames = new Set(seriesOfMergedName.keys());
  // An empty index may be due to damage, which only a read reports, so one part is read anyway.
  if (total === 0)
    yield { selection, hostIds: undefined, skippedNames, isMerged: false, seriesHeld: 1, share: 1 };

  for (const hostIds of groupsOf(seriesOfHost)) {
    const counts = hostIds.map((hostId) => seriesOfHost.get(hostId)!);
    const share = counts.reduce((sum, count) => sum + count) / total;
    const part = {
      selection,
      hostIds,
      skippedNames,
      isMerged: false,
      seriesHeld: Math.max(...counts),
      share,
    };
    if (part.seriesHeld <= seriesHeldMax) yield part;
    else yield* divided(view, part, { hostIds, signal }, memory);
  }
  for (const name of [...skippedNames].sort()) {
    const named = selection.and([{ label: "__name__", type: "=", value: name }]);
    const share = seriesOfMergedName.get(name)! / total;
    const part = { selection: named, hostIds: undefined, skippedNames: noNames, isMerged: true, share };
    yield* divided(view, part, { signal }, memory);
  }
}

/** Groups hosts in order of id. A host that has to be divided is alone in its group. */
function* groupsOf(seriesOfHost: ReadonlyMap<string, number>): Generator<string[]> {
  let group: string[] = [];
  let series = 0;
  for (const hostId of [...seriesOfHost.keys()].sort()) {
    const own = seriesOfHost.get(hostId)!;
    if (own > seriesHeldMax) {
      yield [hostId];
      continue;
    }
    group.push(hostId);
    series += own;
    if (group.length < partMax.hosts && series < partMax.series) continue;
    yield group;
    [group, series] = [[], 0];
  }
  if (group.length > 0) yield group;
}

async function* divided(
  view: SeriesLister,
  whole: Omit<ExportPart, "seriesHeld">,
  scope: Omit<SeriesSelector, "matchers">,
  memory: MemoryAccount | undefined,
): AsyncGenerator<ExportPart> {
  const parts = await partsOf(whole.selection.list(view, scope), memory);
  const total = parts.reduce((sum, { series }) => sum + series, 0);
  for (const { matchers, series } of parts) {
    const share = (whole.share * series) / Math.max(total, 1);
    yield { ...whole, selection: whole.selection.and(matchers), seriesHeld: Math.max(series, 1), share };
  }
}

/** Returns all parts at once, so that the label sets are not in memory while the samples are read. */
async function partsOf(
  hosts: AsyncIterable<HostSeries>,
  memory: MemoryAccount | undefined,
): Promise<LabelPart[]> {
  using held = new HeldMemory(memory);
  const labelSets = new Map<string, Labels>();
  for await (const { hostId, series } of hosts) {
    held.hold(labelSetBytes * series.length);
    for (const one of series) {
      const labels = hostLabels(hostId, one);
      // A histogram is listed once for each of its parts, which must be read together.
      labelSets.set(labels.key, isHistogramPart(one) ? hostLabels(hostId, withoutPartLabel(one)) : labels);
    }
  }
  return [...partitionByLabels([...labelSets.values()], seriesHeldMax)];
}
