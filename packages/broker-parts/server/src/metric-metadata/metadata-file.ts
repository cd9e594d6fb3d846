import { z } from "zod";
import type { MetadataEntry, MetadataTable } from "./metadata-table.ts";

const fileSchema = z.object({
  version: z.literal(1),
  metrics: z.array(
    z.object({
      name: z.string(),
      type: z.string(),
      help: z.string(),
      unit: z.string(),
      seenMs: z.int().min(0),
    }),
  ),
});

/** Adds the descriptions in the content of a file to a table. @throws when it is invalid */
export function loadMetadata(json: unknown, table: MetadataTable, nowMs: number): void {
  for (const entry of fileSchema.parse(json).metrics) table.merge(entry, Math.min(entry.seenMs, nowMs));
}

/** Returns the content of the file. */
export function metadataJson(entries: readonly MetadataEntry[]): object {
  const metrics = entries.map(({ name, type, help, unit, seenMs }) => ({ name, type, help, unit, seenMs }));
  return { version: 1, metrics };
}
