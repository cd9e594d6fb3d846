import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import workerThreads from "node:worker_threads";
import { onTestFinished } from "vitest";

// Failing or slow disks and threads that cannot start are not available on demand, so these helpers temporarily replace Node's
// own functions, below all the code under test.

const { fdatasync, write } = fs;
const { Worker } = workerThreads;

/** Applies the replacements to ES module imports until the test ends. */
function untilTestEnds(): void {
  syncBuiltinESMExports();
  onTestFinished(() => {
    fs.fdatasync = fdatasync;
    fs.write = write;
    workerThreads.Worker = Worker;
    syncBuiltinESMExports();
  });
}

type Sync = (fd: number, done: (error: NodeJS.ErrnoException | null) => void) => void;

/** Whether the kernel syncs each write to a file. */
function hasSyncedWrites(fd: number): boolean {
  if (process.platform !== "linux") return false;
  const flags = /^flags:\s*(\d+)/m.exec(fs.readFileSync(`/proc/self/fdinfo/${fd}`, "utf8"))![1]!;
  return (Number.parseInt(flags, 8) & fs.constants.O_DSYNC) !== 0;
}

/** Replaces explicit syncs, and the sync that ends a write to a file with O_DSYNC. */
function replaceSync(sync: Sync): void {
  fs.fdatasync = sync as typeof fdatasync;
  fs.write = ((fd: number, ...args: unknown[]) => {
    const done = args.pop() as (error: Error | null, count: number) => void;
    const thenSync: typeof done = (error, count) => {
      if (error !== null) done(error, count);
      else fs.fdatasync(fd, (failure) => done(failure, count));
    };
    Reflect.apply(write, fs, [fd, ...args, hasSyncedWrites(fd) ? thenSync : done]);
  }) as typeof write;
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
