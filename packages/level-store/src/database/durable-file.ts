import { open, rename } from "node:fs/promises";
import { dirname } from "node:path";
import { syncDirectory } from "@mon/base/node";

/** Creates or replaces a file atomically and durably. */
export async function writeDurably(path: string, bytes: Uint8Array): Promise<void> {
  const draft = `${path}.dbtmp`;
  const file = await open(draft, "w");
  try {
    await file.writeFile(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(draft, path);
  await syncDirectory(dirname(path));
}
