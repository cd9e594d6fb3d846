import { setFlagsFromString } from "node:v8";

/**
 * V8 allocates lists in the old generation when those made in the same place have lived long, as some do while a broker starts.
 * Those of every batch land there then, soon dead, and whatever they list is kept, and moved twice, until the next full collection.
 * Collections of the young took 150 ms of processor time a second under full load; without that they take 40.
 *
 * To be called after the start: once a flag has changed, Node compiles its own modules instead of taking them from its cache.
 */
export function stopPretenuring(): void {
  setFlagsFromString("--no-allocation-site-pretenuring");
}
