import { rename, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { syncDirectory } from "./sync-directory.ts";

/** The options of {@link replaceFile}. */
export interface ReplaceOptions {
  /** Whether the file must survive a power cut. Default: true. */
  readonly isSynced?: boolean | undefined;
  /** The permissions, before the umask. Default: only the owner may read and write. */
  readonly mode?: number;
}

/** Creates or replaces a file atomically. Calls for one path must not overlap. */
export async function replaceFile(
  path: string,
  content: string | Uint8Array | Iterable<string>,
  { isSynced = true, mode = 0o600 }: ReplaceOptions = {},
): Promise<void> {
  const next = `${path}.pending`;
  await writeFile(next, content, { flush: isSynced, mode });
  await rename(next, path);
  if (isSynced) await syncDirectory(dirname(path));
}
