import { Session } from "node:inspector/promises";

/** Collects all garbage, and returns the bytes that remain in this thread's heap. */
export async function liveHeapBytes(): Promise<number> {
  const session = new Session();
  session.connect();
  try {
    await session.post("HeapProfiler.collectGarbage");
    return process.memoryUsage().heapUsed;
  } finally {
    // The reply arrives within a task of the inspector, which must end before its session does.
    await new Promise(setImmediate);
    session.disconnect();
  }
}
