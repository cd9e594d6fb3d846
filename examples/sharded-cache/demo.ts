/** Fills a cache on three servers, and counts the hits after a server joins and after it leaves. */
import { startServer } from "./server.ts";
import { ShardedCache } from "./sharded-cache.ts";

const servers = await Promise.all([1, 2, 3, 4].map(startServer));
const keys = Array.from({ length: 200 }, (_, i) => `session:${i}`);
const cache = new ShardedCache();

async function countHits(when: string): Promise<void> {
  let hits = 0;
  for (const key of keys) if ((await cache.get(key)) !== undefined) hits++;
  console.log(`${when}: ${hits} of ${keys.length} keys hit`);
}

for (const i of [0, 1, 2]) cache.add(`cache-${i}`, servers[i]!.url);
for (const key of keys) await cache.set(key, `value of ${key}`);
await countHits("three servers");

cache.add("cache-3", servers[3]!.url);
await countHits("a fourth has joined");

cache.remove("cache-3");
await countHits("it has left again");

for (const { server } of servers) server.close();
