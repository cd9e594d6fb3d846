import type { Host } from "../registry/host.ts";
import { reportReasons } from "../registry/verdict.ts";

/** Hosts that fell silent together. */
export interface Outage {
  /** When the first of them sent its last report. */
  readonly sinceMs: number;
  /** Their keys, sorted. */
  readonly hosts: readonly string[];
  /** A trait that these hosts share and most others lack, such as `rack=r12`, `10.2.3.0/24` or `db-*`; empty if there is none. */
  readonly common: string;
  /** The number of all hosts with that trait; absent if only these have it. */
  readonly commonCount?: number;
}

/** Hosts whose last reports are at most this many milliseconds apart belong to the same outage. */
const togetherMs = 60_000;
/** A trait is ignored if more than this fraction of all hosts has it, because it would not explain the outage. */
const traitShareMax = 0.5;
/** The number of outages for which a common trait is searched. It is limited because each search visits all hosts. */
const explainedMax = 3;

/**
 * Groups the hosts that are down because their reports stopped into outages, sorted by size and then by recency. Hosts in
 * maintenance are left out. O(hosts).
 */
export function outagesOf(hosts: Iterable<Host>): readonly Outage[] {
  const all = [...hosts];
  const silent = all.filter(isSilent).sort((a, b) => a.sinceMs - b.sinceMs || (a.key < b.key ? -1 : 1));
  const events: Host[][] = [];
  for (const host of silent) {
    const event = events.at(-1);
    const last = event?.at(-1);
    const apartMs = Math.max(togetherMs, host.reporting?.intervalMs ?? 0);
    if (last !== undefined && host.sinceMs - last.sinceMs <= apartMs) event!.push(host);
    else events.push([host]);
  }
  events.sort((a, b) => b.length - a.length || b[0]!.sinceMs - a[0]!.sinceMs);
  return events.map((event, index) => ({
    sinceMs: event[0]!.sinceMs,
    hosts: event.map(({ key }) => key).sort(),
    ...(event.length === 1 || event.length > all.length * traitShareMax || index >= explainedMax
      ? { common: "" }
      : commonTrait(event, all)),
  }));
}

/** Whether a host's owner has marked it as down because its reports stopped, and it is not in maintenance. */
function isSilent({ state, transitions, maintenance }: Host): boolean {
  return state === "down" && maintenance === undefined && transitions.at(-1)?.reason === reportReasons.silent;
}

/** The rarest trait that all hosts of an event share; empty when there is none. */
function commonTrait(
  [first, ...others]: readonly Host[],
  all: readonly Host[],
): Pick<Outage, "common" | "commonCount"> {
  let rarest = "";
  let least = all.length * traitShareMax;
  for (const [name, has] of traitsOf(first!)) {
    if (!others.every(has)) continue;
    const count = all.reduce((sum, host) => sum + (has(host) ? 1 : 0), 0);
    if (count > least) continue;
    rarest = name;
    least = count;
  }
  return { common: rarest, ...(rarest !== "" && least > 1 + others.length && { commonCount: least }) };
}

/** Yields the traits that a host may share with others: the prefixes of its name, its networks, and its labels. */
function* traitsOf({
  key,
  labels,
  addresses,
}: Host): Generator<[name: string, has: (host: Host) => boolean]> {
  for (const { index } of key.matchAll(/[-._]/g)) {
    const prefix = key.slice(0, index + 1);
    yield [`${prefix}*`, (host) => host.key.startsWith(prefix)];
  }
  for (const address of addresses) {
    const [, narrow, wide] = /^((\d+\.\d+\.)\d+\.)\d+:\d+$/.exec(address) ?? [];
    const isIn = (network: string) => (host: Host) => host.addresses.some((each) => each.startsWith(network));
    if (wide !== undefined) yield [`${wide}0.0/16`, isIn(wide)];
    if (narrow !== undefined) yield [`${narrow}0/24`, isIn(narrow)];
  }
  for (const [name, value] of labels) yield [`${name}=${value}`, (host) => host.labels.get(name) === value];
}
