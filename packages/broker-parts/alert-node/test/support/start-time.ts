/** When the clocks of these tests start: 2023-11-14 22:13:20 UTC. */
export const startMs = 1_700_000_000_000;
