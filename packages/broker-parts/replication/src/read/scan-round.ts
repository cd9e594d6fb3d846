import type { HostRuns, SampleSelector } from "@mon/store";
import { type HostDivision, hostsToList } from "@mon/store/internal";
import { valueIn } from "../call.ts";
import { mayBeIncomplete } from "../completeness.ts";
import { ReplicationError } from "../errors.ts";
import { reasonsIn } from "../lost-data.ts";
import type { DigestRequest, PeerRuns, PeerScanRequest } from "../peer.ts";
import type { Holders } from "../topology.ts";
import { Reliance } from "./reliance.ts";
import type { UnionReaderDeps } from "./union-reader-deps.ts";

/** What a round asks of the members, in addition to the selector. */
export interface RoundOptions extends Pick<PeerScanRequest, "hostSamplesMax"> {
  readonly timeoutMs: number;
  /** The id of this broker, if it is known. */
  readonly readerId: string | undefined;
  /** Lets members send a checksum for blocks whose samples another member sends. If undefined, all send all their samples. */
  readonly digests: Omit<DigestRequest, "nodeId"> | undefined;
  /** Limits the hosts of each member. */
  readonly division?: HostDivision | undefined;
}

/** One call to each member, under one epoch. It buffers one batch for each. */
export class ScanRound implements Disposable {
  readonly epoch: number;
  readonly #members: readonly MemberScan[];
  readonly #holders: Holders;
  /** The reasons of the recorded losses in the range. Members repeat them. */
  readonly #recorded: readonly string[];
  readonly #failures: Map<string, string>;
  readonly #signal: AbortSignal | undefined;
  readonly #ended = new AbortController();
  readonly #abort = (): void => this.#ended.abort(this.#signal?.reason);

  /** @param failures - members that are not asked; those that fail now are added */
  constructor(
    deps: UnionReaderDeps,
    { reduction: _reduction, omits: _omits, ...selector }: SampleSelector,
    { timeoutMs, readerId, digests, hostSamplesMax, division }: RoundOptions,
    failures: Map<string, string>,
  ) {
    const { epoch, topology } = deps.book;
    this.epoch = epoch;
    this.#holders = topology.allHolders();
    this.#recorded = reasonsIn(deps.lostData, selector);
    this.#failures = failures;
    this.#signal = selector.signal;
    this.#signal?.throwIfAborted();
    this.#signal?.addEventListener("abort", this.#abort);
    const read = { holders: this.#holders, timeoutMs, signal: this.#signal, absentIds: failures.keys() };
    const reliance = new Reliance(deps, read);
    this.#members = this.#holders.nodeIds
      .filter((nodeId) => !failures.has(nodeId))
      .flatMap((nodeId) => {
        const hostIds = division && hostsToList(division, nodeId);
        if (hostIds?.length === 0) return [];
        // The query's own signal gives the local scan the query's priority. Closing its iterator ends that scan.
        const signal = (nodeId === readerId && selector.signal) || this.#ended.signal;
        const request = {
          epoch,
          selector: { ...selector, signal, ...(hostIds && { hostIds }) },
          digests: digests && { ...digests, nodeId },
          hostSamplesMax,
        };
        return new MemberScan(deps, nodeId, request, reliance);
      });
  }

  get needsBatch(): boolean {
    return this.#members.some(({ needsBatch }) => needsBatch);
  }

  /** Whether no member has failed, or has named data that it lacks. */
  get isFlawless(): boolean {
    return this.#failures.size === 0 && this.#members.every(({ missing }) => missing.size === 0);
  }

  /** Whether so many members have failed that the remaining hosts may be incomplete. */
  get lacksMembers(): boolean {
    return this.#failures.size > 0 && mayBeIncomplete(this.#holders, this.#failures.keys());
  }

  /** Waits for the next batch of each member whose last one is used up. */
  async fill(): Promise<void> {
    const filling = this.#members.map((member) =>
      member
        .fill()
        .catch((error: unknown) => this.#failures.set(member.nodeId, ReplicationError.from(error).message)),
    );
    await Promise.all(filling);
  }

  /** Returns the targets of all members that have responded, or undefined unless each has listed them. Copies repeat a target. */
  targets(): HostRuns["targets"] {
    const lists = this.#members.map(({ targets }) => targets);
    return lists.every((list) => list !== undefined) ? lists.flat() : undefined;
  }

  /** Removes and returns the copies of the host with the smallest id. The result is empty at the end of the scan. */
  takeHost(): MemberHost[] {
    let least: string | undefined;
    for (const { head } of this.#members)
      if (head !== undefined && (least === undefined || head.hostId < least)) least = head.hostId;
    const copies: MemberHost[] = [];
    if (least !== undefined)
      for (const member of this.#members) if (member.head?.hostId === least) copies.push(member.take());
    return copies;
  }

  /** Returns why the result so far may be incomplete. A member that has lost data counts as absent, although its data was merged. */
  losses(): string[] {
    const losses = new Map(this.#failures);
    for (const { nodeId, missing } of this.#members) {
      if (missing.size === 0 || losses.has(nodeId)) continue;
      const own = [...missing].filter((reason) => !this.#recorded.some((known) => known.includes(reason)));
      if (own.length > 0) losses.set(nodeId, own.join("; "));
    }
    const absent =
      losses.size > 0 && mayBeIncomplete(this.#holders, losses.keys())
        ? Array.from(losses, ([nodeId, reason]) => `${nodeId}: ${reason}`)
        : [];
    return [...this.#recorded, ...absent];
  }

  [Symbol.dispose](): void {
    this.#signal?.removeEventListener("abort", this.#abort);
    if (this.#members.some(({ isFinished }) => !isFinished)) this.#abort();
    for (const member of this.#members) member.close();
  }
}

/** A member's copy of a host. With `shards`, the member has withheld the samples. */
type MemberHost = PeerRuns["hosts"][number] & { readonly shards?: number };

/** A cursor over the hosts that one member streams. */
class MemberScan {
  readonly nodeId: string;
  /** Descriptions of data that the member knows to be lost. */
  readonly missing: Set<string> = new Set();
  /** Whether the member's stream has ended normally. */
  isFinished = false;
  /** The targets that the first batch has listed. A member that has sent no batch contributes none. */
  targets: PeerRuns["targets"] = [];
  readonly #deps: UnionReaderDeps;
  readonly #reliance: Reliance;
  readonly #batches: AsyncGenerator<PeerRuns, void>;
  #isOpen = true;
  #isFirst = true;
  #hosts: readonly MemberHost[] = [];
  #next = 0;

  constructor(deps: UnionReaderDeps, nodeId: string, request: PeerScanRequest, reliance: Reliance) {
    this.#deps = deps;
    this.nodeId = nodeId;
    this.#reliance = reliance;
    this.#batches = this.#read(request);
  }

  get head(): MemberHost | undefined {
    return this.#hosts[this.#next];
  }

  get needsBatch(): boolean {
    return this.#isOpen && this.#next === this.#hosts.length;
  }

  take(): MemberHost {
    return this.#hosts[this.#next++]!;
  }

  /** Waits for the next batch if the last one is used up. @throws {ReplicationError} if the member fails, which ends its stream */
  async fill(): Promise<void> {
    if (!this.needsBatch) return;
    this.#isOpen = false;
    const { done, value } = await this.#reliance.call(this.nodeId, () => this.#batches.next());
    this.isFinished = done === true;
    if (done === true) return;
    this.#isOpen = true;
    if (this.#isFirst) this.targets = value.targets;
    this.#isFirst = false;
    this.#hosts = value.largeHost ? [...value.hosts, { ...value.largeHost, runs: [] }] : value.hosts;
    this.#next = 0;
    for (const reason of value.missing) this.missing.add(reason);
  }

  close(): void {
    // This is not awaited, because the generator may be blocked until its member replies.
    this.#batches.return().catch(() => {});
  }

  async *#read(request: PeerScanRequest): AsyncGenerator<PeerRuns, void> {
    const { peers, book } = this.#deps;
    for await (const reply of peers(this.nodeId).scan(request)) yield valueIn(reply, book);
  }
}
