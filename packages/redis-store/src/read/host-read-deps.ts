import type { ReadCaches } from "./read-caches.ts";
import type { BucketDeps } from "./stored-fragments.ts";

export interface HostReadDeps extends BucketDeps {
  /** Without caches, every read fetches everything that it needs from Redis. */
  readonly caches?: ReadCaches;
}
