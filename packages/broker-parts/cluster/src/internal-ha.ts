/** The election of one replica of each HA pair. These exports are for the other packages of mon, and are not part of the API. */

export { type Candidate, DuplicateFinder, replicaHash, type StoredRange } from "./ha/duplicate-finder.ts";
export { decodeClaims, ElectionsFsm, encodeClaims } from "./ha/elections-fsm.ts";
export type { HaFacts } from "./ha/ha-facts.ts";
export { type Admission, type ElectionLog, HaTracker, type ReplicaWrite } from "./ha/ha-tracker.ts";
export { type SeriesWriter, SeriesWriters, seriesWritersMax } from "./ha/series-writers.ts";
export { pairsAmong, type Sighting, Sightings } from "./ha/sightings.ts";
export { type Claim, electionLimits } from "./ha/terms.ts";
