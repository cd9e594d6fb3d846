import type { Redis } from "ioredis";

/** Returns how often a server executes each command during some work, including the calls of scripts. */
export async function commandsDuring(
  redis: Redis,
  work: () => Promise<unknown>,
): Promise<Record<string, number>> {
  await redis.config("RESETSTAT");
  await work();
  const stats = (await redis.info("commandstats")).matchAll(/^cmdstat_(\w+):calls=(\d+)/gm);
  return Object.fromEntries(Array.from(stats, ([, name, calls]) => [name, Number(calls)]));
}
