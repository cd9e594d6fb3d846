import type { PendingRetention } from "@mon/proto";
import { jsonInteger } from "./json.ts";
import { printable } from "./text.ts";

/** What a shorter retention changes, how much it deletes and when, in one line. */
export function retentionText({ summary, consequence }: PendingRetention): string {
  return printable(`${summary}: ${consequence}`);
}

/** A shorter retention for `--json`. */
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
