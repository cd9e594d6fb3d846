import { randomBytes } from "node:crypto";
import { Code, ConnectError } from "@connectrpc/connect";
import { applyCommand, type ClusterCommand, encodeCommand } from "@mon/cluster";
import { Topology } from "@mon/replication";
import { type Logger, pause, Recurring } from "@mon/runtime";
import { answered } from "@mon/shared-state";
import type { Deletion } from "@mon/store";
import type { ClusterMember } from "../cluster-member.ts";

/** What deletes need of the cluster. */
interface DeletingCluster extends Pick<ClusterMember, "nodeId" | "state"> {
  readonly consensus: Pick<ClusterMember["consensus"], "read" | "propose">;
  readonly peers: Pick<ClusterMember["peers"], "isHeard" | "impairmentOf">;
}

export interface ClusterDeletesDeps {
  readonly cluster: DeletingCluster;
  /** Applies the deletes to a store that has copies. It returns the epoch of the last one that the store has applied. */
  readonly replication: { applyDeletes(): Promise<number> } | undefined;
  /** Deletes from any other store: the one that all members share, or this broker's in memory. */
  readonly deleteFromStore: (deletion: Deletion) => Promise<void>;
  /** Called after a delete, by any member. It clears the caches, so that the same samples can be written again (R9). */
  readonly deleted: () => void;
  /** Returns the cluster's time. */
  readonly now: () => number;
  readonly logger: Logger;
}

/** How long the cluster may take to agree, and how long a delete waits for members that answer but have not applied it. */
const agreeTimeoutMs = 5_000;
const applyTimeoutMs = 60_000;
/** How often a failed step is retried, and how often a delete polls for confirmations. */
const stepPeriodMs = 250;
const checkPeriodMs = 20;
/**
 * How often the members are notified during a long delete from a shared store. Their canaries would otherwise report the deleted
 * samples as lost, after two checks that are a minute apart.
 */
const noticePeriodMs = 45_000;

/**
 * Runs this broker's part of cluster-wide deletes: it proposes those that it receives, and applies and confirms all committed
 * ones.
 *
 * When brokers have their own stores, every member applies a committed delete. With a shared store, the broker that received the
 * request deletes the data, and the committed delete only makes the members clear their caches.
 */
export class ClusterDeletes {
  readonly #deps: ClusterDeletesDeps;
  readonly #stepping: Recurring = new Recurring((signal) => this.#step(signal), stepPeriodMs);
  /** The epoch of the last delete that this process knows to be applied. */
  #appliedEpoch = 0;
  #lastFailure: string | undefined;

  constructor(deps: ClusterDeletesDeps) {
    this.#deps = deps;
  }

  /** To be called with each new state of the cluster, and after the start. */
  follow(): void {
    this.#stepping.wake();
  }

  async stop(): Promise<void> {
    await this.#stepping.stop();
  }

  /** @throws {ConnectError} when the cluster would refuse the delete, or has no majority */
  async check(deletion: Deletion): Promise<void> {
    await answered(async () => {
      const state = await this.#deps.cluster.consensus
        .read({ signal: AbortSignal.timeout(agreeTimeoutMs) })
        .catch(noMajority);
      const command = this.#commandOf(deletion);
      encodeCommand(command);
      applyCommand(state, command);
    });
  }

  /**
   * Deletes samples on all members.
   *
   * @param signal - ends the wait for the members
   * @returns the members that have not applied it yet; they will before they use their store again
   * @throws {ConnectError} as {@link check}; StoreError when a shared store fails
   */
  async delete(deletion: Deletion, signal: AbortSignal): Promise<readonly string[]> {
    const { cluster, deleteFromStore } = this.#deps;
    await this.check(deletion);
    if (cluster.state.scope === "local") return await this.#agree(this.#bounded(deletion), signal);
    const notice = { selectors: [], range: deletion.range };
    const notifying = setInterval(() => this.#agree(notice, signal).catch(() => {}), noticePeriodMs);
    try {
      await deleteFromStore(deletion).finally(() => clearInterval(notifying));
    } catch (error) {
      // Some samples may be gone, so the caches are cleared all the same.
      await this.#agree(notice, signal).catch(() => {});
      throw error;
    }
    await this.#agree(notice, signal);
    // No member is pending, because those that are down have no caches to clear.
    return [];
  }

  /**
   * Limits a delete to the past if a quorum of members is unreachable. Those members can still acknowledge reports under the old
   * epoch, and the delete must not remove these newer samples.
   */
  #bounded(deletion: Deletion): Deletion {
    const { cluster, now } = this.#deps;
    const { nodeIds, quorum } = new Topology(cluster.state).allHolders();
    if (nodeIds.filter((id) => !this.#isWorking(id)).length < quorum) return deletion;
    const { startMs, endMs } = deletion.range;
    return { ...deletion, range: { startMs, endMs: Math.min(endMs, Math.floor(now())) } };
  }

  async #agree(deletion: Deletion, signal: AbortSignal): Promise<readonly string[]> {
    const { cluster } = this.#deps;
    const command = this.#commandOf(deletion);
    await answered(() =>
      cluster.consensus.propose(command, { signal: AbortSignal.timeout(agreeTimeoutMs) }).catch(noMajority),
    );
    const waiting = AbortSignal.any([signal, AbortSignal.timeout(applyTimeoutMs)]);
    for (;;) {
      const { deletes, members } = cluster.state;
      const all = deletes?.kept.find(({ id }) => id === command.id)?.pending ?? [...members.keys()];
      const pending = all.filter((id) => members.has(id));
      if (waiting.aborted || !pending.some((id) => this.#isWorking(id))) return pending;
      await pause(checkPeriodMs, waiting);
    }
  }

  #commandOf(deletion: Deletion): Extract<ClusterCommand, { kind: "delete" }> {
    return {
      kind: "delete",
      id: randomBytes(8).toString("hex"),
      deletion,
      atMs: Math.floor(this.#deps.now()),
    };
  }

  #isWorking(nodeId: string): boolean {
    const { cluster } = this.#deps;
    return (
      nodeId === cluster.nodeId ||
      (cluster.peers.isHeard(nodeId) && cluster.peers.impairmentOf(nodeId) === undefined)
    );
  }

  async #step(stopped: AbortSignal): Promise<void> {
    const { cluster, replication, deleted, now, logger } = this.#deps;
    const { nodeId } = cluster;
    try {
      const epoch = await (replication?.applyDeletes() ?? this.#applyWithoutCopies());
      if (epoch > this.#appliedEpoch) deleted();
      this.#appliedEpoch = epoch;
      this.#lastFailure = undefined;
    } catch (error) {
      if (!stopped.aborted && String(error) !== this.#lastFailure)
        logger.error({ err: error }, "could not apply the cluster's deletes");
      this.#lastFailure = String(error);
    }
    const epoch = this.#appliedEpoch;
    if (!cluster.state.deletes?.kept.some((one) => one.epoch <= epoch && one.pending.includes(nodeId)))
      return;
    const signal = AbortSignal.any([stopped, AbortSignal.timeout(agreeTimeoutMs)]);
    await cluster.consensus
      .propose({ kind: "deleted", epoch, nodeId, atMs: Math.floor(now()) }, { signal })
      .then(
        () => logger.info({ epoch }, "applied a delete"),
        (error: unknown) => logger.debug({ err: error }, "could not confirm a delete yet"),
      );
  }

  async #applyWithoutCopies(): Promise<number> {
    const { cluster, deleteFromStore } = this.#deps;
    const { kept = [] } = cluster.state.deletes ?? {};
    for (const { epoch, deletion, pending } of kept) {
      if (epoch > this.#appliedEpoch && deletion.selectors.length > 0 && pending.includes(cluster.nodeId))
        await deleteFromStore(deletion);
    }
    return Math.max(this.#appliedEpoch, kept.at(-1)?.epoch ?? 0);
  }
}

/** Converts a timed-out Raft call, which rejects with its signal's reason, to UNAVAILABLE. */
function noMajority(error: unknown): never {
  if (!(error instanceof Error) || !["AbortError", "TimeoutError"].includes(error.name)) throw error;
  throw new ConnectError(
    `the cluster did not agree within ${agreeTimeoutMs} ms: a delete needs a majority of the brokers`,
    Code.Unavailable,
  );
}
