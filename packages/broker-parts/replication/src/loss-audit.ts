import type { Member } from "@mon/cluster";
import { blockMs, type Partition, type TimeRange } from "@mon/store";
import type { DamagedPart } from "@mon/store/internal";
import {
  allTime,
  describeRange,
  extentOf,
  type Loss,
  type LossLedger,
  type LostCopy,
  lossId,
  overlaps,
  remainingLoss,
} from "@mon/store/internal";
import { areInCoveredZone } from "./completeness.ts";
import type { HandOverAudit } from "./hand-over.ts";
import { isGone, oldHolders } from "./old-holders.ts";
import type { PartitionHandoff } from "./partition-handoff.ts";
import type { RepairAudit } from "./repair.ts";
import type { ReplicaStore } from "./replica-store.ts";
import type { RingView } from "./ring-view.ts";
import type { Rings } from "./rings.ts";
import { Placement, Topology } from "./topology.ts";

/** This broker's loss records, and the way to those of other members. */
export interface ClusterLosses {
  readonly ledger: LossLedger;
  /** Merges the ledgers of this broker and a member, which first records what its store has found. Resolves to whether it responded. */
  exchangeWith(nodeId: string): Promise<boolean>;
  /** Records a loss if the local store is older than the reachable members have seen it. Never rejects. */
  checkForRollback(signal: AbortSignal): Promise<void>;
}

export interface LossAuditDeps {
  readonly nodeId: string;
  readonly losses: ClusterLosses;
  readonly store: Pick<ReplicaStore, "partitions">;
  readonly book: RingView;
  readonly handoff: Pick<PartitionHandoff, "share">;
  readonly clusterTimeMs: () => number;
  /** In a cluster of two, returns since when the other member may have the only copy of new samples. */
  readonly absentSinceMs?: () => number | undefined;
}

/**
 * Decides when lost copies amount to lost data (P5).
 *
 * Under one ring, readers notice that by themselves: they count the members that are absent or damaged, and warn at a write quorum. A
 * ring change resets that count, because a dead member is no longer asked and the new owners look intact. So before the new ring takes
 * effect, each of its members does the same count and records the result. Members of one covered zone lose nothing together.
 * In a cluster of two, one lost member is enough if this broker has been absent, and has not caught up since.
 */
export class LossAudit implements HandOverAudit, RepairAudit {
  readonly #deps: LossAuditDeps;

  constructor(deps: LossAuditDeps) {
    this.#deps = deps;
  }

  /** @throws if the store cannot be read, or a record cannot be saved */
  async checkChange(rings: Rings): ReturnType<HandOverAudit["checkChange"]> {
    const { nodeId, losses } = this.#deps;
    const { ledger } = losses;
    const { change, members } = rings;
    const holders = [...oldHolders(rings)];
    const gone = holders.filter((id) => id !== nodeId && change !== undefined && isGone(rings, change, id));
    const present = holders.filter((id) => !gone.includes(id));
    const { silent, lostCopies } = await this.#survey(present);
    const { quorum } = new Placement(rings.ring);
    const coverage = new Topology(rings).allHolders();
    const isLoss = (ids: readonly string[]): boolean =>
      ids.length >= quorum && !areInCoveredZone(coverage, ids);
    // A member that the cluster has forgotten was gone when the change began.
    const goneMembers = gone
      .sort()
      .map((id) => members.get(id) ?? { nodeId: id, incarnation: "", sinceMs: change!.sinceMs });
    const { revision } = ledger;
    if (isLoss(gone)) ledger.add(lossOfMembers(goneMembers, quorum));
    else if (gone.length > 0 && this.#absentSinceMs(rings) !== undefined)
      ledger.add(lossOfMembers(goneMembers, 1));
    this.checkLoneCopies(rings);
    for (const loss of lostCopies) {
      const others = lostCopies.filter(
        (other) => brokerOf(other) !== brokerOf(loss) && overlaps(other, loss),
      );
      const copies = [...newestCopies([loss, ...others]), ...goneMembers.map(copyOfMember)];
      if (isLoss(copies.map(({ brokerId }) => brokerId))) ledger.add(lossOfCopies(loss, copies, quorum));
    }
    ledger.save();
    // This tells the others early. A member that is missed here gets the records by the regular exchange.
    if (ledger.revision !== revision)
      await Promise.all(
        [...members.keys()]
          .filter((id) => id !== nodeId && !gone.includes(id))
          .map((id) => losses.exchangeWith(id)),
      );
    return { silent, damaged: lostCopies.map(brokerOf) };
  }

  /**
   * In a cluster of two, records the copies that the other member has lost while it may have had the only ones. It may already have
   * replaced them with this broker's, so its ended records count too.
   */
  checkLoneCopies(rings: Rings): void {
    const { nodeId, losses } = this.#deps;
    const sinceMs = this.#absentSinceMs(rings);
    if (sinceMs === undefined) return;
    const open = new Set(losses.ledger.open);
    for (const record of losses.ledger.all) {
      const [copy] = record.copies;
      if (record.scope !== "copy" || copy === undefined || copy.lastWriteMs < sinceMs) continue;
      const isPeers = copy.brokerId !== nodeId && rings.ring.members.some(({ id }) => id === copy.brokerId);
      // If the start of the absence is unknown, an ended record may be from any earlier time.
      if (isPeers && (sinceMs > 0 || open.has(record))) losses.ledger.add(lossOfCopies(record, [copy], 1));
    }
  }

  #absentSinceMs({ ring }: Rings): number | undefined {
    const { quorum, quorumMin } = new Placement(ring);
    return quorumMin < quorum ? this.#deps.absentSinceMs?.() : undefined;
  }

  async unreliableHolders(rings: Rings): Promise<readonly string[]> {
    const { silent, lostCopies } = await this.#survey([...oldHolders(rings)]);
    return [...silent, ...lostCopies.map(brokerOf)];
  }

  async lossesIn({ startMs, endMs }: TimeRange): Promise<readonly string[]> {
    const { ledger } = this.#deps.losses;
    await ledger.refresh();
    return ledger.reasonsIn({ range: { startMs, endMs: endMs + blockMs - 1 } });
  }

  formerStores(): DamagedPart[] {
    const { nodeId, losses } = this.#deps;
    return losses.ledger.ofFormerStores.map((record) => ({
      name: "store",
      range: { startMs: Number.NEGATIVE_INFINITY, endMs: record.range.endMs },
      salvage: async () => {},
      discard: async () => losses.ledger.recover(record, nodeId),
    }));
  }

  repaired(id: string): Promise<void> {
    return this.#deps.losses.ledger.confirmIntact(id);
  }

  /** If this broker was given up and has returned with its disk, gives the owners its copy of what is recorded as lost. */
  async returnCopies(signal?: AbortSignal): Promise<void> {
    const { nodeId, losses, book, store, handoff } = this.#deps;
    const { ledger } = losses;
    const self = book.rings.members.get(nodeId);
    if (self?.state !== "active" || book.rings.change !== undefined) return;
    const isDamagedIn = (loss: Loss): boolean =>
      ledger.open.some((own) => own.scope === "copy" && brokerOf(own) === nodeId && overlaps(own, loss));
    for (const record of ledger.ofData) {
      const hasCopy = remainingLoss(record).copies.some(
        ({ incarnation }) => incarnation === self.incarnation,
      );
      if (!hasCopy || isDamagedIn(record)) continue;
      const partitions: Partition[] = [];
      for await (const partition of store.partitions())
        if (overlaps(record, extentOf(partition))) partitions.push(partition);
      const unshared = await handoff.share(partitions, signal);
      await ledger.refresh();
      if (unshared.length === 0 && !isDamagedIn(record)) ledger.recover(record, nodeId);
    }
  }

  /** Collects the losses of the stores of some members. */
  async #survey(nodeIds: readonly string[]): Promise<{ silent: string[]; lostCopies: Loss[] }> {
    const { nodeId, losses } = this.#deps;
    const silent: string[] = [];
    await losses.ledger.refresh();
    const asking = nodeIds
      .filter((id) => id !== nodeId)
      .map(async (id) => {
        if (!(await losses.exchangeWith(id))) silent.push(id);
      });
    await Promise.all(asking);
    const recorded = losses.ledger.open.filter(
      (one) => one.scope === "copy" && nodeIds.includes(brokerOf(one)),
    );
    return { silent, lostCopies: recorded };
  }
}

/** A member that has not stored anything since `sinceMs`. */
type GoneMember = Pick<Member, "nodeId" | "incarnation" | "sinceMs">;

/** Returns the loss that results when at least a write quorum of members is given up. */
export function lossOfMembers(members: readonly GoneMember[], quorum: number): Loss {
  const copies = members.map(copyOfMember);
  const cause = `the cluster went on without the data of ${members.map(({ nodeId }) => nodeId).join(" and ")}`;
  const endMs = Math.max(...members.map(({ sinceMs }) => sinceMs));
  return {
    id: lossId(copies),
    ...describeRange(cause, { ...allTime, endMs }),
    copies,
    copiesNeeded: copies.length - quorum + 1,
  };
}

/** Returns the loss of data that results from a lost copy. @param copies - that copy, followed by the others that are lost */
function lossOfCopies(loss: Loss, copies: readonly LostCopy[], quorum: number): Loss {
  const { id, reason, range, hostIds } = loss;
  const others = copies
    .slice(1)
    .map(({ brokerId }) => brokerId)
    .sort();
  const why =
    others.length === 0 ? "there was no other copy" : `copies on ${others.join(" and ")} are lost too`;
  return {
    id: lossId(
      id,
      others,
      copies.filter(({ incarnation }) => incarnation !== undefined),
    ),
    reason: `${brokerOf(loss)}: ${reason}, and ${why}`,
    range,
    hostIds,
    copies,
    copiesNeeded: copies.length - quorum + 1,
  };
}

function copyOfMember({ nodeId, incarnation, sinceMs }: GoneMember): LostCopy {
  return { brokerId: nodeId, storeId: "", lastWriteMs: sinceMs, incarnation };
}

/** Returns one copy for each broker, with its last write. */
function newestCopies(losses: readonly Loss[]): LostCopy[] {
  const byBroker = new Map<string, LostCopy>();
  for (const copy of losses.flatMap(({ copies }) => copies))
    if (copy.lastWriteMs >= (byBroker.get(copy.brokerId)?.lastWriteMs ?? 0))
      byBroker.set(copy.brokerId, copy);
  return [...byBroker.values()];
}

/** Returns the broker that has lost a copy. */
function brokerOf({ copies }: Loss): string {
  return copies[0]?.brokerId ?? "";
}
