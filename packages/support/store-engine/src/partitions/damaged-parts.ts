import { blockMs, type TimeRange } from "@mon/store";
import type { DamagedPart, Loss } from "@mon/store/internal";
import { listedHosts, lossId } from "@mon/store/internal";
import type { Contents } from "../contents.ts";
import { type Loss as DatabaseLoss, describeLoss } from "../database/damage.ts";
import { rangeOfSegment } from "../segments/format.ts";
import type { Segment } from "../segments/segment-list.ts";

/** Lists the losses of the journal, of LevelDB and of the segments. */
export async function listLosses(contents: Contents, nowMs: number): Promise<Loss[]> {
  const { storeId, segments } = contents;
  const writtenUntil = (lastWriteMs: number) => ({
    copies: [{ storeId, brokerId: "", lastWriteMs }],
    copiesNeeded: 1,
  });
  const losses: Loss[] = databaseLosses(contents).map((loss) => ({
    id: idOfLoss(loss),
    reason: describeLoss(loss),
    range: { startMs: loss.startMs, endMs: loss.endMs },
    ...writtenUntil(loss.of === "table" ? nowMs : loss.toWallMs),
  }));
  // A process that cannot read the log may miss a segment only because another has replaced it.
  for (const segment of contents.peers?.isCutOff ? [] : segments.all) {
    const { damage, info } = segment;
    if (damage === undefined) continue;
    const hostIds = listedHosts((await segment.readableDirectory())?.hosts.keys() ?? []);
    losses.push({
      id: idOfSegment(segment),
      reason: damage,
      range: rangeOfSegment(info),
      hostIds,
      ...writtenUntil(info.lastWriteMs!),
    });
  }
  return losses;
}

/** Returns the time ranges of the block starts of partitions that may lack samples. */
export function lostRanges(contents: Contents): TimeRange[] {
  return partsOf(contents, ({ isDamaged }) => isDamaged).map(({ range }) => range);
}

/** Returns the parts in which damage has been found. */
export function damagedParts(contents: Contents): DamagedPart[] {
  return partsOf(contents, ({ isDamaged, trailerDamage }) => isDamaged || trailerDamage !== undefined);
}

/** Finds the part that has a loss. After a restart, a segment is not known to be damaged until it is read. */
export function partWithLoss(contents: Contents, id: string): DamagedPart | undefined {
  return partsOf(contents, () => true).find((part) => part.lossId === id);
}

function partsOf(contents: Contents, wants: (segment: Segment) => boolean): DamagedPart[] {
  const { segments, merger } = contents;
  const ofSegments = segments.all.filter(wants).map((segment) => {
    const { name, startHour, hours } = segment.info;
    return {
      name: `segments/${name}`,
      lossId: idOfSegment(segment),
      range: { startMs: startHour * blockMs, endMs: (startHour + hours) * blockMs - 1 },
      salvage: () => merger.salvage(segment),
      discard: () => merger.discard(segment),
    };
  });
  const ofDatabase = databaseLosses(contents).map((loss) => ({
    name: describeLoss(loss),
    lossId: idOfLoss(loss),
    range: { startMs: loss.startMs - blockMs + 1, endMs: loss.endMs },
    // Recovery has kept what is readable.
    salvage: async () => {},
    discard: () => contents.losses.end(loss),
  }));
  return [...ofSegments, ...ofDatabase];
}

/** Damage that has lost no samples has an empty range. */
function databaseLosses({ losses }: Contents): DatabaseLoss[] {
  return losses.open.filter(({ startMs, endMs }) => startMs <= endMs);
}

function idOfLoss({ of, firstSequence, what }: DatabaseLoss): string {
  return lossId(of, firstSequence, what);
}

/** The name of a deleted segment may be used again. */
function idOfSegment({ info }: Segment): string {
  return lossId(info.name, info.lastWriteMs);
}
