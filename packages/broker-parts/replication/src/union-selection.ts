import type { HostRuns, HostSeries, Reduction, SampleSelector, TimeRange } from "@mon/store";
import { type BatchReader, RunJoiner } from "@mon/store/driver";
import { callWithin, valueIn } from "./call.ts";
import type { PeerRuns, PeerSelectRequest } from "./peer.ts";
import { haveEqualCopies } from "./reduced-copies.ts";
import type { UnionReaderDeps } from "./union-reader-deps.ts";

/** How one selection is read. */
export interface UnionSelectionOptions extends Omit<SampleSelector, "range" | "hostIds"> {
  readonly timeoutMs: number;
  readonly roundsMax: number;
  readonly samplesPerRead: number;
  readonly breathe: () => Promise<void>;
  /** Reads one host by its buckets. */
  readonly readHost: (host: HostSeries, range: TimeRange) => Promise<HostRuns>;
}

type Wanted = Omit<PeerSelectRequest, "epoch" | "matchers" | "signal">;

/** The maximum numbers of hosts and of series in one request to a member. */
const hostsPerRead = 1_024;
const seriesPerRead = 16_384;
/** Hosts that are read concurrently when falling back to reads by bucket. */
const hostsAtOnce = 8;

/**
 * Asks all members for many hosts at once, and merges their copies (R23). Only complete results are used. If too many members are
 * absent, or one does not support the request, this batch and all later ones are read host by host and bucket by bucket, which
 * determines exactly what is missing.
 *
 * The first owner of a closed block reduces it to aggregates, and the other members send only the id of their chunk. Hosts whose
 * copies differ are requested again as raw samples. Once a member is absent, all other members reduce their own blocks.
 */
export class UnionSelection implements BatchReader {
  readonly samplesPerRead: number;
  readonly breathe: () => Promise<void>;
  readonly #deps: UnionReaderDeps;
  readonly #options: UnionSelectionOptions;
  #isByHost = false;
  #isByOwner = true;

  constructor(deps: UnionReaderDeps, options: UnionSelectionOptions) {
    this.#deps = deps;
    this.#options = options;
    this.samplesPerRead = options.samplesPerRead;
    this.breathe = options.breathe;
  }

  shareOf({ series }: HostSeries): number {
    return Math.min(1, Math.max(1 / hostsPerRead, series.length / seriesPerRead));
  }

  read(hosts: readonly HostSeries[], range: TimeRange): Promise<readonly HostRuns[]> {
    return this.#read(hosts, range, this.#options.reduction);
  }

  async #read(
    hosts: readonly HostSeries[],
    range: TimeRange,
    reduction?: Reduction,
  ): Promise<readonly HostRuns[]> {
    const hostIds = hosts.map(({ hostId }) => hostId);
    const answers = this.#isByHost ? undefined : await this.#askAll({ hostIds, ...range, reduction });
    if (answers !== undefined) {
      const folded = await this.#fold(hostIds, answers);
      const unequal = hosts.filter((_, index) => folded[index] === undefined);
      const again = (unequal.length === 0 ? [] : await this.#read(unequal, range)).values();
      return folded.map((host) => host ?? again.next().value!);
    }
    this.#isByHost = true;
    const found: HostRuns[] = [];
    for (let begin = 0; begin < hosts.length; begin += hostsAtOnce) {
      const some = hosts.slice(begin, begin + hostsAtOnce);
      found.push(...(await Promise.all(some.map((host) => this.#options.readHost(host, range)))));
    }
    return found;
  }

  /** Returns the replies of all members, or undefined if they may be incomplete. */
  async #askAll(wanted: Wanted): Promise<readonly PeerRuns[] | undefined> {
    const { book } = this.#deps;
    for (let round = 1; round <= this.#options.roundsMax; round++) {
      const { epoch, topology } = book;
      const { nodeIds, quorum } = topology.allHolders();
      const isByOwner = this.#isByOwner && wanted.reduction !== undefined;
      const answers = await Promise.all(
        nodeIds.map((nodeId) => this.#ask(nodeId, epoch, isByOwner ? { ...wanted, owner: nodeId } : wanted)),
      );
      this.#options.signal?.throwIfAborted();
      if (book.epoch > epoch) continue;
      if (answers.includes("unable")) return undefined;
      const given = answers.filter((answer) => typeof answer === "object");
      // A member that has lost data counts as absent, but the data that it did send is still merged.
      const absent = nodeIds.length - given.filter(({ missing }) => missing.length === 0).length;
      if (absent >= quorum) return undefined;
      if (absent === 0 || !isByOwner) return given;
      this.#isByOwner = false;
      return await this.#askAll(wanted);
    }
    return undefined;
  }

  async #ask(nodeId: string, epoch: number, wanted: Wanted): Promise<PeerRuns | "unable" | "absent"> {
    const { book, clock, peers } = this.#deps;
    const { matchers = [], timeoutMs, signal: outer } = this.#options;
    const given = new AbortController();
    const signal = outer === undefined ? given.signal : AbortSignal.any([given.signal, outer]);
    try {
      const request = { epoch, ...wanted, matchers, signal };
      const reply = await callWithin(clock, timeoutMs, async () => peers(nodeId).select?.(request));
      return (reply && valueIn(reply, book)) ?? "unable";
    } catch {
      // The error is dropped. If it makes the result incomplete, the fallback to reads by host reports the reason.
      given.abort();
      return "absent";
    }
  }

  /** Merges the replies for each host. An entry is undefined if the host's reduced blocks cannot be merged. */
  async #fold(hostIds: readonly string[], answers: readonly PeerRuns[]): Promise<(HostRuns | undefined)[]> {
    const byMember = answers.map(({ hosts }) => Map.groupBy(hosts, ({ hostId }) => hostId));
    const found: (HostRuns | undefined)[] = [];
    const joiner = new RunJoiner(this.breathe);
    for (const hostId of hostIds) {
      const members = byMember.map((hosts) => hosts.get(hostId) ?? []);
      const runs = members.flat().flatMap((host) => host.runs);
      found.push(
        haveEqualCopies(members) ? { hostId, runs: await joiner.joinAny(runs), missing: [] } : undefined,
      );
    }
    return found;
  }
}
