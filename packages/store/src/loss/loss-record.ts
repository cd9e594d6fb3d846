import { isLoss, isStringList, isTimestamp, type Loss } from "./loss.ts";

/** A loss in a broker's ledger. Only `recovered` and `isAccepted` change, and only towards its end, so merges commute. */
export interface LossRecord extends Loss {
  /** `copy` if one member has lost its copy and others may have theirs; `data` if no copy may be left. */
  readonly scope: "copy" | "data";
  readonly foundAtMs: number;
  /** The brokers whose copies have been recovered. */
  readonly recovered: readonly string[];
  readonly isAccepted: boolean;
}

/** The content of `losses.json`. Brokers exchange it without `sources`. */
export interface LossDocument {
  readonly records: readonly LossRecord[];
  /** The record of each loss that a store of this broker still has. */
  readonly sources: readonly LossSource[];
}

export interface LossSource {
  readonly storeId: string;
  /** The id that the store gives the loss. */
  readonly lossId: string;
  readonly recordId: string;
}

const version = 1;

export function isOpen({ isAccepted, recovered, copiesNeeded }: LossRecord): boolean {
  return !isAccepted && recovered.length < copiesNeeded;
}

/** Returns what is left of an open loss, without the copies that have been recovered. */
export function remainingLoss(record: LossRecord): Loss {
  const { id, reason, range, hostIds, recovered } = record;
  const copies = record.copies.filter(({ brokerId }) => !recovered.includes(brokerId));
  return { id, reason, range, hostIds, copies, copiesNeeded: record.copiesNeeded - recovered.length };
}

/** Combines two versions of a record. @returns `known` itself if `other` adds nothing */
export function mergeRecords(known: LossRecord, other: LossRecord): LossRecord {
  const recovered = [...new Set([...known.recovered, ...other.recovered])].sort();
  const isAccepted = known.isAccepted || other.isAccepted;
  const isSame = recovered.length === known.recovered.length && isAccepted === known.isAccepted;
  return isSame ? known : { ...known, recovered, isAccepted };
}

export function encodeLosses(document: LossDocument): string {
  return JSON.stringify({ version, ...document });
}

/** @throws {SyntaxError | RangeError} if the text is not a document of a known version */
export function decodeLosses(text: string): LossDocument {
  const { version: found, records, sources } = Object(JSON.parse(text.trim()));
  if (found !== version)
    throw new RangeError(`expected loss records of version ${version}, got ${JSON.stringify(found)}`);
  if (Array.isArray(records) && records.every(isRecord) && Array.isArray(sources) && sources.every(isSource))
    return { records, sources };
  throw new RangeError("a loss record is malformed");
}

function isRecord(value: unknown): value is LossRecord {
  const { scope, foundAtMs, recovered, isAccepted } = Object(value);
  return (
    isLoss(value) &&
    (scope === "copy" || scope === "data") &&
    isTimestamp(foundAtMs) &&
    isStringList(recovered) &&
    typeof isAccepted === "boolean"
  );
}

function isSource(value: unknown): value is LossSource {
  const { storeId, lossId, recordId } = Object(value);
  return isStringList([storeId, lossId, recordId]);
}
