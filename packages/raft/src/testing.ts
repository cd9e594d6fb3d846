/**
 * A simulator that runs a cluster with failures in virtual time, from one seed. Start at {@link simulate}.
 *
 * @packageDocumentation
 */

export type { Fault } from "./testing/fault.ts";
export type { SimulationProfile } from "./testing/profile.ts";
export { SeededRandom } from "./testing/seeded-random.ts";
export { type SimulationOptions, type SimulationResult, simulate } from "./testing/simulation.ts";
export type { SimulationWorkload, WorkloadCall, WorkloadQuery } from "./testing/workload.ts";
