import {
  compareSamples,
  type HostEntry,
  type HostLatest,
  type HostSeries,
  type Matcher,
  type MetricEntry,
  type Series,
  type SeriesSelector,
} from "@mon/store";
import {
  allTime,
  HeldMemory,
  type HostDivision,
  type HostsRequest,
  hostsToList,
  isKeyBefore,
  isSameSeries,
  type LatestControl,
  type LatestSample,
  type LossExtent,
  MetricTally,
  type SeriesTarget,
  sumOfMetrics,
  textOf,
  unionByKey,
} from "@mon/store/internal";
import { valueIn } from "../call.ts";
import type { CataloguePeer, CataloguePeersById, HostPage, PeerSeriesRequest } from "../catalogue-peer.ts";
import { mayBeIncomplete } from "../completeness.ts";
import { ReplicationError } from "../errors.ts";
import type { PeerReply } from "../peer.ts";
import type { RingView } from "../ring-view.ts";
import type { Holders } from "../topology.ts";
import { ReaderMemory } from "./reader-memory.ts";
import { Reliance, type RelianceDeps } from "./reliance.ts";

export interface UnionCatalogueDeps extends RelianceDeps {
  readonly book: RingView;
  readonly peers: CataloguePeersById;
  /** Returns why a member may lack samples, if it does. Members report their damage only in replies with samples. */
  readonly lostCopyOf?: (nodeId: string, extent: LossExtent) => string | undefined;
  /** Returns the members from which alone the hosts of a large selection can be listed. By default all copies are read. */
  readonly divide?: (selector: SeriesSelector) => Promise<HostDivision | undefined>;
  /** Yields to the event loop while the replies for the query with this signal are merged. */
  readonly nextQueryTurn?: (signal?: AbortSignal) => Promise<void>;
}

export interface UnionCatalogueOptions {
  /** How long to wait for a member, or for its next batch of hosts; milliseconds. Default 5,000. */
  readonly timeoutMs?: number;
  /** Maximum attempts when the epoch changes during a request. Default 3. */
  readonly roundsMax?: number;
}

/** Called with human-readable reasons why a result may be incomplete. */
export type Complain = (reasons: readonly string[]) => void;

/** The replies of the members, and the failures of those that did not reply. */
interface Answers<Value> {
  readonly values: readonly { readonly nodeId: string; readonly value: Value }[];
  /** The reasons, by member. */
  readonly absent: ReadonlyMap<string, string>;
  readonly holders: Holders;
}

/**
 * Merges the hosts, series and latest values of all members (R23). A result is complete while fewer members than a write quorum
 * are absent or damaged, or only members of one covered zone. Otherwise `complain` is called with those members.
 */
export class UnionCatalogue {
  readonly #deps: UnionCatalogueDeps;
  readonly #timeoutMs: number;
  readonly #roundsMax: number;

  constructor(deps: UnionCatalogueDeps, options: UnionCatalogueOptions = {}) {
    this.#deps = deps;
    this.#timeoutMs = options.timeoutMs ?? 5_000;
    this.#roundsMax = options.roundsMax ?? 3;
  }

  /** Streams the matching series host by host, in order of id. It buffers one batch for each member. */
  async *series(selector: SeriesSelector, complain: Complain): AsyncGenerator<HostSeries> {
    const division = await this.#deps.divide?.(selector);
    let lastHostId: string | undefined;
    if (division !== undefined) {
      let hasFailed = false;
      const fail = (): void => {
        hasFailed = true;
      };
      for await (const host of this.#list({ selector }, fail, division)) {
        lastHostId = host.hostId;
        yield host;
      }
      if (!hasFailed) return;
    }
    for await (const host of this.#list({ selector }, complain))
      if (lastHostId === undefined || host.hostId > lastHostId) yield host;
  }

  /** Lists the metrics by name, and counts each series once. A member counts those of its complete copies from its own index. */
  async metrics(selector: SeriesSelector, complain: Complain): Promise<readonly MetricEntry[]> {
    const estimated = selector.isApproximate ? await this.#estimatedMetrics(selector) : undefined;
    if (estimated !== undefined) return estimated;
    const division = await this.#deps.divide?.(selector);
    const counted = division && (await this.#metricsOf(division, selector));
    const rest = counted === undefined ? selector : { ...selector, hostIds: division!.differing };
    const tally = new MetricTally();
    if (rest.hostIds?.length !== 0)
      for await (const { series } of this.#list({ selector: rest }, complain))
        for (const one of series) tally.add(one, 1);
    return sumOfMetrics([...(counted ?? []), ...tally.entries()]);
  }

  /**
   * Joins the members' own lists, which need no series to be sent. The names are exact, and the counts assume that no copy is missing.
   *
   * @returns undefined if too few members have responded
   */
  async #estimatedMetrics(selector: SeriesSelector): Promise<MetricEntry[] | undefined> {
    const { range = allTime, hostIds, signal } = selector;
    const { values, absent, holders } = await this.#ask(
      (peer, epoch) => peer.metrics({ epoch, selector }),
      signal,
    );
    signal?.throwIfAborted();
    const lost = this.#damaged(values, { range, hostIds });
    if (mayBeIncomplete(holders, [...absent.keys(), ...lost.keys()])) return undefined;
    const copies = (this.#deps.book.topology.inForce.copies * values.length) / holders.nodeIds.length;
    return sumOfMetrics(values.flatMap(({ value }) => value)).map((metric) => ({
      ...metric,
      series: Math.ceil(metric.series / copies),
    }));
  }

  /** @returns undefined if a member has failed, or is of a release that cannot count */
  async #metricsOf(division: HostDivision, selector: SeriesSelector): Promise<MetricEntry[] | undefined> {
    const { values, absent } = await this.#ask(async (peer, epoch, nodeId) => {
      const hostIds = division.byMember.get(nodeId);
      return hostIds === undefined
        ? { status: "ok", epoch, value: [] }
        : await peer.metrics({ epoch, selector: { ...selector, hostIds } });
    }, selector.signal);
    selector.signal?.throwIfAborted();
    const lost = this.#damaged(values, { range: selector.range ?? allTime });
    return this.#holds(division, [...absent.keys(), ...lost.keys()])
      ? values.flatMap(({ value }) => value)
      : undefined;
  }

  /** Whether a division still gives a complete result without some members. */
  #holds({ epoch, byMember }: HostDivision, failedIds: readonly string[]): boolean {
    return epoch === this.#deps.book.epoch && !failedIds.some((nodeId) => byMember.has(nodeId));
  }

  /** Returns the targets of the matching series, or undefined if a member can only list the series themselves. */
  async targets(selector: SeriesSelector, complain: Complain): Promise<SeriesTarget[] | undefined> {
    const targets: SeriesTarget[] = [];
    using held = new HeldMemory(selector.memory);
    for await (const { hostId, series } of this.#list({ selector, acceptsTargets: true }, complain)) {
      held.hold(targetBytes * series.length);
      for (const { name, labels } of series) {
        if (name !== "") return undefined;
        targets.push({ hostId, labels });
      }
    }
    return targets;
  }

  /** Returns the values of a label among the matching series. A member that has no index for them lists the series. */
  async labelValues(label: string, selector: SeriesSelector, complain: Complain): Promise<string[]> {
    const values = new Set<string>();
    for await (const { series } of this.#list({ selector, acceptsValuesOf: label }, complain))
      for (const one of series) values.add(textOf(one, label));
    values.delete("");
    return [...values];
  }

  /** @param division - if it no longer holds, the list ends with a complaint before the first host that may be incomplete */
  async *#list(
    request: Omit<PeerSeriesRequest, "epoch">,
    complain: Complain,
    division?: HostDivision,
  ): AsyncGenerator<HostSeries> {
    const memory = request.selector.memory && new ReaderMemory(request.selector.memory);
    const selector = { ...request.selector, ...(memory && { memory }) };
    const { values, absent, holders } = await this.#ask(async (peer, epoch, nodeId) => {
      const hostIds = division && hostsToList(division, nodeId);
      return hostIds?.length === 0
        ? { status: "ok", epoch, value: noHosts() }
        : await peer.series({ epoch, ...request, selector: { ...selector, ...(hostIds && { hostIds }) } });
    }, selector.signal);
    const { range = allTime, hostIds, signal } = selector;
    const lost = this.#damaged(values, { range, hostIds });
    const absentIds = [...absent.keys(), ...lost.keys()];
    const reliance = new Reliance(this.#deps, { signal, holders, timeoutMs: this.#timeoutMs, absentIds });
    const streams: Stream[] = [];
    try {
      for (const { nodeId, value } of values) {
        streams.push(new Stream(nodeId, value, (read) => reliance.call(nodeId, read)));
      }
      for (;;) {
        if (streams.some(({ needsBatch }) => needsBatch)) {
          await Promise.all(streams.map((stream) => stream.fill(lost)));
          await this.#deps.nextQueryTurn?.(signal);
        }
        memory?.throwIfRefused();
        if (division !== undefined) {
          const failedIds = [...absent.keys(), ...lost.keys()];
          if (!this.#holds(division, failedIds) || mayBeIncomplete(holders, failedIds)) return complain([]);
        }
        const hostId = leastHost(streams);
        if (hostId === undefined) break;
        let host: HostSeries | undefined;
        for (const stream of streams)
          if (stream.head?.hostId === hostId)
            host = host === undefined ? stream.take() : unionOf(host, stream.take());
        yield host!;
      }
    } finally {
      for (const stream of streams) stream.end();
    }
    this.#complain({ absent, holders }, complain, lost);
  }

  /**
   * Returns the last values of hosts, in the order asked (R19).
   *
   * @param matchers - series that do not match may be left out
   * @param sinceMs - older values may be ignored
   */
  async latest(
    hostIds: readonly string[],
    complain: Complain,
    matchers: readonly Matcher[] = [],
    sinceMs?: number,
    { hold, signal }: LatestControl = {},
  ): Promise<readonly HostLatest[]> {
    if (hostIds.length === 0) return [];
    const memory = new ReaderMemory({ ...(hold && { hold }) });
    const control = { hold: memory.hold, signal };
    const answers = await this.#ask(
      (peer, epoch) => peer.latest({ epoch, hostIds, matchers, sinceMs, control }),
      signal,
    );
    signal?.throwIfAborted();
    memory.throwIfRefused();
    const range = { ...allTime, startMs: sinceMs ?? allTime.startMs };
    this.#complain(answers, complain, this.#damaged(answers.values, { range, hostIds }));
    const byHost = new Map<string, HostLatest[]>();
    for (const { value } of answers.values) {
      for (const host of value) {
        const same = byHost.get(host.hostId) ?? [];
        byHost.set(host.hostId, same);
        same.push(host);
      }
    }
    const merged: HostLatest[] = [];
    let series = 0;
    for (const hostId of hostIds) {
      const found = byHost.get(hostId);
      if (found === undefined) continue;
      merged.push(newestOf(found));
      for (const { samples } of found) series += samples.length;
      if (series < batchSeries) continue;
      series = 0;
      await this.#deps.nextQueryTurn?.(signal);
    }
    return merged;
  }

  /** Lists hosts by id. `total` is the largest count that any member reports. */
  async hosts(request: HostsRequest, complain: Complain): Promise<HostPage> {
    const answers = await this.#ask((peer, epoch) => peer.hosts({ epoch, request }));
    this.#complain(answers, complain);
    const byHost = new Map<string, HostEntry>();
    let total = 0;
    for (const { value } of answers.values) {
      total = Math.max(total, value.total);
      for (const entry of value.hosts) {
        const known = byHost.get(entry.hostId);
        byHost.set(entry.hostId, known === undefined ? entry : joined(known, entry));
      }
    }
    const hosts = [...byHost.values()].sort((a, b) => (a.hostId < b.hostId ? -1 : 1));
    return { hosts: hosts.slice(0, request.limit), total: Math.max(total, hosts.length) };
  }

  /** Returns why the members that have replied may lack samples, by their ids. */
  #damaged(values: Answers<unknown>["values"], extent: LossExtent): Map<string, string> {
    const reasons = new Map<string, string>();
    for (const { nodeId } of values) {
      const reason = this.#deps.lostCopyOf?.(nodeId, extent);
      if (reason !== undefined) reasons.set(nodeId, reason);
    }
    return reasons;
  }

  #complain(
    { absent, holders }: Omit<Answers<unknown>, "values">,
    complain: Complain,
    incomplete: Iterable<[nodeId: string, reason: string]> = [],
  ): void {
    const reasons = new Map([...absent, ...incomplete]);
    if (mayBeIncomplete(holders, reasons.keys()))
      complain(Array.from(reasons, ([nodeId, reason]) => `${nodeId}: ${reason}`));
  }

  /** Asks all members, and retries if one of them reveals a newer epoch. */
  async #ask<Value>(
    call: (peer: CataloguePeer, epoch: number, nodeId: string) => Promise<PeerReply<Value>>,
    signal?: AbortSignal,
  ): Promise<Answers<Value>> {
    const { book, peers } = this.#deps;
    for (let round = 1; ; round++) {
      const { epoch } = book;
      const holders = book.topology.allHolders();
      const absent = new Map<string, string>();
      const reliance = new Reliance(this.#deps, { signal, holders, timeoutMs: this.#timeoutMs });
      const answers = await Promise.all(
        holders.nodeIds.map(async (nodeId) => {
          try {
            const ask = async (): Promise<Value> => valueIn(await call(peers(nodeId), epoch, nodeId), book);
            return [{ nodeId, value: await reliance.call(nodeId, ask) }];
          } catch (error) {
            absent.set(nodeId, ReplicationError.from(error).message);
            return [];
          }
        }),
      );
      if (book.epoch > epoch && round < this.#roundsMax) continue;
      return { values: answers.flat(), absent, holders };
    }
  }
}

/** The approximate memory of a listed target. */
const targetBytes = 200;
/** Hosts are read from a member until they have this many series. A timer for each host would cost more than listing it. */
const batchSeries = 1_000;

/** A cursor over the hosts that one member streams. */
class Stream {
  readonly #nodeId: string;
  readonly #iterator: AsyncIterator<HostSeries>;
  readonly #limit: (read: () => Promise<void>) => Promise<void>;
  #isOpen = true;
  #hosts: HostSeries[] = [];
  #next = 0;

  /** @param limit - runs a read, and rejects if it takes too long */
  constructor(
    nodeId: string,
    hosts: AsyncIterable<HostSeries>,
    limit: (read: () => Promise<void>) => Promise<void>,
  ) {
    this.#nodeId = nodeId;
    this.#iterator = hosts[Symbol.asyncIterator]();
    this.#limit = limit;
  }

  get head(): HostSeries | undefined {
    return this.#hosts[this.#next];
  }

  get needsBatch(): boolean {
    return this.#isOpen && this.#next === this.#hosts.length;
  }

  take(): HostSeries {
    return this.#hosts[this.#next++]!;
  }

  /** Waits for the next batch if the last one is used up. A failure ends the stream after the hosts so far, and is added to `lost`. */
  async fill(lost: Map<string, string>): Promise<void> {
    if (!this.needsBatch) return;
    this.#hosts = [];
    this.#next = 0;
    try {
      await this.#limit(() => this.#readBatch());
    } catch (error) {
      lost.set(this.#nodeId, ReplicationError.from(error).message);
      this.#isOpen = false;
    }
  }

  async #readBatch(): Promise<void> {
    for (let series = 0; series < batchSeries; ) {
      const { done, value } = await this.#iterator.next();
      if (done === true) this.#isOpen = false;
      // A host that arrives after the timeout is dropped, because the merge may have passed its id.
      if (!this.#isOpen) return;
      this.#hosts.push(value);
      series += Math.max(1, value.series.length);
    }
  }

  /** Closes the stream. */
  end(): void {
    // This is not awaited, because the iterator may be blocked until its member replies.
    this.#iterator.return?.().catch(() => {});
  }
}

async function* noHosts(): AsyncGenerator<HostSeries> {}

function leastHost(streams: readonly Stream[]): string | undefined {
  let least: string | undefined;
  for (const { head } of streams) {
    if (head !== undefined && (least === undefined || head.hostId < least)) least = head.hostId;
  }
  return least;
}

/** Merges the members' series lists of one host, without duplicates. Lists of targets and of values are not in order of key. */
function unionOf(a: HostSeries, b: HostSeries): HostSeries {
  const isLikeB = (one: Series, i: number): boolean =>
    one.kind === b.series[i]!.kind && isSameSeries(one, b.series[i]!);
  if (a.series.length === b.series.length && a.series.every(isLikeB)) return a;
  const sorted = ({ series }: HostSeries): Series[] =>
    series.toSorted((a, b) => (isKeyBefore(a, b) ? -1 : 1));
  return {
    hostId: a.hostId,
    series: unionByKey(sorted(a), sorted(b), (one, other) => (other.kind < one.kind ? other : one)),
  };
}

/** Picks the newest value of each series. Ties are broken as in the fold of samples (R4). */
function newestOf(hosts: readonly HostLatest[]): HostLatest {
  return hosts.reduce((a, b) => ({
    hostId: a.hostId,
    lastSeenMs: Math.max(a.lastSeenMs, b.lastSeenMs),
    samples: unionByKey(a.samples, b.samples, (one, other) => (isNewer(other, one) ? other : one)),
  }));
}

function isNewer(a: LatestSample, b: LatestSample): boolean {
  if (a.timestampMs !== b.timestampMs) return a.timestampMs > b.timestampMs;
  return compareSamples(a, b) > 0;
}

/** Merges two members' entries for a host. The metadata of the member that saw the host last takes precedence. */
function joined(a: HostEntry, b: HostEntry): HostEntry {
  const [older, newer] = a.lastSeenMs <= b.lastSeenMs ? [a, b] : [b, a];
  return {
    hostId: a.hostId,
    lastSeenMs: newer.lastSeenMs,
    series: Math.max(a.series, b.series),
    metadata: { ...older.metadata, ...newer.metadata },
  };
}
