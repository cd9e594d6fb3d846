/**
 * Makes a broker that runs from its sources keep its embedded store in the Redis at `BENCH_REDIS_URL`. No setting can do that, because
 * this store is not ready for users.
 */
import { registerHooks } from "node:module";

const url = new URL("./redis-level-store.ts", import.meta.url).href;

registerHooks({
  resolve: (specifier, context, next) => next(specifier === "@mon/level-store" ? url : specifier, context),
});
