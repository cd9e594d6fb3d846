/** File reads run in libuv's thread pool, which a hung disk fills. An alert about that disk must still be sent. */
import { readFileSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { isPoolBlocked } from "@mon/base/node";

const waitMs = 1_000;

/** Reads a small file. While the pool is blocked, it reads a regular file on the main thread. */
export function readSmallFile(path: string): Promise<Buffer> {
  const reading = readFile(path);
  return withFallback(reading, async () => (statSync(path).isFile() ? readFileSync(path) : reading));
}

/** Starts `fallback` if `usual` is late because of the pool. If the fallback fails, the caller keeps waiting for `usual`. */
function withFallback<T>(usual: Promise<T>, fallback: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(async () => {
      if (await isPoolBlocked()) await fallback().then(resolve, () => {});
    }, waitMs);
    usual.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}
