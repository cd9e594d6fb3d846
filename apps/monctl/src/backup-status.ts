import type { BackupStatus, BrokerBackups } from "@mon/proto";
import { jsonInteger } from "./json.ts";
import { printable } from "./text.ts";
import { formatDuration, formatInstant } from "./time.ts";

/** Returns the rows of `monctl status` about scheduled backups. */
export function backupRows(
  { restorableUntilMs, verifiedUntilMs, brokers }: BackupStatus,
  nowMs: bigint,
): string[][] {
  if (brokers.every(({ everyMs }) => everyMs === 0n)) return [["backups", "schedule", "none"]];
  const ageOf = (ms: bigint): string =>
    `${formatDuration(Math.max(0, Math.round(Number(nowMs - ms) / 1_000) * 1_000))} ago`;
  const describe = ({ everyMs, directory, lastCompleteMs, failure }: BrokerBackups): string =>
    [
      `every ${formatDuration(Number(everyMs))} to ${directory || "its data directory"}`,
      lastCompleteMs === 0n ? "none of its own found yet" : `last complete ${ageOf(lastCompleteMs)}`,
      ...(failure === "" ? [] : [`failed: ${failure}`]),
    ].join(", ");
  const unknown = brokers.some(({ lastCompleteMs }) => lastCompleteMs > 0n)
    ? "unknown: not every broker reports a complete backup of the current ring"
    : "unknown: no broker has reported a complete backup";
  const timeOf = (ms: bigint): string => `${formatInstant(Number(ms))} (${ageOf(ms)})`;
  const verified = verifiedUntilMs === 0n ? "unknown" : timeOf(verifiedUntilMs);
  return [
    ["backups", "restorable up to", restorableUntilMs === 0n ? unknown : timeOf(restorableUntilMs)],
    ...(restorableUntilMs === 0n ? [] : [["backups", "verified until", verified]]),
    ...brokers.map((one) =>
      ["backups", one.brokerId, one.everyMs === 0n ? "no schedule" : describe(one)].map(printable),
    ),
  ];
}

export function backupDocument({
  restorableUntilMs,
  verifiedUntilMs,
  brokers,
}: BackupStatus): Record<string, unknown> {
  return {
    restorableUntilMs: jsonInteger(restorableUntilMs) || null,
    verifiedUntilMs: jsonInteger(verifiedUntilMs) || null,
    brokers: brokers.map(({ brokerId, everyMs, directory, lastCompleteMs, verifiedUntilMs, failure }) => ({
      brokerId,
      everyMs: jsonInteger(everyMs),
      directory: directory || null,
      lastCompleteMs: jsonInteger(lastCompleteMs) || null,
      verifiedUntilMs: jsonInteger(verifiedUntilMs) || null,
      failure: failure || null,
    })),
  };
}
