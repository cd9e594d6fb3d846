import { type Reply, ReplyError } from "../wire/reply.ts";
import type { Group } from "./group.ts";
import type { PointerWriter } from "./pointer-writer.ts";

/** A write for one host that the server executes atomically. */
export interface Unit {
  readonly groups: readonly Group[];
  /** A call of the script for one group, one HSET for one fragment, or a transaction of plain commands. */
  readonly way: "script" | "command" | "transaction";
  /** The writer whose pointers the unit moves; undefined in a closed block, which has no pointers. */
  readonly pointerWriter: PointerWriter | undefined;
  /** The index, among the batch's replies, of the reply that gives the unit's result. */
  readonly replyIndex: number;
  /** The version that the host has once the unit is stored. */
  readonly version: string;
}

/** The result of a unit. */
export type Answer =
  /** The unit was stored. The script also returns the number of fields in the host's hash. */
  | { readonly kind: "stored"; readonly hostFields?: number }
  /** The writer's cached state of the host is out of date, so the unit must be written again. */
  | { readonly kind: "stale" }
  /** Keys of the host have disappeared. The unit must be written again, and earlier writes may be missing from the indexes. */
  | { readonly kind: "lost" }
  /** The bucket is past its retention, so nothing was written. */
  | { readonly kind: "expired" }
  | { readonly kind: "failed"; readonly reason: string };

/** The script's reply when a host's hash or its series are gone. */
export const lostStatus = "LOST";
/** The script's reply when the bucket would expire immediately. */
export const expiredStatus = "EXPIRED";

/**
 * Interprets the server's reply to a unit.
 *
 * @param replies - all replies of the unit's batch
 */
export function answerTo({ way, replyIndex }: Unit, replies: readonly Reply[]): Answer {
  const reply = replies[replyIndex]!;
  switch (way) {
    case "script":
      // The script returns the host's version if it differs from the expected one.
      if (reply instanceof Uint8Array) return stale;
      if (reply === lostStatus) return { kind: "lost" };
      if (reply === expiredStatus) return { kind: "expired" };
      return typeof reply === "number" ? { kind: "stored", hostFields: reply } : failed(reply);
    case "command":
      // HSET counts new fields. The fragment's field is new and the pointer must already exist, so the count must be 1.
      if (typeof reply !== "number") return failed(reply);
      return reply === 1 ? stored : stale;
    case "transaction": {
      if (!Array.isArray(reply)) return failed(reply);
      const wrong = reply.find((result) => typeof result !== "number");
      if (wrong !== undefined) return failed(wrong);
      // The last command sets the pointers. They must all exist already, so its count of new fields must be 0.
      return reply.at(-1) === 0 ? stored : stale;
    }
  }
}

const stored: Answer = { kind: "stored" };
const stale: Answer = { kind: "stale" };

function failed(reply: Reply): Answer {
  const got = reply instanceof ReplyError ? reply.message : String(reply);
  return { kind: "failed", reason: `expected a count, got: ${got}` };
}
