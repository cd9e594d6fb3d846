/** The election of one replica of each HA pair. These exports are for the other packages of mon, and are not part of the API. */

export type { AskBrokers } from "./ha/duplicate-check.ts";
export { decodeClaims, ElectionsFsm, encodeClaims } from "./ha/elections-fsm.ts";
export type { HaFacts } from "./ha/ha-facts.ts";
export { type Admission, type ElectionLog, HaTracker, type ReplicaWrite } from "./ha/ha-tracker.ts";
export { pairsAmong, type Sighting, Sightings } from "./ha/sightings.ts";
export { TargetElections, type TargetWrite } from "./ha/target-elections.ts";
export { type Claim, electionLimits } from "./ha/terms.ts";
export { haElectionsSince } from "./state/command-version.ts";
