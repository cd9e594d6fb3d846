import { Buffer } from "node:buffer";
import { asNewerVersion } from "@mon/base/internal";
import { z } from "zod";
import { type BoardContent, contentSchema } from "./board.ts";

/** A change of one board. `name` and `revision` identify the version that the author has seen. */
export type BoardsChange =
  | { readonly type: "create"; readonly content: BoardContent }
  /** Replaces the content, and renames the board if the content has another name. */
  | {
      readonly type: "update";
      readonly name: string;
      readonly revision: number;
      readonly content: BoardContent;
      /** Whether the replaced version is added to the board's history. Stored logs have updates without it. */
      readonly keepsHistory?: boolean | undefined;
    }
  | { readonly type: "delete"; readonly name: string; readonly revision: number };

/** A change with its time. */
export interface BoardsCommand {
  /** The proposer's time, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  /** The verified identity. */
  readonly changedBy?: string | undefined;
  readonly change: BoardsChange;
}

const commandVersion = 2;

/** Whether a change needs version 2 of the commands. */
function hasLayout(change: BoardsChange): boolean {
  return change.type !== "delete" && change.content.layout !== undefined;
}

const base = { name: z.string(), revision: z.int() };
const commandSchema = z.object({
  atMs: z.int(),
  changedBy: z.string().max(1_000).optional(),
  change: z.discriminatedUnion("type", [
    z.object({ type: z.literal("create"), content: contentSchema }),
    z.object({
      type: z.literal("update"),
      ...base,
      content: contentSchema,
      keepsHistory: z.boolean().optional(),
    }),
    z.object({ type: z.literal("delete"), ...base }),
  ]),
});

/** Returns the bytes of a command in the Raft log. */
export function encodeBoardsCommand({ atMs, changedBy, change }: BoardsCommand): Uint8Array {
  return Buffer.from(
    JSON.stringify({ version: hasLayout(change) ? commandVersion : 1, atMs, changedBy, change }),
  );
}

/**
 * @returns the command, or undefined if the bytes are malformed
 * @throws {Error} for a command of a newer version, because skipping it would make members diverge
 */
export function decodeBoardsCommand(bytes: Uint8Array): BoardsCommand | undefined {
  let json: { readonly version?: unknown };
  try {
    json = Object(JSON.parse(Buffer.from(bytes).toString()));
  } catch {
    return undefined;
  }
  if (typeof json.version === "number" && json.version > commandVersion) {
    throw asNewerVersion(
      new Error(
        `a newer broker wrote a command of version ${json.version}, and this one reads ${commandVersion}: upgrade this broker`,
      ),
    );
  }
  return commandSchema.safeParse(json).data;
}
