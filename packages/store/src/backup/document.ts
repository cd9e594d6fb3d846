import { isLoss, type Loss } from "../loss/loss.ts";
import { invalidAt } from "./backup-error.ts";
import type { BackupCounts, BackupHeader } from "./summary.ts";

/** A host's metadata in a backup. */
export interface HostDocument {
  readonly hostId: string;
  /** The host's newest timestamp when the backup was made; 0 if it had only metadata. */
  readonly lastSeenMs: number;
  readonly metadata: Readonly<Record<string, string>>;
}

/** The content of the last frame: the counts, and a checksum of everything before it. */
export interface TrailerDocument extends BackupCounts {
  readonly sha256: string;
  /** Absent if the store, or the release that made the backup, did not track losses. */
  readonly losses?: readonly Loss[] | undefined;
}

const textEncoder = new TextEncoder();
const textDecoder = new TextDecoder("utf-8", { fatal: true });

/** Encodes the payload of a frame as JSON. */
export function encodeDocument(document: object): Uint8Array {
  return textEncoder.encode(JSON.stringify(document));
}

/** @throws {BackupError} */
export function decodeHeader(bytes: Uint8Array, offset: number): BackupHeader {
  const { createdAtMs, monVersion, storeKind, storeId, brokerId, documents } = fieldsOf(bytes, offset);
  const isHeader =
    typeof createdAtMs === "number" &&
    typeof monVersion === "string" &&
    typeof storeKind === "string" &&
    typeof storeId === "string" &&
    typeof brokerId === "string" &&
    (documents === undefined || isStringRecord(documents));
  if (!isHeader) throw invalidAt(offset, "a header", "another document");
  return { createdAtMs, monVersion, storeKind, storeId, brokerId, ...(documents && { documents }) };
}

/** @throws {BackupError} */
export function decodeHosts(bytes: Uint8Array, offset: number): readonly HostDocument[] {
  const hosts = jsonOf(bytes, offset);
  if (!Array.isArray(hosts) || !hosts.every(isHost)) throw invalidAt(offset, "hosts", "another document");
  return hosts;
}

/** @throws {BackupError} */
export function decodeTrailer(bytes: Uint8Array, offset: number): TrailerDocument {
  const { sha256, partitions, partitionsDamaged, fragments, hosts, startMs, endMs, losses } = fieldsOf(
    bytes,
    offset,
  );
  const isTrailer =
    typeof sha256 === "string" &&
    typeof partitions === "number" &&
    typeof partitionsDamaged === "number" &&
    typeof fragments === "number" &&
    typeof hosts === "number" &&
    (losses === undefined || (Array.isArray(losses) && losses.every(isLoss))) &&
    (startMs === null || typeof startMs === "number") &&
    (endMs === null || typeof endMs === "number");
  if (!isTrailer) throw invalidAt(offset, "a trailer", "another document");
  return { sha256, partitions, partitionsDamaged, fragments, hosts, startMs, endMs, losses };
}

function isHost(value: unknown): value is HostDocument {
  if (typeof value !== "object" || value === null) return false;
  const { hostId, lastSeenMs, metadata } = value as Readonly<Record<string, unknown>>;
  return typeof hostId === "string" && typeof lastSeenMs === "number" && isStringRecord(metadata);
}

function isStringRecord(value: unknown): value is Readonly<Record<string, string>> {
  return (
    typeof value === "object" &&
    value !== null &&
    Object.values(value).every((text) => typeof text === "string")
  );
}

function fieldsOf(bytes: Uint8Array, offset: number): Readonly<Record<string, unknown>> {
  const document = jsonOf(bytes, offset);
  if (typeof document === "object" && document !== null) return document as Readonly<Record<string, unknown>>;
  throw invalidAt(offset, "a document", "something else");
}

/** @throws {BackupError} */
export function jsonOf(bytes: Uint8Array, offset: number): unknown {
  try {
    return JSON.parse(textDecoder.decode(bytes));
  } catch (cause) {
    throw invalidAt(offset, "a document in JSON", "something else", cause);
  }
}
