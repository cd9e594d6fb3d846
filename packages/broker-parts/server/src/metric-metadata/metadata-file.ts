import { readFile, rename, writeFile } from "node:fs/promises";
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

/** Adds the descriptions in a file to a table. A missing file has none. @throws when it is unreadable or invalid */
export async function loadMetadata(path: string, table: MetadataTable, nowMs: number): Promise<void> {
  const text = await readFile(path, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  });
  if (text === undefined) return;
  // An editor may have added a byte order mark.
  const { metrics } = fileSchema.parse(JSON.parse(text.trimStart()));
  for (const entry of metrics) table.add(entry, Math.min(entry.seenMs, nowMs));
}

/** Replaces the file atomically. */
export async function saveMetadata(path: string, entries: readonly MetadataEntry[]): Promise<void> {
  const metrics = entries.map(({ name, type, help, unit, seenMs }) => ({ name, type, help, unit, seenMs }));
  await writeFile(`${path}.next`, `${JSON.stringify({ version: 1, metrics })}\n`, { flush: true });
  await rename(`${path}.next`, path);
}
