import type { ReadCaches } from "./read-caches.ts";
import type { BucketDeps } from "./stored-fragments.ts";

/** What reading a host needs. */
export interface HostReadDeps extends BucketDeps {
  /** Without it, everything is fetched. */
  readonly caches?: ReadCaches;
}
