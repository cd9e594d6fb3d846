import { readFile, rename, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { syncDirectory } from "@mon/base/node";
import type { StampFile } from "./store-stamps.ts";

/** Stamps are written often, so their files are synced without blocking the event loop. */
export function stampFile(path: string): StampFile {
  return {
    path,
    read: () => readFile(path, "utf8"),
    async write(text) {
      await writeFile(`${path}.next`, `${text}\n`, { flush: true });
      await rename(`${path}.next`, path);
      await syncDirectory(dirname(path));
    },
  };
}
