/** Polling options for waiting until a cluster reaches some state, on a machine that is busy with other tests. */
export const waiting = { timeout: 120_000, interval: 200 };
