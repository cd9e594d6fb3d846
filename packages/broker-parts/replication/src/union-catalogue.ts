import type { Clock } from "@mon/base";
import {
  compareSamples,
  type HostEntry,
  type HostLatest,
  type HostSeries,
  type HostsRequest,
  type LatestSample,
  type Matcher,
  type SeriesSelector,
  seriesKey,
} from "@mon/store";
import { isSameSeries } from "@mon/store/driver";
import { callWithin, valueIn } from "./call.ts";
import type { CataloguePeer, CataloguePeersById, HostPage } from "./catalogue-peer.ts";
import { ReplicationError } from "./errors.ts";
import type { PeerReply } from "./peer.ts";
import type { RingView } from "./ring-view.ts";

export interface UnionCatalogueDeps {
  readonly book: RingView;
  readonly peers: CataloguePeersById;
  readonly clock: Clock;
}

export interface UnionCatalogueOptions {
  /** How long to wait for a member, or for its next host; milliseconds. Default 5,000. */
  readonly timeoutMs?: number;
  /** Tries under newer and newer epochs. Default 3. */
  readonly roundsMax?: number;
}

/** Called with what may be missing from an answer, for people. */
export type Complain = (reasons: readonly string[]) => void;

/** The answers of members, and which did not answer. */
interface Answers<Value> {
  readonly values: readonly { readonly nodeId: string; readonly value: Value }[];
  readonly absent: readonly string[];
  /** With so many absent something may be missing. */
  readonly quorum: number;
}

/**
 * Hosts, series and last values of all members together (R23). An answer is complete while fewer members are absent than it takes to
 * acknowledge a write. Else `complain` is called with the absent ones.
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

  /** The series that match, host by host in order of id. Holds one host of each member at a time. */
  async *series(selector: SeriesSelector, complain: Complain): AsyncGenerator<HostSeries> {
    const { values, absent, quorum } = await this.#ask((peer, epoch) => peer.series({ epoch, selector }));
    const lost = [...absent];
    const streams: Stream[] = [];
    try {
      for (const { nodeId, value } of values) {
        const stream = new Stream(nodeId, value, this.#deps.clock, this.#timeoutMs);
        streams.push(stream);
      }
      await Promise.all(streams.map((stream) => stream.advance(lost)));
      for (;;) {
        const hostId = leastHost(streams);
        if (hostId === undefined) break;
        const there = streams.filter((stream) => stream.head?.hostId === hostId);
        yield unionOf(there.map(({ head }) => head!));
        await Promise.all(there.map((stream) => stream.advance(lost)));
      }
    } finally {
      for (const stream of streams) stream.end();
    }
    if (lost.length >= quorum) complain(lost);
  }

  /** The last values of hosts, in the order asked (R19). @param matchers - series that do not match may be left out */
  async latest(
    hostIds: readonly string[],
    complain: Complain,
    matchers: readonly Matcher[] = [],
  ): Promise<readonly HostLatest[]> {
    if (hostIds.length === 0) return [];
    const answers = await this.#ask((peer, epoch) => peer.latest({ epoch, hostIds, matchers }));
    this.#complain(answers, complain);
    const byHost = new Map<string, HostLatest[]>();
    for (const { value } of answers.values) {
      for (const host of value) {
        const same = byHost.get(host.hostId) ?? [];
        byHost.set(host.hostId, same);
        same.push(host);
      }
    }
    return hostIds.flatMap((hostId) => {
      const found = byHost.get(hostId);
      return found === undefined ? [] : [newestOf(hostId, found)];
    });
  }

  /** Hosts by id. `total` is that of the member that has most. */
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

  #complain<Value>({ absent, quorum }: Answers<Value>, complain: Complain): void {
    if (absent.length >= quorum) complain(absent);
  }

  /** Asks all members, again under a newer epoch when one is on it. */
  async #ask<Value>(
    call: (peer: CataloguePeer, epoch: number) => Promise<PeerReply<Value>>,
  ): Promise<Answers<Value>> {
    const { book, peers, clock } = this.#deps;
    for (let round = 1; ; round++) {
      const { epoch } = book;
      const { nodeIds, quorum } = book.topology.allHolders();
      const absent: string[] = [];
      const answers = await Promise.all(
        nodeIds.map(async (nodeId) => {
          try {
            const reply = await callWithin(clock, this.#timeoutMs, () => call(peers(nodeId), epoch));
            return [{ nodeId, value: valueIn(reply, book) }];
          } catch (error) {
            absent.push(`${nodeId}: ${ReplicationError.from(error).message}`);
            return [];
          }
        }),
      );
      if (book.epoch > epoch && round < this.#roundsMax) continue;
      return { values: answers.flat(), absent, quorum };
    }
  }
}

/** The hosts of one member, one after another. */
class Stream {
  head: HostSeries | undefined;
  readonly #nodeId: string;
  readonly #iterator: AsyncIterator<HostSeries>;
  readonly #clock: Clock;
  readonly #timeoutMs: number;

  constructor(nodeId: string, hosts: AsyncIterable<HostSeries>, clock: Clock, timeoutMs: number) {
    this.#nodeId = nodeId;
    this.#iterator = hosts[Symbol.asyncIterator]();
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** Goes on to the next host; a failure ends it, and is added to what is lost. */
  async advance(lost: string[]): Promise<void> {
    try {
      const next = await callWithin(this.#clock, this.#timeoutMs, () => this.#iterator.next());
      this.head = next.done === true ? undefined : next.value;
    } catch (error) {
      lost.push(`${this.#nodeId}: ${ReplicationError.from(error).message}`);
      this.head = undefined;
    }
  }

  /** Ends the other readers. */
  end(): void {
    // It may still be waiting for its member, and end when that answers.
    this.#iterator.return?.().catch(() => {});
  }
}

function leastHost(streams: readonly Stream[]): string | undefined {
  let least: string | undefined;
  for (const { head } of streams) {
    if (head !== undefined && (least === undefined || head.hostId < least)) least = head.hostId;
  }
  return least;
}

/** The series of one host that any of them names, each once. */
function unionOf(hosts: readonly HostSeries[]): HostSeries {
  const [first, ...others] = hosts;
  const isEqual = ({ series }: HostSeries): boolean =>
    series.length === first!.series.length &&
    series.every((one, i) => one.kind === first!.series[i]!.kind && isSameSeries(one, first!.series[i]!));
  if (others.every(isEqual)) return first!;
  const byKey = new Map(first!.series.map((series) => [seriesKey(series), series]));
  for (const { series } of others) {
    for (const one of series) {
      const key = seriesKey(one);
      const known = byKey.get(key);
      if (known === undefined || one.kind < known.kind) byKey.set(key, one);
    }
  }
  const keys = [...byKey.keys()].sort();
  return { hostId: first!.hostId, series: keys.map((key) => byKey.get(key)!) };
}

/** The newest value of each series; of one instant, the one that the fold would choose. */
function newestOf(hostId: string, found: readonly HostLatest[]): HostLatest {
  const samples = new Map<string, LatestSample>();
  let lastSeenMs = 0;
  for (const host of found) {
    lastSeenMs = Math.max(lastSeenMs, host.lastSeenMs);
    for (const sample of host.samples) {
      const key = seriesKey(sample);
      const known = samples.get(key);
      if (known === undefined || isNewer(sample, known)) samples.set(key, sample);
    }
  }
  const keys = [...samples.keys()].sort();
  return { hostId, lastSeenMs, samples: keys.map((key) => samples.get(key)!) };
}

function isNewer(a: LatestSample, b: LatestSample): boolean {
  if (a.timestampMs !== b.timestampMs) return a.timestampMs > b.timestampMs;
  return compareSamples(a, b) > 0;
}

/** A host of two members: what the one that saw it last says of it goes before what the other says. */
function joined(a: HostEntry, b: HostEntry): HostEntry {
  const [older, newer] = a.lastSeenMs <= b.lastSeenMs ? [a, b] : [b, a];
  return {
    hostId: a.hostId,
    lastSeenMs: newer.lastSeenMs,
    series: Math.max(a.series, b.series),
    metadata: { ...older.metadata, ...newer.metadata },
  };
}
