/** Lists targets and label values of the hosts in memory from the inverted index, without listing or sorting their series. */
import { textOf } from "../matcher/matcher.ts";
import type { Label, Series } from "../sample/sample.ts";
import type { SeriesSelector, SeriesTarget } from "../store.ts";
import type { Catalogue } from "./catalogue.ts";
import { compiled } from "./selection.ts";
import { type InTurns, lookSteps, StepBudget } from "./turns.ts";

/** The approximate memory of a listed target, and of a listed value. Their texts belong to the catalogue. */
const targetBytes = 120;
const valueBytes = 48;
const noLabels: readonly Label[] = [];
/** Memory is charged for this many at a time. */
const chargedAtOnce = 1_024;

/**
 * Returns one target for each host and stored value of `instance` among the selected series. It ignores the selector's range.
 *
 * @returns undefined if hosts were evicted or series were renumbered meanwhile
 */
export function* listTargetsInMemory(
  catalogue: Catalogue,
  selector: SeriesSelector,
  hold: (bytes: number) => void,
): InTurns<SeriesTarget[] | undefined> {
  const targets: SeriesTarget[] = [];
  /** For each host number, the index of its first target. A removed host may have passed its number on during a pause. */
  const firsts: number[] = [];
  const others = new Map<string, Set<string>>();
  const isComplete = yield* visitSeries(catalogue, selector, ({ labels }, host) => {
    const { hostId } = catalogue.hostAt(host);
    const value = instanceIn(labels);
    while (firsts.length <= host) firsts.push(-1);
    const first = firsts[host]! < 0 ? undefined : targets[firsts[host]!];
    if (first?.hostId !== hostId) firsts[host] = targets.length;
    else if (instanceIn(first.labels) === value || others.get(hostId)?.has(value)) return true;
    else others.set(hostId, (others.get(hostId) ?? new Set<string>()).add(value));
    if (targets.length % chargedAtOnce === 0) hold(targetBytes * chargedAtOnce);
    targets.push({
      hostId,
      labels: value === "" ? noLabels : [labels.find(({ name }) => name === "instance")!],
    });
    return true;
  });
  return isComplete ? targets : undefined;
}

/** Like {@link listTargetsInMemory}, for the distinct values of a label or of `__name__`. */
export function* listValuesInMemory(
  catalogue: Catalogue,
  label: string,
  selector: SeriesSelector,
  hold: (bytes: number) => void,
): InTurns<string[] | undefined> {
  const values = new Set<string>();
  let charged = 0;
  const isComplete = yield* visitSeries(catalogue, selector, (series) => {
    if (values.size >= charged) {
      hold(valueBytes * chargedAtOnce);
      charged += chargedAtOnce;
    }
    values.add(textOf(series, label));
    return false;
  });
  values.delete("");
  return isComplete ? [...values] : undefined;
}

/** @param visit - gets a series with each of its selected hosts, as long as it returns true. @returns whether all were visited */
function* visitSeries(
  catalogue: Catalogue,
  selector: SeriesSelector,
  visit: (series: Series, host: number) => boolean,
): InTurns<boolean> {
  const { table, evictions } = catalogue;
  const { matchers, hostIds } = compiled(selector);
  const budget = new StepBudget();
  const numbers = (yield* table.select(matchers.onSeries, budget)) ?? table.all();
  const { generation } = table;
  const named = hostIds && new Set(hostIds);
  const wanted = new Map<string, boolean>();
  let steps = 0;
  const isWanted = (host: number): boolean => {
    const { hostId } = catalogue.hostAt(host);
    if (named?.has(hostId) === false) return false;
    if (!wanted.has(hostId)) {
      wanted.set(hostId, matchers.matchesHost(hostId));
      steps += matchers.lastCost;
    }
    return wanted.get(hostId)!;
  };
  const takesAll = named === undefined && matchers.onHost.length === 0;
  for (let i = 0; i < numbers.length; i++) {
    if (!table.has(numbers[i]!)) continue;
    const series = table.at(numbers[i]!);
    const hosts = table.hostsOf(numbers[i]!);
    steps = 2 * lookSteps + hosts.length;
    for (let j = 0; j < hosts.length; j++)
      if ((takesAll || isWanted(hosts[j]!)) && !visit(series, hosts[j]!)) break;
    if (!budget.isOver(steps)) continue;
    yield;
    if (table.generation !== generation) return false;
  }
  return catalogue.evictions === evictions;
}

function instanceIn(labels: readonly Label[]): string {
  for (let i = 0; i < labels.length; i++) if (labels[i]!.name === "instance") return labels[i]!.value;
  return "";
}
