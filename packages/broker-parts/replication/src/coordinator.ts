import { type Clock, sleep } from "@mon/base";
import type { Fragment, WriteFate } from "@mon/store";
import { callWithin } from "./call.ts";
import { ReplicationError } from "./errors.ts";
import type { PeersById } from "./peer.ts";
import { PeerBudgets } from "./peer-budget.ts";
import type { RingView } from "./ring-view.ts";
import { Tally } from "./tally.ts";
import type { WriteTargets } from "./topology.ts";

export interface CoordinatorDeps {
  readonly book: RingView;
  readonly peers: PeersById;
  /** Whether a member is thought to answer, this broker included; by the failure detector. */
  readonly isLive: (nodeId: string) => boolean;
  /**
   * Whether a live member has been silent for so long that its process may have stalled. Other members are preferred, and replace it in
   * writes that are under way; without others the writer waits for it. Default: none is.
   */
  readonly isOverdue?: (nodeId: string) => boolean;
  readonly clock: Clock;
  /** Called with a fragment that is sent to fewer members than it should have copies, because no more are live. */
  readonly underReplicated?: (fragment: Fragment) => void;
}

export interface CoordinatorOptions {
  /** How long to wait for a peer, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number;
  /** Bytes under way to one peer at most; more fail for that peer at once. Default 8 MiB. */
  readonly peerBytesMax?: number;
  /** Rounds before the caller has to retry; each uses what the last has learnt of epochs and absent members. Default 3. */
  readonly roundsMax?: number;
  /**
   * How long to wait before a round for which too few members are live, in milliseconds. Default 600, somewhat more than a
   * heartbeat: returned members are known by then. With a longer wait, writers learn later that there are too few.
   */
  readonly gatherMs?: number;
  /** When callers should retry, in milliseconds. Default 1,000. */
  readonly retryDelayMs?: number;
}

/** How often a writer checks whether a member that it waits for is overdue, in milliseconds. */
const checkMs = 100;

/** For a fragment that has too few live members to go to. */
const noTargets = { nodeIds: [""], quorum: 1 };

/**
 * Writes the copies of fragments (R21): to the first live members of each one's preference list, in parallel, acknowledged as soon
 * as a majority has it on disk. With fewer live members there are fewer copies, down to that majority; one of two members continues
 * alone. A round counts under one epoch only. It is repeated under a newer epoch when a peer has one (R22), and without a member that
 * does not answer, or has stalled while another can replace it. A fragment with too few live members waits for the next heartbeats,
 * and then fails, retryably.
 */
export class Coordinator {
  readonly #deps: CoordinatorDeps;
  readonly #timeoutMs: number;
  readonly #roundsMax: number;
  readonly #gatherMs: number;
  readonly #retryDelayMs: number;
  readonly #budgets: PeerBudgets;
  /** Since when there have been fewer live members than copies; undefined while there are enough. */
  #shortSinceMs: number | undefined;

  constructor(deps: CoordinatorDeps, options: CoordinatorOptions = {}) {
    this.#deps = deps;
    this.#timeoutMs = options.timeoutMs ?? 5_000;
    this.#roundsMax = options.roundsMax ?? 3;
    this.#gatherMs = options.gatherMs ?? 600;
    this.#retryDelayMs = options.retryDelayMs ?? 1_000;
    this.#budgets = new PeerBudgets(options.peerBytesMax ?? 8 * 1024 * 1024);
  }

  /**
   * Writes fragments. Never rejects for what becomes of one of them.
   *
   * @param fragments - must not change until `timeoutMs` after this has resolved: they may still be on their way to slow peers
   * @returns one fate for each, in order, as `MetricStore.write` gives them; `copies` is what was reached by then
   */
  async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    const fates: WriteFate[] = [];
    const absent = new Set<string>();
    let open = fragments.map((_, index) => index);
    await this.#gather(fragments);
    for (let round = 0; round < this.#roundsMax && open.length > 0; round++) {
      if (round > 0 && open.some((index) => this.#targetsOf(fragments[index]!, absent) === undefined))
        await sleep(this.#deps.clock, this.#gatherMs);
      const tallies = await this.#round(
        open.map((index) => fragments[index]!),
        absent,
      );
      for (const [at, index] of open.entries()) fates[index] = tallies[at]!.fate;
      open = open.filter((_, at) => tallies[at]!.mayRepeat);
    }
    return fates;
  }

  /** Waits for the next heartbeats when a member has just gone, or does not store yet, so that fewer copies are the last resort. */
  async #gather(fragments: readonly Fragment[]): Promise<void> {
    const { book, clock, isLive } = this.#deps;
    const isShort =
      !book.topology.allHolders().nodeIds.every(isLive) &&
      fragments.some((fragment) => !isWhole(this.#targetsOf(fragment, new Set())));
    if (!isShort) {
      this.#shortSinceMs = undefined;
      return;
    }
    this.#shortSinceMs ??= clock.now();
    const leftMs = this.#shortSinceMs + this.#gatherMs - clock.now();
    if (leftMs > 0) await sleep(clock, leftMs);
  }

  /** Sends fragments once, to no `absent` member. Resolves when all fates are decided, even if some members have not answered. */
  #round(fragments: readonly Fragment[], absent: Set<string>): Promise<readonly Tally[]> {
    const { topology } = this.#deps.book;
    const tallies: Tally[] = [];
    const byTarget = new Map<string, number[]>();
    for (const [index, fragment] of fragments.entries()) {
      const targets = this.#targetsOf(fragment, absent);
      tallies.push(new Tally(targets ?? [noTargets]));
      if (targets === undefined) {
        tallies[index]!.addAbsent("", this.#retry("too few brokers answer to store it"));
      }
      if (targets?.some(({ missing }) => missing > 0)) this.#deps.underReplicated?.(fragment);
      for (const nodeId of new Set(targets?.flatMap(({ nodeIds }) => nodeIds))) {
        const mine = byTarget.get(nodeId) ?? [];
        byTarget.set(nodeId, mine);
        mine.push(index);
      }
    }
    return new Promise((resolve) => {
      let isOver = false;
      const check = (): void => {
        if (isOver || !tallies.every(({ isDecided }) => isDecided)) return;
        isOver = true;
        resolve(tallies);
      };
      for (const [target, indices] of byTarget) {
        const parts = indices.map((index) => ({ fragment: fragments[index]!, tally: tallies[index]! }));
        void this.#send(target, topology.epoch, parts, absent).then(check);
      }
      check();
    });
  }

  /** Where a fragment goes now; undefined when too few members are live. */
  #targetsOf(
    { hostId, timestampMs }: Fragment,
    absent: ReadonlySet<string>,
  ): readonly WriteTargets[] | undefined {
    const { book, isLive, isOverdue } = this.#deps;
    const isThere = (nodeId: string): boolean => !absent.has(nodeId) && isLive(nodeId);
    const targetsIn = (isMeant: (nodeId: string) => boolean): readonly WriteTargets[] | undefined =>
      book.topology.targets(hostId, timestampMs, isMeant);
    if (isOverdue === undefined) return targetsIn(isThere);
    const prompt = targetsIn((nodeId) => isThere(nodeId) && !isOverdue(nodeId));
    return isWhole(prompt) ? prompt : targetsIn(isThere);
  }

  /** The answer of a member. @throws {ReplicationError} when there is none, or it is overdue and can be replaced */
  #reply<Reply>(
    target: string,
    call: () => Promise<Reply>,
    parts: readonly { fragment: Fragment }[],
    absent: ReadonlySet<string>,
  ): Promise<Reply> {
    const { clock, isOverdue } = this.#deps;
    const reply = callWithin(clock, this.#timeoutMs, call);
    if (isOverdue === undefined) return reply;
    return new Promise((resolve, reject) => {
      const check = (): void => {
        const others = new Set([...absent, target]);
        if (isOverdue(target) && parts.every(({ fragment }) => isWhole(this.#targetsOf(fragment, others)))) {
          reject(new ReplicationError("REPLICATION_PEER_UNAVAILABLE", "it does not answer heartbeats"));
          return;
        }
        timer = clock.setTimeout(check, checkMs);
      };
      let timer = clock.setTimeout(check, checkMs);
      reply.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  /** Sends a peer its fragments, and counts its answer for each. Adds it to `absent` when it does not answer. Never rejects. */
  async #send(
    target: string,
    epoch: number,
    parts: readonly { fragment: Fragment; tally: Tally }[],
    absent: Set<string>,
  ): Promise<void> {
    const bytes = parts.reduce((sum, { fragment }) => sum + fragment.bytes.length, 0);
    if (!this.#budgets.take(target, bytes)) {
      // Another member does not get them instead: what one is too slow for would soon be too much for the next.
      for (const { tally } of parts)
        tally.add(target, this.#retry(`${target} is too slow: too many bytes are under way to it`));
      return;
    }
    const { book, peers } = this.#deps;
    try {
      const fragments = parts.map(({ fragment }) => fragment);
      const write = () => peers(target).write({ epoch, fragments });
      const reply = await this.#reply(target, write, parts, absent);
      if (reply.status === "ok") {
        const silent = this.#retry(`${target} did not answer for this report`);
        for (const [index, { tally }] of parts.entries()) tally.add(target, reply.value[index] ?? silent);
        return;
      }
      if (reply.status === "wrongEpoch") book.learn(reply.rings);
      else absent.add(target);
      const reason = reply.status === "wrongEpoch" ? `is on epoch ${reply.epoch}` : reply.reason;
      for (const { tally } of parts) tally.addAbsent(target, this.#retry(`${target}: ${reason}`));
    } catch (error) {
      const { code, message } = ReplicationError.from(error);
      const fate = this.#retry(`${target}: ${message}`);
      // The time of the writer is over.
      if (code === "REPLICATION_PEER_SILENT") {
        for (const { tally } of parts) tally.add(target, fate);
        return;
      }
      absent.add(target);
      for (const { tally } of parts) tally.addAbsent(target, fate);
    } finally {
      this.#budgets.giveBack(target, bytes);
    }
  }

  #retry(reason: string): Extract<WriteFate, { status: "retry" }> {
    return { status: "retry", reason, retryDelayMs: this.#retryDelayMs };
  }
}

/** Whether there are as many members as there are to be copies. */
function isWhole(targets: readonly WriteTargets[] | undefined): boolean {
  return targets?.every(({ missing }) => missing === 0) === true;
}
