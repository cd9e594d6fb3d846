import { type Clock, sleep } from "@mon/base/internal";
import type { Fragment, WriteFate } from "@mon/store";
import { payloadBytesOf, type ValueConflict, withStoredValues } from "@mon/store/internal";
import { callWithin } from "./call.ts";
import { judgeConflicts, withConflicts } from "./conflicting-copies.ts";
import { ReplicationError } from "./errors.ts";
import { formerOwnerOf } from "./former-owner.ts";
import { FullMembers } from "./full-members.ts";
import { JoinedWrites } from "./joined-writes.ts";
import type { PeersById } from "./peer.ts";
import { PeerBudgets } from "./peer-budget.ts";
import type { RingView } from "./ring-view.ts";
import { lastDeleteEpochOf } from "./rings.ts";
import { Tally } from "./tally.ts";
import type { Placement, WriteTargets } from "./topology.ts";

export interface CoordinatorDeps {
  readonly book: RingView;
  readonly peers: PeersById;
  /** Whether the failure detector considers a member live. It is also called for this broker. */
  readonly isLive: (nodeId: string) => boolean;
  /**
   * Whether a live member is impaired, or has missed so many heartbeats that it may have stalled. Other members are preferred, and
   * replace it in writes that are in flight. If there is no replacement, the write waits for it. By default no member is overdue.
   */
  readonly isOverdue?: (nodeId: string) => boolean;
  /** Called when a member has not replied in time. */
  readonly timedOut?: ((nodeId: string) => void) | undefined;
  readonly clock: Clock;
  /** The cluster's time, in milliseconds since the Unix epoch. */
  readonly clusterTimeMs: () => number;
  /** Waits for further writes to the same member, which then share one message. By default only for one microtask. */
  readonly gather?: () => Promise<void>;
  /** Called for a fragment that is written with too few copies, because too few members are live. */
  readonly underReplicated?: (fragment: Fragment) => void;
}

export interface CoordinatorOptions {
  /** How long to wait for a peer, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number;
  /** Maximum bytes in flight to one peer. Further writes to that peer fail at once. Default 8 MiB. */
  readonly peerBytesMax?: number;
  /** Maximum rounds of one write. Each round uses the epochs and failures that the previous one found. Default 3. */
  readonly roundsMax?: number;
  /**
   * How long to wait before a round for which too few members are live, in milliseconds. Default 600, slightly more than the
   * heartbeat interval, so that members that have returned are detected. A longer wait delays the error for writers.
   */
  readonly gatherMs?: number;
  /** The retry delay that is suggested to callers, in milliseconds. Default 1,000. */
  readonly retryDelayMs?: number;
}

/** A fragment on its way to one member. */
interface Part {
  readonly fragment: Fragment;
  readonly tally: Tally;
  /** The members that get what this member has admitted, once it has replied. */
  readonly followerIds?: readonly string[];
}

/** How often a writer checks whether a member that it waits for is overdue, in milliseconds. */
const checkMs = 100;

/** Placeholder targets for a fragment for which too few members are live. */
const noTargets = { nodeIds: [""], quorum: 1 };

/**
 * Replicates fragments (R21). Each fragment is sent in parallel to its live owners and their substitutes, and is
 * acknowledged as soon as a majority has it on disk. With fewer live members there are fewer copies, down to that majority. In a
 * cluster of two, one member continues alone. Under a ring with a zone quorum, the majority must be in two zones.
 *
 * All acknowledgements of a round must be from one epoch. The round is repeated if a peer has a newer epoch (R22), or without a
 * member that is unavailable, or that has stalled and can be replaced. A fragment with too few live members waits for the next
 * heartbeats, and then fails with a retryable result.
 *
 * An owner whose memory is full gets a fragment first, and the other members get only the samples that it has admitted. Each would
 * otherwise fill its memory with other series, of which few have all their copies, and repair would then give every owner all of them.
 */
export class Coordinator {
  readonly #deps: CoordinatorDeps;
  readonly #timeoutMs: number;
  readonly #roundsMax: number;
  readonly #gatherMs: number;
  readonly #retryDelayMs: number;
  readonly #budgets: PeerBudgets;
  readonly #writes: JoinedWrites;
  readonly #full: FullMembers;
  /** The time since which there have been fewer live members than copies, or undefined while there are enough. */
  #shortSinceMs: number | undefined;

  constructor(deps: CoordinatorDeps, options: CoordinatorOptions = {}) {
    this.#deps = deps;
    this.#writes = new JoinedWrites(
      (nodeId, request) => deps.peers(nodeId).write(request),
      deps.gather ?? (async () => {}),
    );
    this.#full = new FullMembers(deps.clock);
    this.#timeoutMs = options.timeoutMs ?? 5_000;
    this.#roundsMax = options.roundsMax ?? 3;
    this.#gatherMs = options.gatherMs ?? 600;
    this.#retryDelayMs = options.retryDelayMs ?? 1_000;
    this.#budgets = new PeerBudgets(options.peerBytesMax ?? 8 * 1024 * 1024);
  }

  /**
   * Writes fragments. The failure of a fragment is reported in its result, and never rejects the promise.
   *
   * @param fragments - must not change until `timeoutMs` after this has resolved: they may still be on their way to slow peers
   * @param forwardedEpochs - for a fragment that another broker has forwarded, that broker's epoch. It may have stopped waiting, and have
   * acknowledged a write of its own, so the fragment is not written after a later delete (P9)
   * @returns one result for each fragment, in order, as from `Appender.write`; `copies` counts the copies confirmed so far
   */
  async write(
    fragments: readonly Fragment[],
    forwardedEpochs: readonly (number | undefined)[] = [],
  ): Promise<readonly WriteFate[]> {
    if (this.#deps.book.rings.change === undefined) return await this.#write(fragments, forwardedEpochs);
    const conflicts = await this.#askFormerOwners(fragments, forwardedEpochs);
    const corrected = fragments.map((fragment, at) =>
      conflicts[at]?.length
        ? { ...withStoredValues(fragment, conflicts[at]), conflictCheck: fragment.conflictCheck }
        : fragment,
    );
    const fates = await this.#write(corrected, forwardedEpochs);
    const overruled: number[] = [];
    for (const [at, fate] of fates.entries()) {
      if (conflicts[at] === undefined || fate.status !== "stored" || fate.conflicts === undefined) continue;
      // The former owner has all values of the corrected fragment, so it counts as a copy that has kept none out.
      const judged = judgeConflicts([[], fate.conflicts]);
      fates[at] = { ...fate, conflicts: judged.conflicts };
      if (judged.isOverruled) overruled.push(at);
    }
    if (overruled.length > 0) await this.#writeUnchecked(corrected, forwardedEpochs, overruled, fates);
    return fates.map((fate, at) => withConflicts(fate, conflicts[at]));
  }

  /**
   * Writes fragments to their {@link formerOwnerOf | former owners}.
   *
   * @returns for each fragment, the values that this owner has kept out; undefined if no former owner has stored it
   */
  async #askFormerOwners(
    fragments: readonly Fragment[],
    forwardedEpochs: readonly (number | undefined)[],
  ): Promise<readonly (readonly ValueConflict[] | undefined)[]> {
    const { book, clusterTimeMs, isLive, isOverdue } = this.#deps;
    const nowMs = clusterTimeMs();
    const isFit = (nodeId: string): boolean => isLive(nodeId) && isOverdue?.(nodeId) !== true;
    const byTarget = new Map<string, Part[]>();
    const tallies = fragments.map((fragment, at) => {
      const nodeId = formerOwnerOf(fragment, book, isFit, nowMs);
      if (nodeId === undefined || this.#isVoid(forwardedEpochs[at])) return undefined;
      const tally = new Tally([{ nodeIds: [nodeId], quorum: 1 }]);
      addPart(byTarget, [nodeId], { fragment, tally });
      return tally;
    });
    await Promise.all(Array.from(byTarget, ([id, parts]) => this.#send(id, book.epoch, parts, new Set())));
    return tallies.map((tally) => {
      const fate = tally?.fate;
      return fate?.status === "stored" ? (fate.conflicts ?? []) : undefined;
    });
  }

  #isVoid(forwardedEpoch: number | undefined): boolean {
    return forwardedEpoch !== undefined && forwardedEpoch < lastDeleteEpochOf(this.#deps.book.rings);
  }

  async #write(
    fragments: readonly Fragment[],
    forwardedEpochs: readonly (number | undefined)[],
  ): Promise<WriteFate[]> {
    const results: WriteFate[] = [];
    const absent = new Set<string>();
    const overruled: number[] = [];
    let open = fragments.map((_, index) => index);
    await this.#waitForMembers(fragments);
    for (let round = 0; round < this.#roundsMax && open.length > 0; round++) {
      if (round > 0 && open.some((index) => this.#targetsOf(fragments[index]!, absent) === undefined))
        await sleep(this.#deps.clock, this.#gatherMs);
      const isVoid = (index: number): boolean => this.#isVoid(forwardedEpochs[index]);
      for (const index of open.filter(isVoid))
        results[index] = this.#retry("a delete has begun since it was forwarded");
      open = open.filter((index) => !isVoid(index));
      const tallies = await this.#round(
        open.map((index) => fragments[index]!),
        absent,
      );
      for (const [at, index] of open.entries()) results[index] = tallies[at]!.fate;
      for (const [at, index] of open.entries()) if (tallies[at]!.isOverruled) overruled.push(index);
      open = open.filter((_, at) => tallies[at]!.mayRepeat);
    }
    if (overruled.length > 0) await this.#writeUnchecked(fragments, forwardedEpochs, overruled, results);
    return results;
  }

  /** Gives all copies the values that only some of them have accepted, and updates the results of these fragments. */
  async #writeUnchecked(
    fragments: readonly Fragment[],
    forwardedEpochs: readonly (number | undefined)[],
    indexes: readonly number[],
    results: WriteFate[],
  ): Promise<void> {
    const conflicts = indexes.map((index) => {
      const result = results[index]!;
      return result.status === "stored" ? result.conflicts : undefined;
    });
    const fates = await this.#write(
      indexes.map((index, at) => ({
        ...withStoredValues(fragments[index]!, conflicts[at]),
        conflictCheck: undefined,
      })),
      indexes.map((index) => forwardedEpochs[index]),
    );
    for (const [at, fate] of fates.entries()) results[indexes[at]!] = withConflicts(fate, conflicts[at]);
  }

  /** Waits for the next heartbeats if a member has just failed or is not storing yet, to avoid writing too few copies. */
  async #waitForMembers(fragments: readonly Fragment[]): Promise<void> {
    const { book, clock, isLive } = this.#deps;
    const isShort =
      !book.topology.allHolders().nodeIds.every(isLive) &&
      fragments.some((fragment) => !hasAllCopies(this.#targetsOf(fragment, new Set())));
    if (!isShort) {
      this.#shortSinceMs = undefined;
      return;
    }
    this.#shortSinceMs ??= clock.now();
    const leftMs = this.#shortSinceMs + this.#gatherMs - clock.now();
    if (leftMs > 0) await sleep(clock, leftMs);
  }

  /** Sends fragments once, skipping `absent` members. Resolves when all results are decided, even if some replies are pending. */
  #round(fragments: readonly Fragment[], absent: Set<string>): Promise<readonly Tally[]> {
    const { topology } = this.#deps.book;
    const tallies: Tally[] = [];
    const fullIds = this.#full.current();
    const byTarget = new Map<string, Part[]>();
    for (const fragment of fragments) {
      const targets = this.#targetsOf(fragment, absent);
      const tally = new Tally(targets ?? [noTargets]);
      tallies.push(tally);
      if (targets === undefined) {
        const where = topology.forWrites.zoneOf === undefined ? "" : " in two zones";
        tally.addAbsent("", this.#retry(`too few brokers answer to store it${where}`));
        continue;
      }
      if (targets.some(({ missing }) => missing > 0)) this.#deps.underReplicated?.(fragment);
      const nodeIds = [...new Set(targets.flatMap((each) => each.nodeIds))];
      const firstId = fullOwnerOf(fragment, nodeIds, fullIds, topology.forWrites);
      if (firstId === undefined) addPart(byTarget, nodeIds, { fragment, tally });
      else
        addPart(byTarget, [firstId], {
          fragment,
          tally,
          followerIds: nodeIds.filter((id) => id !== firstId),
        });
    }
    return new Promise((resolve, reject) => {
      let isOver = false;
      const check = (): void => {
        if (isOver || !tallies.every(({ isDecided }) => isDecided)) return;
        isOver = true;
        resolve(tallies);
      };
      const sendAll = (partsByTarget: ReadonlyMap<string, readonly Part[]>): void => {
        for (const [target, parts] of partsByTarget)
          this.#send(target, topology.epoch, parts, absent)
            .then(() => sendAll(followingParts(parts)))
            .catch(reject);
        check();
      };
      sendAll(byTarget);
    });
  }

  /** Returns the members that should receive a fragment now, or undefined if too few are live. */
  #targetsOf(
    { hostId, timestampMs }: Fragment,
    absent: ReadonlySet<string>,
  ): readonly WriteTargets[] | undefined {
    const { book, isLive, isOverdue } = this.#deps;
    const isAvailable = (nodeId: string): boolean => !absent.has(nodeId) && isLive(nodeId);
    const targetsIn = (isEligible: (nodeId: string) => boolean): readonly WriteTargets[] | undefined =>
      book.topology.targets(hostId, timestampMs, isEligible);
    if (isOverdue === undefined) return targetsIn(isAvailable);
    const prompt = targetsIn((nodeId) => isAvailable(nodeId) && !isOverdue(nodeId));
    return hasAllCopies(prompt) ? prompt : targetsIn(isAvailable);
  }

  /** Waits for the reply of a member. @throws {ReplicationError} if the call fails, or the member is overdue and can be replaced */
  #reply<Reply>(
    target: string,
    call: () => Promise<Reply>,
    parts: readonly Part[],
    absent: ReadonlySet<string>,
  ): Promise<Reply> {
    const { clock, isOverdue, timedOut } = this.#deps;
    const reply = callWithin(clock, this.#timeoutMs, call, () => timedOut?.(target));
    if (isOverdue === undefined) return reply;
    return new Promise((resolve, reject) => {
      const check = (): void => {
        const others = new Set([...absent, target]);
        if (
          isOverdue(target) &&
          parts.every(({ fragment }) => hasAllCopies(this.#targetsOf(fragment, others)))
        ) {
          reject(new ReplicationError("REPLICATION_PEER_UNAVAILABLE", "it has stalled or is impaired"));
          return;
        }
        timer = clock.setTimeout(check, checkMs);
      };
      let timer = clock.setTimeout(check, checkMs);
      reply.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  /** Sends a peer its fragments and tallies the results. An unavailable peer is added to `absent`. Never rejects. */
  async #send(target: string, epoch: number, parts: readonly Part[], absent: Set<string>): Promise<void> {
    const bytes = parts.reduce((sum, { fragment }) => sum + payloadBytesOf(fragment), 0);
    if (!this.#budgets.take(target, bytes)) {
      // The fragments are not redirected, because the load that overwhelms this member would soon overwhelm the next one.
      for (const { tally } of parts)
        tally.add(target, this.#retry(`${target} is too slow: too many bytes are in flight to it`));
      return;
    }
    const { book } = this.#deps;
    try {
      const fragments = parts.map(({ fragment }) => fragment);
      const write = () => this.#writes.write(target, { epoch, fragments });
      const reply = await this.#reply(target, write, parts, absent);
      if (reply.status === "ok") {
        this.#full.note(target, reply.value);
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
      // A timeout has used up the writer's time, so the write is not repeated in another round.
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

/**
 * Returns the target that decides which series of a fragment are admitted, if one is full. The order of the owners is the same for all
 * coordinators. A substitute never decides, because its lack of room must not keep samples from an owner.
 */
function fullOwnerOf(
  { hostId, timestampMs }: Fragment,
  targetIds: readonly string[],
  fullIds: readonly string[],
  placement: Placement,
): string | undefined {
  if (fullIds.length === 0) return undefined;
  return placement.owners(hostId, timestampMs).find((id) => fullIds.includes(id) && targetIds.includes(id));
}

/** Returns, by member, what is to be sent after a member has replied to some parts, or has failed. */
function followingParts(parts: readonly Part[]): Map<string, Part[]> {
  const byTarget = new Map<string, Part[]>();
  for (const { fragment: whole, tally, followerIds } of parts) {
    if (followerIds === undefined || followerIds.length === 0) continue;
    const fragment = tally.narrow(whole);
    if (fragment !== undefined) addPart(byTarget, followerIds, { fragment, tally });
  }
  return byTarget;
}

function addPart(byTarget: Map<string, Part[]>, nodeIds: readonly string[], part: Part): void {
  for (const nodeId of nodeIds) {
    const parts = byTarget.get(nodeId);
    if (parts === undefined) byTarget.set(nodeId, [part]);
    else parts.push(part);
  }
}

/** Whether there is a member for every required copy. */
function hasAllCopies(targets: readonly WriteTargets[] | undefined): boolean {
  return targets?.every(({ missing }) => missing === 0) === true;
}
