import { isUnlistedHost } from "../internal-hosts.ts";
import type { MemoryAccount } from "../read/memory-account.ts";
import { type Label, noInstance, type Series } from "../sample/sample.ts";
import type { HostSeries, LabelCounts } from "../store.ts";
import type { Catalogue } from "./catalogue.ts";
import { type HostArchive, readEnd } from "./host-archive.ts";
import type { HostState } from "./host-state.ts";
import { LabelTally } from "./label-tally.ts";
import { countOf, itemsOf } from "./postings.ts";
import { pause } from "./selection.ts";
import { type InTurns, inTurns, keySteps, StepBudget } from "./turns.ts";

/** The label counts of the evicted hosts. */
interface EvictedCounts extends LabelCounts {
  /** The values of `instance` that the counted hosts have. */
  readonly instances: ReadonlySet<string>;
}

interface CountOptions {
  readonly signal?: AbortSignal | undefined;
  readonly memory?: MemoryAccount | undefined;
}

/** Caches counts by the array of evicted host ids, which is replaced on every change. An evicted host's series do not change. */
const knownCounts = new WeakMap<readonly string[], EvictedCounts>();
/** Counts with more label values than this are not cached, since the purpose of eviction is to save memory. */
const keptValuesMax = 100_000;

/**
 * Implements `QueryShortcuts.labelCounts`. Hosts in memory are counted from the lengths of the inverted index's lists.
 * Evicted hosts are read back when they have changed. Hosts with retired series are not counted; see {@link countHost}.
 *
 * @param archive - without it, evicted hosts are not counted either
 * @param nextTurn - yields to the event loop
 */
export async function countLabels(
  catalogue: Catalogue,
  archive: HostArchive | undefined,
  nextTurn: () => Promise<void>,
  { signal, memory }: CountOptions = {},
): Promise<LabelCounts> {
  const breathe = (): Promise<void> => pause({ ...(signal && { signal }) }, nextTurn);
  let hostIds = catalogue.evicted.ids();
  let evicted = await countEvicted(catalogue, hostIds, breathe, archive, memory);
  // Hosts that were evicted or restored meanwhile would be missed, or counted twice.
  while (hostIds !== catalogue.evicted.ids()) {
    hostIds = catalogue.evicted.ids();
    evicted = await countEvicted(catalogue, hostIds, breathe, archive, memory);
  }
  return await inTurns(countAll(catalogue, evicted, new LabelTally(memory)), breathe);
}

/** Adds all series of a host to a tally, unless they may duplicate counted ones or each other. @returns whether it did */
export function* countHost(
  tally: LabelTally,
  { hostId, series }: HostSeries,
  budget: StepBudget,
): InTurns<boolean> {
  const own = instancesOf(hostId, series);
  const counted = tally.byLabel.get("instance");
  // The tally has no entry for the series that PromQL shows without an instance.
  const hasEmpty = (): boolean =>
    [...(counted?.values() ?? [])].reduce((sum, one) => sum + one.series, 0) < tally.series;
  const isTaken = (value: string): boolean => (value === "" ? hasEmpty() : counted?.has(value) === true);
  if (isUnlistedHost(hostId) || mayRepeatSeries(hostId, series) || own.some(isTaken)) return false;
  for (const one of series) {
    tally.addSeries(hostId, one);
    if (budget.isOver(keySteps)) yield;
  }
  return true;
}

/** Returns the value of `instance` that PromQL shows, for each distinct stored one. */
function instancesOf(hostId: string, series: readonly Series[]): string[] {
  return [...new Set(series.map(storedInstanceOf))].map((value) => shownInstance(value ?? hostId));
}

/**
 * Whether a host has a metric both without `instance` and with its id as that label. Otherwise its series have distinct labels in
 * PromQL. Most watched senders have both forms, but for different metrics, since the history of their state has no labels.
 */
function mayRepeatSeries(hostId: string, series: readonly Series[]): boolean {
  const bare = series.filter((one) => storedInstanceOf(one) === undefined);
  if (bare.length === 0 || bare.length === series.length) return false;
  const names = new Set(bare.map(({ name }) => name));
  return series.some((one) => names.has(one.name) && storedInstanceOf(one) === hostId);
}

function isUncounted({ retired }: Catalogue, hostId: string): boolean {
  return isUnlistedHost(hostId) || retired.has(hostId);
}

async function countEvicted(
  catalogue: Catalogue,
  all: readonly string[],
  breathe: () => Promise<void>,
  archive: HostArchive | undefined,
  memory: MemoryAccount | undefined,
): Promise<EvictedCounts> {
  if (archive === undefined) return { tally: new LabelTally(), otherHostIds: all, instances: new Set() };
  const known = knownCounts.get(all);
  if (known !== undefined) return known;
  const tally = new LabelTally(memory);
  const instances = new Set<string>();
  const otherHostIds = all.filter((hostId) => isUncounted(catalogue, hostId));
  const hostIds = all.filter((hostId) => !isUncounted(catalogue, hostId));
  for (let begin = 0, end = 0; begin < hostIds.length; begin = end) {
    end = readEnd(catalogue, hostIds, begin);
    for (const { hostId, series } of await archive.seriesOf(hostIds.slice(begin, end), [])) {
      const own = instancesOf(hostId, series);
      if (mayRepeatSeries(hostId, series) || own.some((value) => instances.has(value))) {
        otherHostIds.push(hostId);
        continue;
      }
      for (const value of own) instances.add(value);
      for (const one of series) tally.addSeries(hostId, one);
    }
    await breathe();
  }
  const counts = { tally, otherHostIds, instances };
  const values = [...tally.byLabel.values()].reduce((sum, { size }) => sum + size, 0);
  if (values <= keptValuesMax) knownCounts.set(all, counts);
  return counts;
}

function* countAll(catalogue: Catalogue, evicted: EvictedCounts, tally: LabelTally): InTurns<LabelCounts> {
  const { table } = catalogue;
  const others = otherHosts(catalogue, evicted.instances);
  // The index lists a series once, however many hosts have it. `extras` corrects that count for shared and excluded series.
  const extras = table.sharedSeries();
  for (const host of catalogue.allHosts()) {
    const { hostId, series } = host;
    if (others.has(host)) {
      for (const number of series.numbers()) extras.set(number, (extras.get(number) ?? 0) - 1);
    } else {
      tally.series += series.size;
      tally.addLabel("instance", hostId, series.size - series.withInstance);
    }
  }
  const budget = new StepBudget();
  // All series with a label share one object for it.
  const extraOfLabel = new Map<Label, number>();
  for (const [number, extra] of extras) {
    if (!table.has(number)) continue;
    const { name, labels } = table.at(number);
    for (const label of [table.index.name(name)!.label, ...labels])
      extraOfLabel.set(label, (extraOfLabel.get(label) ?? 0) + extra);
    if (budget.isOver(keySteps)) yield;
  }
  for (const { label, series } of table.index.values()) {
    if (series !== undefined)
      tally.addLabel(label.name, label.value, countOf(series) + (extraOfLabel.get(label) ?? 0));
    if (budget.isOver(keySteps)) yield;
  }
  tally.series += evicted.tally.series;
  for (const [name, values] of evicted.tally.byLabel) {
    for (const [value, { series }] of values) {
      tally.addLabel(name, value, series);
      if (budget.isOver(keySteps)) yield;
    }
  }
  return {
    tally,
    otherHostIds: [...Array.from(others, ({ hostId }) => hostId), ...evicted.otherHostIds].sort(),
  };
}

/** Returns the hosts in memory that are not counted: those of rules, with retired series, or with another's `instance`. */
function otherHosts(catalogue: Catalogue, ofEvicted: ReadonlySet<string>): Set<HostState> {
  const { table } = catalogue;
  const others = new Set<HostState>();
  const hasBare = ({ series }: HostState): boolean => series.size > series.withInstance;
  for (const host of catalogue.allHosts())
    if (isUncounted(catalogue, host.hostId) || (hasBare(host) && ofEvicted.has(host.hostId)))
      others.add(host);
  for (const { label, series } of table.index.values("instance")) {
    if (series === undefined) continue;
    const value = shownInstance(label.value);
    const hosts = Array.from(table.hostsOfAny(itemsOf(series)), (number) => catalogue.hostAt(number));
    // A host that has the value as its id comes first.
    const named = hosts.find(({ hostId }) => hostId === value) ?? catalogue.host(value);
    const isCandidate = (host: HostState | undefined): host is HostState =>
      host !== undefined && !isUncounted(catalogue, host.hostId);
    const first = isCandidate(named) && hasBare(named) ? named : hosts.find(isCandidate);
    for (const host of hosts) {
      const isRepeating =
        host === named && hasBare(host) && mayRepeatSeries(host.hostId, [...host.series.all()]);
      if (host !== first || ofEvicted.has(value) || isRepeating) others.add(host);
    }
  }
  return others;
}

function storedInstanceOf({ labels }: Series): string | undefined {
  return labels.find(({ name }) => name === "instance")?.value;
}

function shownInstance(value: string): string {
  return value === noInstance ? "" : value;
}
