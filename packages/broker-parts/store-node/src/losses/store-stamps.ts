import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { writeDurably } from "@mon/runtime";

/**
 * Detects that the store directory was replaced with an older copy of itself, which has the same id and is consistent. A counter is
 * kept both inside and outside the directory. The inner one is written first, so it is smaller only after such a replacement.
 */
export class StoreStamps {
  readonly #innerPath: string;
  readonly #outerPath: string;

  constructor(dataDir: string) {
    this.#innerPath = resolve(dataDir, "store", "STAMP");
    this.#outerPath = resolve(dataDir, "last-store-stamp");
  }

  /** Returns the stamp that the store once had, if it has an older one now. */
  lostStamp(): number | undefined {
    const stamp = readStamp(this.#outerPath);
    return readStamp(this.#innerPath) < stamp ? stamp : undefined;
  }

  /** Marks all existing copies of the directory as older. @throws if a file cannot be written */
  advance(): void {
    const stamp = Math.max(readStamp(this.#innerPath), readStamp(this.#outerPath)) + 1;
    for (const path of [this.#innerPath, this.#outerPath]) writeDurably(path, `${stamp}\n`);
  }
}

function readStamp(path: string): number {
  const stamp = existsSync(path) ? Number(readFileSync(path, "utf8")) : 0;
  return Number.isSafeInteger(stamp) ? stamp : 0;
}
