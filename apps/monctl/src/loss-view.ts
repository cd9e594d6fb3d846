import type { LossRecord } from "@mon/proto";
import { coveringReasons } from "@mon/store/internal";
import { printable } from "./text.ts";

/** Returns a loss as `--json` prints it. */
export function lossDocument(loss: LossRecord): Record<string, unknown> {
  const { id, reason, hostIds, isCopy, copiesNeeded } = loss;
  return {
    id,
    reason,
    startMs: Number(loss.startMs),
    endMs: Number(loss.endMs),
    hostIds,
    foundAtMs: Number(loss.foundAtMs),
    isCopy,
    copies: loss.copies.map(({ brokerId, storeId, lastWriteMs }) => ({
      brokerId,
      storeId,
      lastWriteMs: Number(lastWriteMs),
    })),
    copiesNeeded,
  };
}

/** Describes a loss in one line. */
export function lossLine({ id, reason, isCopy, copies }: LossRecord): string {
  return printable(`${id}  ${isCopy && copies[0] ? `the copy on ${copies[0].brokerId}: ` : ""}${reason}`);
}

/** The records of one loss. Each broker that shares a Redis has its own. The first has the reason that stands for all. */
type LossGroup = readonly [LossRecord, ...LossRecord[]];

/** Groups the records by the loss that they describe. */
export function groupLosses(losses: readonly LossRecord[]): LossGroup[] {
  const covering = coveringReasons(losses.map(({ reason }) => reason));
  const groups = Map.groupBy(losses, (loss) =>
    isOfStore(loss) ? `${loss.copies[0]!.storeId} ${covering.get(loss.reason)}` : loss.id,
  );
  return Array.from(groups.values(), (records): LossGroup => {
    const reason = covering.get(records[0]!.reason)!;
    const [first, ...others] = records.toSorted(
      (a, b) => Number(a.reason !== reason) - Number(b.reason !== reason),
    );
    return others.length === 0 ? [first!] : [{ ...first!, reason }, ...others];
  });
}

/** Describes the records of a loss in one line. */
export function groupLine(group: LossGroup): string {
  return `${lossLine(group[0])}${group.length > 1 ? ` (${group.length} records)` : ""}`;
}

/** Says how a loss can be ended. The backup that would end it may never have been made. */
export function lossRemedy(group: LossGroup): string {
  const [{ isCopy, copies, copiesNeeded }] = group;
  if (isOfRedis(group))
    return printable(
      `restore the newest backups, of any broker. Unless a complete one began after ${lastWriteOf(group)}, ` +
        `later samples may stay missing: then ${acceptance(group)}`,
    );
  const ways = copies.map(({ brokerId, storeId, lastWriteMs }) =>
    storeId === ""
      ? `bring ${brokerId} back with its data`
      : `restore a complete backup of ${brokerId} made after ${new Date(Number(lastWriteMs)).toISOString()} if there is one`,
  );
  const recovery = copiesNeeded > 1 ? [`do ${copiesNeeded} of these (${ways.join("; ")})`] : ways;
  const repair = isCopy ? ["wait for the repair from other brokers"] : [];
  return printable([...repair, ...recovery, acceptance(group)].join(", or "));
}

/** Describes the losses that a restore has not ended, each in one line. */
export function stillLost(losses: readonly LossRecord[]): string[] {
  return groupLosses(losses).map((group) => {
    const advice = isOfRedis(group)
      ? printable(
          `samples that were written after the backup began may still be missing, because no complete backup of this store from after ` +
            `${lastWriteOf(group)} was restored. If you have none, ${acceptance(group)}`,
        )
      : `to end it, ${lossRemedy(group)}`;
    return `still lost: ${groupLine(group)}; ${advice}`;
  });
}

function isOfStore({ isCopy, copies }: LossRecord): boolean {
  return !isCopy && copies.length === 1 && copies[0]!.storeId !== "";
}

/** Whether a backup of a Redis can end the loss. Each copy names the broker that noticed it, but any broker's backup serves. */
function isOfRedis(group: LossGroup): boolean {
  const brokerIds = new Set(group.map(({ copies }) => copies[0]?.brokerId));
  return isOfStore(group[0]) && (group[0].reason.startsWith("redis ") || brokerIds.size > 1);
}

function lastWriteOf(group: LossGroup): string {
  return new Date(Math.max(...group.map(({ copies }) => Number(copies[0]!.lastWriteMs)))).toISOString();
}

function acceptance(group: LossGroup): string {
  return `run monctl store accept-loss ${group.map(({ id }) => id).join(" ")}`;
}
