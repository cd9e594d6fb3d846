import type { DeploymentServers } from "../../harness/redis/deployment.ts";

/**
 * The crash points of a packer: before a request is sent, while it is in flight, and after its response. `look` stands for the
 * requests that read a block's contents.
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

/** The task of a packing process. */
export interface PackingTask {
  readonly servers: DeploymentServers;
  readonly prefix: string;
  /** The step at which the process kills itself, the `nth` time that it gets there. Without it, packing runs to completion. */
  readonly step?: PackingStep;
  readonly nth?: number;
}
