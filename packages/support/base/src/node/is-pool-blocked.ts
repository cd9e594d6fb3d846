import { access } from "node:fs";

const waitMs = 1_000;
/** A trivial job that is waiting in the pool. */
let poolCheck: Promise<boolean> | undefined;

/** Returns whether libuv's thread pool, which a hung disk fills, has left a job waiting for a second. Callers share one job. */
export function isPoolBlocked(): Promise<boolean> {
  poolCheck ??= new Promise((resolve) => {
    const timer = setTimeout(() => resolve(true), waitMs);
    access("/", () => {
      clearTimeout(timer);
      poolCheck = undefined;
      resolve(false);
    });
  });
  return poolCheck;
}
