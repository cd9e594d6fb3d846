/** How long a cluster may take to get somewhere, on a machine that is busy with other tests. */
export const waiting = { timeout: 120_000, interval: 200 };
