import type { PendingRetention } from "@mon/proto";
import { jsonInteger } from "./json.ts";
import { printable } from "./text.ts";

/** Describes a pending shorter retention in one line: the change, how much data it deletes, and when. */
export function retentionText({ summary, consequence }: PendingRetention): string {
  return printable(`${summary}: ${consequence}`);
}

/** Converts a pending shorter retention for `--json`. */
export function retentionDocument(pending: PendingRetention): Record<string, unknown> {
  const { brokerId, summary, effectiveAtMs, bytes, share = null } = pending;
  return {
    brokerId,
    summary,
    effectiveAtMs: jsonInteger(effectiveAtMs),
    bytes: bytes === undefined ? null : jsonInteger(bytes),
    share,
  };
}
