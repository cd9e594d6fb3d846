import type { DeploymentServers } from "../../harness/redis/deployment.ts";

/**
 * Where a packer can die: before a request leaves, with the request on its way and its answer unheard, and after the
 * answer. `look` are the requests that find out what a block holds.
 */
export const packingSteps = [
  "before look",
  "after look",
  "before chunk",
  "during chunk",
  "after chunk",
  "during replace",
  "after replace",
] as const;
export type PackingStep = (typeof packingSteps)[number];

/** What a packing process is to do. */
export interface PackingTask {
  readonly servers: DeploymentServers;
  readonly prefix: string;
  /** Where it kills itself, at the n-th time that it comes there; absent to pack to the end. */
  readonly step?: PackingStep;
  readonly nth?: number;
}
