import type { HostRuns, SampleSelector } from "@mon/store";
import { areJoinable } from "./block-digests.ts";
import { callWithin, valueIn } from "./call.ts";
import { CopyJoiner } from "./copy-joiner.ts";
import { ReplicationError } from "./errors.ts";
import type { DigestRequest, PeerRuns, PeerScanRequest } from "./peer.ts";
import type { Complain } from "./union-catalogue.ts";
import type { UnionReaderDeps } from "./union-reader-deps.ts";

/** How one scan is read. */
export interface UnionScanOptions {
  readonly timeoutMs: number;
  readonly roundsMax: number;
  /** Yields to the event loop. */
  readonly breathe: () => Promise<void>;
  readonly complain: Complain;
  /** Lets members send a checksum for blocks whose samples another member sends. If undefined, all send all their samples. */
  readonly digests: Omit<DigestRequest, "nodeId"> | undefined;
  /** The fallback for the hosts after `hostId`, used when a member does not support scans. */
  readonly selectAfter: (hostId: string) => AsyncIterable<HostRuns>;
}

/**
 * Has every member stream the samples of a selector in order of host id, and merges their copies of each host (R23). It buffers
 * one batch for each member.
 *
 * At first, only one owner sends the samples of a block, and the others send a digest. If the digests differ or the ring changes,
 * the scan restarts and skips the hosts that it has already yielded. After a digest mismatch, all members send all their
 * samples, without a reduction.
 */
export async function* unionScan(
  deps: UnionReaderDeps,
  selector: SampleSelector,
  options: UnionScanOptions,
): AsyncGenerator<HostRuns> {
  const { book } = deps;
  const joiner = new CopyJoiner(options.breathe);
  /** The members that have failed, with the reason. They are not waited for again. */
  const failures = new Map<string, string>();
  let { digests } = options;
  let roundsLeft = options.roundsMax;
  let lastHostId = "";
  for (;;) {
    using scan = new Round(deps, selector, { ...options, digests }, failures);
    for (;;) {
      while (scan.needsBatch) await scan.fill();
      selector.signal?.throwIfAborted();
      if (scan.isUnsupported) {
        scan[Symbol.dispose]();
        return yield* options.selectAfter(lastHostId);
      }
      if (book.epoch > scan.epoch && roundsLeft > 1) {
        roundsLeft--;
        failures.clear();
        break;
      }
      const copies = scan.takeHost();
      if (copies.length === 0) return scan.reportLosses();
      const { hostId } = copies[0]!;
      if (hostId <= lastHostId) continue;
      if (digests !== undefined && !areJoinable(copies)) {
        digests = undefined;
        break;
      }
      const targets = lastHostId === "" ? scan.targets() : undefined;
      lastHostId = hostId;
      const parts = copies.flatMap(({ runs }) => (runs.length === 0 ? [] : [runs]));
      let isCurrent = true;
      const release = (): void => {
        if (isCurrent) joiner.reuseMemory();
      };
      yield { hostId, runs: await joiner.join(parts), missing: [], targets, release };
      isCurrent = false;
    }
  }
}

/** One call to each member, under one epoch. */
class Round implements Disposable {
  readonly epoch: number;
  readonly #members: readonly MemberScan[];
  readonly #quorum: number;
  readonly #failures: Map<string, string>;
  readonly #complain: Complain;
  readonly #signal: AbortSignal | undefined;
  readonly #ended = new AbortController();
  readonly #abort = (): void => this.#ended.abort(this.#signal?.reason);

  /** @param failures - members that are not asked; those that fail now are added */
  constructor(
    deps: UnionReaderDeps,
    selector: SampleSelector,
    options: UnionScanOptions,
    failures: Map<string, string>,
  ) {
    const { epoch, topology } = deps.book;
    const { nodeIds, quorum } = topology.allHolders();
    const own = { ...selector, signal: this.#ended.signal };
    this.epoch = epoch;
    this.#quorum = quorum;
    this.#failures = failures;
    this.#complain = options.complain;
    this.#signal = selector.signal;
    this.#signal?.throwIfAborted();
    this.#signal?.addEventListener("abort", this.#abort);
    this.#members = nodeIds
      .filter((nodeId) => !failures.has(nodeId))
      .map((nodeId) => {
        const request = { epoch, selector: own, digests: options.digests && { ...options.digests, nodeId } };
        return new MemberScan(deps, nodeId, request, options.timeoutMs);
      });
  }

  get needsBatch(): boolean {
    return this.#members.some(({ needsBatch }) => needsBatch);
  }

  get isUnsupported(): boolean {
    return this.#members.some(({ isUnsupported }) => isUnsupported);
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
    return least === undefined
      ? []
      : this.#members.filter(({ head }) => head?.hostId === least).map((member) => member.take());
  }

  /** Reports an incomplete result. A member that has lost data counts as absent, although its data was merged. */
  reportLosses(): void {
    const losses = new Map(this.#failures);
    for (const { nodeId, missing } of this.#members)
      if (missing.size > 0 && !losses.has(nodeId)) losses.set(nodeId, [...missing].join("; "));
    if (losses.size >= this.#quorum)
      this.#complain(Array.from(losses, ([nodeId, reason]) => `${nodeId}: ${reason}`));
  }

  [Symbol.dispose](): void {
    this.#signal?.removeEventListener("abort", this.#abort);
    if (this.#members.some(({ isFinished }) => !isFinished)) this.#abort();
    for (const member of this.#members) member.close();
  }
}

type MemberHost = PeerRuns["hosts"][number];

/** A cursor over the hosts that one member streams. */
class MemberScan {
  readonly nodeId: string;
  /** Descriptions of data that the member knows to be lost. */
  readonly missing: Set<string> = new Set();
  /** Whether the member's stream has ended normally. */
  isFinished = false;
  /** Whether the member does not support scans. */
  isUnsupported = false;
  /** The targets that the first batch has listed. A member that has sent no batch contributes none. */
  targets: PeerRuns["targets"] = [];
  readonly #deps: UnionReaderDeps;
  readonly #timeoutMs: number;
  readonly #batches: AsyncGenerator<PeerRuns | undefined, void>;
  #isOpen = true;
  #isFirst = true;
  #hosts: readonly MemberHost[] = [];
  #next = 0;

  constructor(deps: UnionReaderDeps, nodeId: string, request: PeerScanRequest, timeoutMs: number) {
    this.#deps = deps;
    this.nodeId = nodeId;
    this.#timeoutMs = timeoutMs;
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
    const { done, value } = await callWithin(this.#deps.clock, this.#timeoutMs, () => this.#batches.next());
    this.isFinished = done === true;
    this.isUnsupported = done !== true && value === undefined;
    if (done === true || value === undefined) return;
    this.#isOpen = true;
    if (this.#isFirst) this.targets = value.targets;
    this.#isFirst = false;
    this.#hosts = value.hosts;
    this.#next = 0;
    for (const reason of value.missing) this.missing.add(reason);
  }

  close(): void {
    // This is not awaited, because the generator may be blocked until its member replies.
    this.#batches.return().catch(() => {});
  }

  async *#read(request: PeerScanRequest): AsyncGenerator<PeerRuns | undefined, void> {
    const { peers, book } = this.#deps;
    const replies = peers(this.nodeId).scan?.(request);
    if (replies === undefined) yield undefined;
    else for await (const reply of replies) yield valueIn(reply, book);
  }
}
