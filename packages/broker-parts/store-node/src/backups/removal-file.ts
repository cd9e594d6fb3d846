import { readFile, rm } from "node:fs/promises";
import { resolve } from "node:path";
import { durableWriter } from "@mon/runtime";
import * as z from "zod";
import type { RecordStorage } from "../grace/record-storage.ts";

const schema = z.record(z.string(), z.string());

/** The file `removals.json` beside an embedded store. If it is missing or unreadable, it counts as empty. */
export function removalFile(dataDir: string): Required<RecordStorage> {
  const path = resolve(dataDir, "removals.json");
  const replace = durableWriter(path);
  let previous: Promise<unknown> = Promise.resolve();
  const read = (): Promise<Map<string, string>> =>
    readFile(path, "utf8")
      .then((text) => new Map(Object.entries(schema.parse(JSON.parse(text.trim())))))
      .catch(() => new Map());
  const change = (edit: (records: Map<string, string>) => void): Promise<void> => {
    const changed = previous.then(async () => {
      const records = await read();
      edit(records);
      await replace(`${JSON.stringify(Object.fromEntries(records))}\n`);
    });
    previous = changed.catch(() => {});
    return changed;
  };
  return {
    read,
    write: (field, record) => change((records) => records.set(field, record)),
    // On a full disk, only the whole file can be removed.
    remove: (field) => change((records) => records.delete(field)).catch(() => rm(path, { force: true })),
  };
}
