/** The main thread's side of a query that is split over several workers. `split-query.ts` is the side of the worker that leads it. */
import { setMaxListeners } from "node:events";
import type { StoredSeries } from "../series/host-series-source.ts";
import { childOf, ended } from "./abort.ts";
import type { QueryThread, ThreadControl } from "./query-thread.ts";
import type { WorkerInput } from "./task.ts";
import type { Evaluated, Task, TaskName } from "./tasks.ts";

/** Whether workers read the store themselves. Otherwise the main thread reads for them, and a split would only add to its work. */
export async function hasSnapshots(stored: StoredSeries): Promise<boolean> {
  // This range overlaps no segment and no recorded loss.
  const nothing = {
    matchers: [],
    afterMs: Number.MAX_SAFE_INTEGER - 1,
    untilMs: Number.MIN_SAFE_INTEGER,
    lastOnly: false,
  };
  // The query's own reads report the errors of the store.
  const snapshot = await stored.snapshot?.(nothing).catch(() => undefined);
  snapshot?.release([]);
  return snapshot !== undefined;
}

/** Runs a task on the first thread, which hands parts to all of them. It settles only when all have stopped reading. */
export async function runSplit<Name extends TaskName>(
  threads: readonly QueryThread[],
  task: Task<Name>,
  stored: StoredSeries,
  control: ThreadControl,
): Promise<Evaluated<Name>> {
  const abort = childOf(control.signal);
  const parts = threads.length;
  // Each part listens to the signal, and Node would warn of a leak.
  setMaxListeners(0, abort.signal);
  const ofPart = {
    ...control,
    signal: abort.signal,
    samplesMax: Math.floor(control.samplesMax / parts),
    parts,
  };
  const missing = new Set<string>();
  const running: Promise<void>[] = [];
  const noteMissing = (result: Pick<Evaluated<Name>, "missing">): void => {
    for (const reason of result.missing) missing.add(reason);
  };
  const workers = threads.map((thread) => (input: WorkerInput) => {
    const part = thread.runPacked({ name: "part" in input ? "part" : "series", input }, stored, ofPart);
    running.push(part.then(noteMissing, () => abort.abort(ended)));
    return part;
  });
  try {
    const result = await threads[0]!.run(task, stored, { ...control, workers });
    noteMissing(result);
    return { ...result, missing: [...missing] };
  } finally {
    abort.abort(ended);
    await Promise.all(running);
  }
}
