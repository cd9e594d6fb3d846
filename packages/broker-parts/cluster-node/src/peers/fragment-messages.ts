import type { MessageInitShape } from "@bufbuild/protobuf";
import { Durability } from "@mon/proto";
import {
  ConflictCheck,
  type ForwardedFate,
  type ForwardedFateSchema,
  type ForwardedFragment,
  type ForwardedFragmentSchema,
} from "@mon/proto/internal";
import { durabilityMessage } from "@mon/rpc";
import type { Fragment, Durability as StoreDurability, WriteFate } from "@mon/store";
import { payloadBytesOf } from "@mon/store/internal";

/** Returns the total payload size of fragments or pieces, without their host ids and other headers. */
export function sizeOf(sent: readonly Pick<Fragment, "bytes" | "columns">[]): number {
  return sent.reduce((sum, one) => sum + payloadBytesOf(one), 0);
}

/** The checks by their numbers on the wire. */
const conflictChecks = [undefined, "bounded", "always"] as const;

export function conflictCheckMessage({ conflictCheck }: Fragment): ConflictCheck {
  return conflictChecks.indexOf(conflictCheck) as ConflictCheck;
}

export function conflictCheckOf(
  message: ConflictCheck = ConflictCheck.UNSPECIFIED,
): Fragment["conflictCheck"] {
  return conflictChecks[message];
}

/** Converts a fragment to its wire form. */
export function fragmentMessage(fragment: Fragment): MessageInitShape<typeof ForwardedFragmentSchema> {
  const { hostId, timestampMs, idHigh, idLow, bytes, columns } = fragment;
  const message = {
    hostId,
    timestampMs: BigInt(timestampMs),
    idHigh,
    idLow,
    samples: bytes,
    conflictCheck: conflictCheckMessage(fragment),
  };
  if (columns === undefined) return message;
  return {
    ...message,
    columns: { timestampsMs: bytesOf(columns.timestampsMs), values: bytesOf(columns.values) },
  };
}

/** Converts a fragment from its wire form. The sending broker has already validated it. */
export function fragmentFromMessage(message: ForwardedFragment): Fragment {
  const { hostId, timestampMs, idHigh, idLow, samples, columns } = message;
  const fragment = {
    hostId,
    timestampMs: Number(timestampMs),
    idHigh,
    idLow,
    bytes: samples,
    conflictCheck: conflictCheckOf(message.conflictCheck),
  };
  if (columns === undefined) return fragment;
  return {
    ...fragment,
    columns: { timestampsMs: doublesOf(columns.timestampsMs), values: doublesOf(columns.values) },
  };
}

function bytesOf({ buffer, byteOffset, byteLength }: Float64Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

/** Copies the bytes, because a field of a message need not be aligned. */
function doublesOf(bytes: Uint8Array): Float64Array {
  return new Float64Array(new Uint8Array(bytes).buffer, 0, bytes.length >>> 3);
}

/** Converts write results to their wire form. If all fragments were stored alike, a single result stands for all. */
export function fateMessages(fates: readonly WriteFate[]): MessageInitShape<typeof ForwardedFateSchema>[] {
  const [first] = fates;
  const isSame =
    first?.status === "stored" &&
    fates.every(
      (fate) =>
        fate.status === "stored" &&
        fate.durability === first.durability &&
        fate.copies === first.copies &&
        fate.refusedSamples === undefined &&
        fate.conflicts === undefined,
    );
  return (isSame ? [first] : fates).map(fateMessage);
}

function fateMessage(fate: WriteFate): MessageInitShape<typeof ForwardedFateSchema> {
  switch (fate.status) {
    case "stored": {
      const { durability, copies, refusedSamples = [], memoryReason = "", conflicts = [] } = fate;
      return {
        durability: durabilityMessage(durability),
        copies,
        refusedSamples: [...refusedSamples],
        memoryReason,
        conflicts: [...conflicts],
      };
    }
    case "retry":
      return { reason: fate.reason, retryDelayMs: BigInt(Math.max(1, Math.ceil(fate.retryDelayMs))) };
    case "rejected":
      return {
        reason: fate.reason,
        refusedSamples: [...(fate.refusedSamples ?? [])],
        memoryReason: fate.memoryReason ?? "",
      };
    default:
      return fate satisfies never;
  }
}

/** Converts the wire results for `count` fragments. @throws {RangeError} unless there is one result, or one for each */
export function fatesFromMessages(messages: readonly ForwardedFate[], count: number): WriteFate[] {
  if (messages.length !== count && messages.length !== 1)
    throw new RangeError(`the peer answered ${count} fragments with ${messages.length} results`);
  return Array.from({ length: count }, (_, i) => fateFromMessage(messages[messages.length === 1 ? 0 : i]!));
}

const durabilities: Partial<Record<Durability, StoreDurability>> = {
  [Durability.MEMORY]: "memory",
  [Durability.PROCESS]: "process",
  [Durability.FSYNC]: "fsync",
};

function fateFromMessage({
  durability: named,
  copies,
  refusedSamples,
  memoryReason,
  conflicts,
  reason,
  retryDelayMs,
}: ForwardedFate): WriteFate {
  const durability = durabilities[named];
  const refused =
    refusedSamples.length === 0 ? {} : { refusedSamples, ...(memoryReason !== "" && { memoryReason }) };
  if (durability !== undefined)
    return { status: "stored", durability, copies, ...refused, ...(conflicts.length > 0 && { conflicts }) };
  if (retryDelayMs > 0n) return { status: "retry", reason, retryDelayMs: Number(retryDelayMs) };
  return { status: "rejected", reason, ...refused };
}
