import { constants } from "node:fs";
import { mkdir, open } from "node:fs/promises";
import { dirname, resolve } from "node:path";

/** Creates a directory and its missing parents, durably. */
export async function makeDirectories(path: string): Promise<void> {
  const deepest = resolve(path);
  const first = await mkdir(deepest, { recursive: true });
  if (first === undefined) return;
  for (let made = deepest; made.length >= first.length; made = dirname(made))
    await syncDirectory(dirname(made));
}

/** Makes the entries of a directory durable, where the system has that. */
export async function syncDirectory(path: string): Promise<void> {
  // Windows has no such thing.
  if (process.platform === "win32") return;
  const handle = await open(path, constants.O_RDONLY);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
