import { InvalidInputError } from "@mon/base/internal";
import type { Host, HostSource, HostState } from "./host.ts";

/** The sort order; equal hosts are sorted by key. */
export type HostOrder = "key" | "state" | "since" | "lastReport" | "lastHeartbeat" | "agentVersion";

/** Which hosts to list, and in which order. */
export interface HostQuery {
  /** Selects hosts in any of these states. Default: all states. */
  readonly states?: readonly HostState[];
  /** Selects hosts that are known from any of these sources. */
  readonly sources?: readonly HostSource[];
  /** Selects hosts that have all of these labels. */
  readonly labels?: ReadonlyMap<string, string>;
  /** Selects hosts whose key or address contains this string, ignoring case. */
  readonly text?: string;
  readonly isInMaintenance?: boolean;
  /** Default: by key. */
  readonly order?: HostOrder;
  readonly isDescending?: boolean;
  /** The page size, from 1 to 1,000. Default 50. */
  readonly limit?: number;
  /** {@link HostPage.next} of the previous page; undefined for the first page. */
  readonly after?: string;
}

export interface HostPage {
  readonly hosts: readonly Host[];
  /** The number of matching hosts on all pages. */
  readonly total: number;
  /** The number of matching hosts by state, without states that have none. */
  readonly byState: ReadonlyMap<HostState, number>;
  /** The token for the next page; undefined on the last page. */
  readonly next: string | undefined;
}

type Place = readonly [value: number | string, key: string];

/** From worst to best, so that a list by state begins with the problems. */
const stateOrder: readonly HostState[] = [
  "down",
  "suspect",
  "degraded",
  "healthy",
  "registered",
  "identified",
  "discovered",
  "forgotten",
];

const values: Readonly<Record<HostOrder, (host: Host) => number | string>> = {
  key: ({ key }) => key,
  state: ({ state }) => stateOrder.indexOf(state),
  since: ({ sinceMs }) => sinceMs,
  lastReport: ({ lastReportMs }) => lastReportMs ?? -1,
  lastHeartbeat: ({ lastHeartbeatMs }) => lastHeartbeatMs ?? -1,
  agentVersion: ({ agentVersion }) => agentVersion ?? "",
};

/**
 * A page of the matching hosts. It begins after the last host of the previous page, not at an offset, so hosts that are added or
 * deleted between two pages cause no duplicates or gaps. O(hosts × log limit).
 *
 * @throws {RangeError} for a limit out of range or an invalid `after`
 */
export function pageOf(hosts: Iterable<Host>, query: HostQuery = {}): HostPage {
  const { order = "key", isDescending = false, limit = 50, after } = query;
  if (!(Number.isInteger(limit) && limit >= 1 && limit <= 1_000))
    throw new InvalidInputError(`expected limit from 1 to 1000, got ${limit}`);
  const start = after === undefined ? undefined : decodePlace(after, order);
  const placeOf = (host: Host): Place => [values[order](host), host.key];
  const sign = isDescending ? -1 : 1;
  const matches = matcher(query);
  const byState = new Map<HostState, number>();
  const rest: { readonly host: Host; readonly place: Place }[] = [];
  const byPlace = (a: { place: Place }, b: { place: Place }): number => sign * compare(a.place, b.place);
  let total = 0;
  /** No host after this place can be on the page, or be the first of the next. */
  let end: Place | undefined;
  for (const host of hosts) {
    if (!matches(host)) continue;
    total++;
    byState.set(host.state, (byState.get(host.state) ?? 0) + 1);
    const place = placeOf(host);
    if (start !== undefined && sign * compare(place, start) <= 0) continue;
    if (end !== undefined && sign * compare(place, end) > 0) continue;
    if (rest.push({ host, place }) < 4 * (limit + 1)) continue;
    rest.sort(byPlace).length = limit + 1;
    end = rest[limit]!.place;
  }
  rest.sort(byPlace);
  const page = rest.slice(0, limit);
  const last = page.at(-1);
  const next = rest.length > limit && last !== undefined ? encodePlace(order, last.place) : undefined;
  return { hosts: page.map(({ host }) => host), total, byState, next };
}

function matcher({ states, sources, labels, text, isInMaintenance }: HostQuery): (host: Host) => boolean {
  const wanted = text?.toLowerCase();
  return (host) =>
    (states === undefined || states.includes(host.state)) &&
    (sources === undefined || sources.some((source) => host.sources.has(source))) &&
    (labels === undefined || [...labels].every(([name, value]) => host.labels.get(name) === value)) &&
    (isInMaintenance === undefined || (host.maintenance !== undefined) === isInMaintenance) &&
    (wanted === undefined ||
      [host.key, ...host.addresses].some((each) => each.toLowerCase().includes(wanted)));
}

function compare(a: Place, b: Place): number {
  if (a[0] !== b[0]) return a[0] < b[0] ? -1 : 1;
  return a[1] === b[1] ? 0 : a[1] < b[1] ? -1 : 1;
}

function encodePlace(order: HostOrder, [value, key]: Place): string {
  return Buffer.from(JSON.stringify([order, value, key])).toString("base64url");
}

function decodePlace(text: string, order: HostOrder): Place {
  const place = parsed(text);
  // The token must be for the same order, because the sort values of different orders are not comparable.
  const isOfOrder =
    Array.isArray(place) &&
    place[0] === order &&
    /^(string|number)$/.test(typeof place[1]) &&
    typeof place[2] === "string";
  if (!isOfOrder)
    throw new InvalidInputError(`invalid page token for the order ${order}: ${JSON.stringify(text)}`);
  return [place[1], place[2]];
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(Buffer.from(text, "base64url").toString());
  } catch {
    // The caller reports the invalid token.
    return undefined;
  }
}
