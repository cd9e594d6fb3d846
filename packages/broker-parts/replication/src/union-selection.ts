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

/** Hosts that a member is asked for at once, at most, and their series. */
const hostsPerRead = 1_024;
const seriesPerRead = 16_384;
/** Hosts that are read by their buckets at the same time. */
const hostsAtOnce = 8;

/**
 * Asks all members for many hosts at once, and folds what they have (R23). It gives only answers that are complete. When too many
 * members are absent, or one cannot answer such a request, this batch and all later ones are read host by host and bucket by
 * bucket, which finds out what is missing.
 *
 * The first owner of a closed block reduces it, and other members name the chunk that they have of it. Hosts whose copies turn out
 * to differ are asked for again, as samples. Once a member is absent, all others reduce what they have.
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

  /** The answers of members; undefined unless they are known to be complete. */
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
      // A member that has lost something counts as one that did not answer; what it has is folded in nevertheless.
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
      // Reads by host name the reason, should it matter.
      given.abort();
      return "absent";
    }
  }

  /** By host; undefined for those whose reduced blocks cannot be folded. */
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
