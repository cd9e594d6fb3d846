// Synced appends of entries of 256 bytes. On a tmpfs (TMPDIR) a sync costs nothing.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Entry } from "@mon/raft";
import { runBenchmark } from "../../../tools/bench/library.ts";
import { LevelStorage } from "../src/index.ts";

const folder = await mkdtemp(join(tmpdir(), "mon-raft-level-bench-"));
const storage = new LevelStorage({ directory: join(folder, "raft") });
const data = Uint8Array.from({ length: 256 }, (_, i) => i);
let lastIndex = 0;

const append = (count: number) => async (): Promise<number> => {
  const hardState = { term: 1, votedFor: "a", commit: lastIndex };
  const entries = Array.from(
    { length: count },
    (): Entry => ({ index: ++lastIndex, term: 1, type: "command", data, timestampMs: 0 }),
  );
  await storage.log.append({ hardState, reset: undefined, entries });
  return count;
};

try {
  await storage.log.open();
  await runBenchmark(import.meta.url, [
    { name: "append/batch-1", unit: "entries", run: append(1) },
    { name: "append/batch-256", unit: "entries", run: append(256) },
  ]);
} finally {
  await storage.close();
  await rm(folder, { recursive: true });
}
