import { asNewerVersion, InvalidInputError } from "@mon/base/internal";
import * as z from "zod";
import { type VersionDraft, versionLimits } from "./version.ts";

/** A change of the versions. */
export type VersionsCommand =
  /** Adds a version, unless `base` is no longer the newest. Only a rollback may follow a version that waits for its confirmation. */
  | {
      readonly type: "commit";
      readonly base: number;
      readonly draft: VersionDraft;
      readonly isRollback: boolean;
      /** When the version is rolled back unless it has been confirmed, in milliseconds since the Unix epoch. */
      readonly confirmByMs?: number | undefined;
    }
  | { readonly type: "confirm"; readonly version: number }
  /** Rolls the newest version back by adding another. A `lapse` applies only while the version still waits for confirmation. */
  | {
      readonly type: "revert" | "lapse";
      readonly version: number;
      readonly atMs: number;
      readonly author: string;
      readonly comment: string;
    }
  /** Notes that the ring has all changes up to this version. */
  | { readonly type: "ringChanged"; readonly version: number };

/** The format of commands that this code writes and reads. */
const format = 1;

const count = z.int().min(0);
const authored = {
  atMs: count,
  author: z.string(),
  comment: z
    .string()
    .max(versionLimits.commentCharacters, `expected at most ${versionLimits.commentCharacters} characters`),
};
const commandSchema: z.ZodType<VersionsCommand> = z.discriminatedUnion("type", [
  z.object({
    type: z.literal("commit"),
    base: count,
    draft: z.object({
      id: z.string().min(1),
      ...authored,
      settings: z.record(z.string(), z.string()),
      changes: z.array(z.object({ key: z.string(), before: z.string(), after: z.string() })),
    }),
    isRollback: z.boolean(),
    confirmByMs: count.optional(),
  }),
  z.object({ type: z.literal(["confirm", "ringChanged"]), version: count }),
  z.object({ type: z.literal(["revert", "lapse"]), version: count, ...authored }),
]);

/** The bytes of a command. @throws {RangeError} for one that every member would refuse */
export function encodeVersionsCommand(command: VersionsCommand): Uint8Array {
  const bytes = Buffer.from(JSON.stringify({ format, command }));
  const decoded = decodeVersionsCommand(bytes);
  if (typeof decoded === "string") throw new InvalidInputError(decoded);
  return bytes;
}

/**
 * Decodes a command.
 *
 * @returns the command, or the reason why it is invalid
 * @throws {Error} for a newer format, which means that this member must be upgraded
 */
export function decodeVersionsCommand(bytes: Uint8Array): VersionsCommand | string {
  if (bytes.length > versionLimits.commandBytes)
    return `the version has ${bytes.length} bytes, and may have ${versionLimits.commandBytes}: keep long lists in the brokers' files`;
  let json: { format?: unknown; command?: unknown };
  try {
    json = Object(JSON.parse(Buffer.from(bytes).toString()));
  } catch {
    return "the command is not JSON";
  }
  if (typeof json.format === "number" && json.format > format)
    throw asNewerVersion(
      new Error(`a newer broker wrote a configuration command of format ${json.format}: upgrade this broker`),
    );
  const { data, error } = commandSchema.safeParse(json.command);
  return data ?? `${String(error.issues[0]?.path.at(-1) ?? "command")}: ${error.issues[0]?.message}`;
}
