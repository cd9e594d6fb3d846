/** Three local servers with a log on disk. The benchmark needs only their process ids and the leader's port. */
export interface Cluster extends AsyncDisposable {
  readonly name: string;
  readonly pids: readonly number[];
  /** Where the leader serves clients. */
  readonly leaderPort: number;
}

/** Polls until `ask` returns a value or the timeout expires. */
export async function eventually<Value>(
  what: string,
  ask: () => Promise<Value | undefined>,
  timeoutMs = 20_000,
): Promise<Value> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    // A server that is not up yet refuses connections.
    const value = await ask().catch(() => undefined);
    if (value !== undefined) return value;
    if (performance.now() > endMs) throw new Error(`gave up after ${timeoutMs} ms waiting for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
