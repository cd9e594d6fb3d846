import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import workerThreads from "node:worker_threads";
import { onTestFinished } from "vitest";

// Failing or slow disks and threads that cannot start are not available on demand, so these helpers temporarily replace Node's
// own functions, below all the code under test.

const { fdatasync } = fs;
const { Worker } = workerThreads;

/** Applies the replacements to ES module imports until the test ends. */
function untilTestEnds(): void {
  syncBuiltinESMExports();
  onTestFinished(() => {
    fs.fdatasync = fdatasync;
    workerThreads.Worker = Worker;
    syncBuiltinESMExports();
  });
}

type Sync = (fd: number, done: (error: NodeJS.ErrnoException | null) => void) => void;

function replaceSync(sync: Sync): void {
  fs.fdatasync = sync as typeof fdatasync;
  untilTestEnds();
}

function replaceWorker(replacement: typeof Worker): void {
  workerThreads.Worker = replacement;
  untilTestEnds();
}

/** From now on no sync succeeds. */
export function failSyncs(): void {
  replaceSync((_, done) => {
    setImmediate(() => done(Object.assign(new Error("EIO: i/o error, fdatasync"), { code: "EIO" })));
  });
}

/** Syncs succeed again. */
export function mendSyncs(): void {
  replaceSync(fdatasync);
}

/** Blocks syncs from now on. @returns a function that releases them and lets later ones pass */
export function holdSyncs(): () => void {
  const held: (() => void)[] = [];
  replaceSync((fd, done) => {
    held.push(() => fdatasync(fd, done));
  });
  return () => {
    mendSyncs();
    for (const go of held) go();
  };
}

/** Makes worker threads fail to start. */
export function failWorkers(): void {
  replaceWorker(
    class extends Worker {
      constructor() {
        super(new URL("no-such-file.js", import.meta.url));
      }
    } as typeof Worker,
  );
}

/** Lets worker threads start again. */
export function mendWorkers(): void {
  replaceWorker(Worker);
}
