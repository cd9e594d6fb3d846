import type { CompiledMatchers, HostLatest, Matcher } from "@mon/store";
import { HeldMemory, type Inventory, type LatestSample, type MemoryAccount } from "@mon/store/internal";
import { invalidField } from "./errors.ts";
import { conditionsOf, type Selection } from "./selection.ts";
import { type QueryControl, YieldBudget } from "./yield-budget.ts";

/** Requests the latest values of hosts. */
export interface LatestRequest extends Selection {
  /** Hosts by id, at most {@link hostIdsMax}; absent for all. */
  readonly hostIds?: readonly string[];
  /** Hosts to examine for one page, from 1 to {@link pageSizeMax}. Default 1,000. It is ignored if `hostIds` is given. */
  readonly pageSize?: number;
  /** The pagination cursor: {@link LatestPage.next} of the previous page. */
  readonly after?: string;
  /** Skips hosts whose newest sample is older than this, without reading them. It is ignored if `hostIds` is given. */
  readonly seenSinceMs?: number;
  /** A hint that the caller discards older values. Those may then be missing from the result, or not be the last ones. */
  readonly valuesSinceMs?: number;
}

/** Last values of some hosts. */
export interface LatestPage {
  /** In order of id; hosts without a series that matches are left out, so that a page may be empty. */
  readonly hosts: readonly HostLatest[];
  /** The cursor for the next page. It is absent on the last page. */
  readonly next?: string;
}

/** Control of a latest query. */
export interface LatestQueryOptions extends QueryControl {
  /** Samples after which a page ends, between hosts. Default 50,000. */
  readonly samplesPerPage?: number;
  /** Is charged for the values of the page. The caller releases them. */
  readonly memory?: MemoryAccount | undefined;
}

/** How many hosts a request may name. */
const hostIdsMax = 10_000;
/** The maximum page size, in hosts. */
const pageSizeMax = 10_000;

/** The matcher cost (`CompiledMatchers.lastCost`) that counts as the work of one sample. */
const costPerSample = 4;

/** Hosts whose latest values are read at a time, at first and at most. In a cluster each look-up is a round trip. */
const hostsPerLookupMin = 16;
const hostsPerLookupMax = 512;
/** The target number of samples in one look-up, which bounds memory. */
const samplesPerLookup = 4_096;
/** The hosts that a stream lists first. Each page costs the store a pass over its index, so the later ones are as large as possible. */
const firstPageSize = 2_000;
/** The approximate memory of a last value in a page. One that another broker has sent has its own labels. */
const keptSampleBytes = 300;

/**
 * The last value of each series that matches, as it was stored, a page of hosts at a time. A page ends at `pageSize`
 * hosts or at `samplesPerPage` samples, whichever is first.
 *
 * @throws {QueryError} QUERY_INVALID, QUERY_CANCELLED; errors of the store pass through
 */
export async function queryLatest(
  store: Inventory,
  request: LatestRequest,
  options: LatestQueryOptions = {},
): Promise<LatestPage> {
  const { samplesPerPage = 50_000 } = options;
  if (!Number.isSafeInteger(samplesPerPage) || samplesPerPage < 1) {
    throw new RangeError(`expected samplesPerPage to be a whole number of at least 1, got ${samplesPerPage}`);
  }
  const { matchers, compiled } = conditionsOf(request);
  const budget = new YieldBudget(options);
  budget.assertNotCancelled();
  const { hostIds, next } = await hostsOfPage(store, request, matchers);
  const hosts: HostLatest[] = [];
  let samples = 0;
  const lookup = {
    compiled,
    sinceMs: request.valuesSinceMs,
    budget,
    memory: options.memory,
    roomLeft: () => samplesPerPage - samples,
  };
  for await (const { found, lastId } of lookUp(store, hostIds, lookup)) {
    for (const host of found) {
      options.memory?.hold(keptSampleBytes * host.samples.length);
      hosts.push(host);
      samples += host.samples.length;
    }
    if (samples >= samplesPerPage && (next !== undefined || lastId !== hostIds.at(-1)))
      return { hosts, next: lastId };
  }
  return next === undefined ? { hosts } : { hosts, next };
}

/**
 * Like {@link queryLatest} for all pages, but yields a few hosts at a time, so that their values need not be in memory together.
 *
 * @param request - `hostIds` must be sorted. Values before `sinceMs` may be omitted
 */
export async function* streamLatest(
  store: Inventory,
  request: {
    readonly hostIds?: readonly string[];
    readonly matchers: readonly Matcher[];
    readonly sinceMs: number;
  },
  control: Omit<LatestQueryOptions, "samplesPerPage">,
): AsyncGenerator<readonly HostLatest[]> {
  const { sinceMs } = request;
  const { matchers, compiled } = conditionsOf({ matchers: request.matchers });
  const budget = new YieldBudget(control);
  budget.assertNotCancelled();
  const lookup = {
    compiled,
    sinceMs,
    budget,
    memory: control.memory,
    roomLeft: () => Number.POSITIVE_INFINITY,
  };
  for (let cursor: LatestRequest = { pageSize: firstPageSize }; ; ) {
    const { hostIds, next } =
      request.hostIds === undefined
        ? await hostsOfPage(store, { ...cursor, seenSinceMs: sinceMs }, matchers)
        : { hostIds: request.hostIds, next: undefined };
    for await (const { found } of lookUp(store, hostIds, lookup)) yield found;
    if (next === undefined) return;
    cursor = { after: next, pageSize: pageSizeMax };
  }
}

interface Lookup {
  readonly compiled: CompiledMatchers;
  readonly sinceMs: number | undefined;
  readonly budget: YieldBudget;
  readonly memory: MemoryAccount | undefined;
  /** Returns how many further samples the caller wants. */
  readonly roomLeft: () => number;
}

/** Reads the matching last values of hosts. Each result has the hosts of one look-up, and the last id that it covers. */
async function* lookUp(
  store: Inventory,
  hostIds: readonly string[],
  { compiled, sinceMs, budget, memory, roomLeft }: Lookup,
): AsyncGenerator<{ readonly found: readonly HostLatest[]; readonly lastId: string }> {
  for (let start = 0, count = hostsPerLookupMin; start < hostIds.length; ) {
    const looked = hostIds.slice(start, start + count);
    let given = 0;
    const chosen: string[] = [];
    for (const hostId of looked) {
      if (compiled.matchesHost(hostId)) chosen.push(hostId);
      if (budget.isSpent(1 + compiled.lastCost / costPerSample)) await budget.breathe();
    }
    const found: HostLatest[] = [];
    using held = new HeldMemory(memory);
    const hosts = await store
      .latest(chosen, compiled, sinceMs, { hold: held.hold, signal: budget.signal })
      .catch((error: unknown) => {
        throw budget.errorFrom(error);
      });
    for (const host of hosts) {
      const matching: LatestSample[] = [];
      for (const sample of host.samples) {
        if (compiled.matchesSeries(sample)) matching.push(sample);
        if (budget.isSpent(1 + compiled.lastCost / costPerSample)) await budget.breathe();
      }
      given += host.samples.length;
      if (matching.length === 0) continue;
      found.push(matching.length === host.samples.length ? host : { ...host, samples: matching });
    }
    yield { found, lastId: looked.at(-1)! };
    budget.assertNotCancelled();
    start += count;
    // The size of a host is estimated only from the hosts that were read, not from those that the matchers ruled out.
    const fitting = (Math.min(samplesPerLookup, roomLeft()) * chosen.length) / Math.max(given, 1);
    count = Math.max(hostsPerLookupMin, Math.min(Math.floor(fitting), 4 * count, hostsPerLookupMax));
  }
}

/** Returns the hosts of a page in order of id, and the cursor if more follow. */
async function hostsOfPage(
  store: Inventory,
  { hostIds, pageSize = 1_000, after, seenSinceMs }: LatestRequest,
  matchers: readonly Matcher[],
): Promise<{ hostIds: readonly string[]; next?: string }> {
  if (hostIds !== undefined) {
    if (hostIds.length > hostIdsMax)
      throw invalidField("hostIds", `to be at most ${hostIdsMax}`, hostIds.length);
    const named = [...new Set(hostIds)].sort();
    return { hostIds: after === undefined ? named : named.filter((id) => id > after) };
  }
  if (!Number.isSafeInteger(pageSize) || pageSize < 1 || pageSize > pageSizeMax) {
    throw invalidField("pageSize", `to be from 1 to ${pageSizeMax}`, pageSize);
  }
  const entries = await store.hosts({
    limit: pageSize + 1,
    ...(after !== undefined && { after }),
    ...(seenSinceMs !== undefined && { seenSinceMs }),
    ...(matchers.length > 0 && { matchers }),
  });
  const page = entries.slice(0, pageSize);
  const recent = page.filter(({ lastSeenMs }) => seenSinceMs === undefined || lastSeenMs >= seenSinceMs);
  return {
    hostIds: recent.map(({ hostId }) => hostId),
    ...(entries.length > page.length && { next: page.at(-1)!.hostId }),
  };
}
