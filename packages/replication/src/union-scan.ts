import type { HostRuns, SampleSelector } from "@mon/store";
import { callWithin, valueIn } from "./call.ts";
import { CopyJoiner } from "./copy-joiner.ts";
import { ReplicationError } from "./errors.ts";
import type { PeerRuns, PeerScanRequest } from "./peer.ts";
import type { Complain } from "./union-catalogue.ts";
import type { UnionReaderDeps } from "./union-reader.ts";

/** How one scan is read. */
export interface UnionScanOptions {
  readonly timeoutMs: number;
  readonly roundsMax: number;
  /** Resolves when others have run. */
  readonly breathe: () => Promise<void>;
  readonly complain: Complain;
  /** Reads the hosts after an id in another way. It is used when a member cannot answer a scan. */
  readonly selectAfter: (hostId: string) => AsyncIterable<HostRuns>;
}

/**
 * Has every member stream the samples of a selector in order of host id, and folds what they have of each host (R23). It holds one
 * batch of each member at a time. When the ring changes meanwhile, the scan starts again and skips the hosts that it has given.
 */
export async function* unionScan(
  deps: UnionReaderDeps,
  selector: SampleSelector,
  options: UnionScanOptions,
): AsyncGenerator<HostRuns> {
  const { book } = deps;
  const joiner = new CopyJoiner(options.breathe);
  let lastHostId = "";
  for (let round = 1; ; round++) {
    const { epoch, topology } = book;
    const { nodeIds, quorum } = topology.allHolders();
    const ended = new AbortController();
    const request = { epoch, selector: { ...selector, signal: ended.signal } };
    const members = nodeIds.map((nodeId) => new MemberScan(deps, nodeId, request, options.timeoutMs));
    const end = (): void => ended.abort(selector.signal?.reason);
    selector.signal?.addEventListener("abort", end);
    try {
      for (;;) {
        selector.signal?.throwIfAborted();
        if (members.some(({ needsBatch }) => needsBatch)) {
          await Promise.all(members.map((member) => member.fill()));
          continue;
        }
        if (members.some(({ isUnable }) => isUnable)) break;
        if (book.epoch > epoch && round < options.roundsMax) break;
        const hostId = leastHost(members);
        if (hostId === undefined) {
          const losses = members.flatMap(({ loss }) => loss ?? []);
          if (losses.length >= quorum) options.complain(losses);
          return;
        }
        const copies = members.flatMap((member) => (member.head?.hostId === hostId ? [member.take()] : []));
        if (hostId <= lastHostId) continue;
        lastHostId = hostId;
        yield { hostId, runs: await joiner.join(copies.map(({ runs }) => runs)), missing: [] };
      }
    } finally {
      selector.signal?.removeEventListener("abort", end);
      end();
      for (const member of members) member.close();
    }
    if (members.some(({ isUnable }) => isUnable)) return yield* options.selectAfter(lastHostId);
  }
}

type MemberHost = PeerRuns["hosts"][number];

/** The hosts of one member, one after another. */
class MemberScan {
  /** Whether the member may have further batches. */
  isOpen = true;
  /** Whether it does not support scans. */
  isUnable = false;
  readonly #deps: UnionReaderDeps;
  readonly #nodeId: string;
  readonly #timeoutMs: number;
  readonly #batches: AsyncGenerator<PeerRuns | undefined, void>;
  readonly #missing = new Set<string>();
  #hosts: readonly MemberHost[] = [];
  #next = 0;

  constructor(deps: UnionReaderDeps, nodeId: string, request: PeerScanRequest, timeoutMs: number) {
    this.#deps = deps;
    this.#nodeId = nodeId;
    this.#timeoutMs = timeoutMs;
    this.#batches = this.#read(request);
  }

  get head(): MemberHost | undefined {
    return this.#hosts[this.#next];
  }

  get needsBatch(): boolean {
    return this.isOpen && this.#next === this.#hosts.length;
  }

  /** Why its answer is incomplete, if it is. What a member with a loss does have is folded in nevertheless. */
  get loss(): string | undefined {
    return this.#missing.size === 0 ? undefined : `${this.#nodeId}: ${[...this.#missing].join("; ")}`;
  }

  take(): MemberHost {
    return this.#hosts[this.#next++]!;
  }

  /** Waits for the next batch, if the last one is used up. A failure ends the member's answer. */
  async fill(): Promise<void> {
    if (!this.needsBatch) return;
    try {
      const { done, value } = await callWithin(this.#deps.clock, this.#timeoutMs, () => this.#batches.next());
      if (done === true || value === undefined) {
        this.isOpen = false;
        this.isUnable = done !== true;
        return;
      }
      this.#hosts = value.hosts;
      this.#next = 0;
      for (const reason of value.missing) this.#missing.add(reason);
    } catch (error) {
      this.isOpen = false;
      this.#missing.add(ReplicationError.from(error).message);
    }
  }

  close(): void {
    // It may still be waiting for its member, and ends when that answers.
    this.#batches.return().catch(() => {});
  }

  async *#read(request: PeerScanRequest): AsyncGenerator<PeerRuns | undefined, void> {
    const { peers, book } = this.#deps;
    const replies = peers(this.#nodeId).scan?.(request);
    if (replies === undefined) yield undefined;
    else for await (const reply of replies) yield valueIn(reply, book);
  }
}

function leastHost(members: readonly MemberScan[]): string | undefined {
  let least: string | undefined;
  for (const { head } of members)
    if (head !== undefined && (least === undefined || head.hostId < least)) least = head.hostId;
  return least;
}
