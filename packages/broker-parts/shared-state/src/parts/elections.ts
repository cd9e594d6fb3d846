import { type Claim, decodeClaims, ElectionsFsm, encodeClaims } from "@mon/cluster";
import type { Collection, SharedPart } from "../part.ts";

/** Backups omit the elections, because a restored broker should elect the replicas that write to it now. */
const elections: Collection<ElectionsFsm, readonly Claim[]> = {
  name: "elections",
  save: (state) => (state.groups.size > 0 ? textOf(state) : undefined),
  additions: (saved, state) =>
    [...Map.groupBy(decodeClaims(saved), ({ group }) => group)]
      .filter(([group]) => !state.groups.has(group))
      .map(([group, command]) => ({ items: [group], command })),
};

/** The elected replicas of HA pairs. */
export const electionsPart: SharedPart<ElectionsFsm, ElectionsFsm, readonly Claim[]> = {
  number: 6,
  since: 11,
  create: () => new ElectionsFsm(),
  encode: encodeClaims,
  stateOf: (machine) => machine,
  apply: (state, claims) => state.with(claims),
  file: {
    name: "ha-elections.json",
    encode: (state) => [textOf(state)],
    decode: (text) => new ElectionsFsm().with(decodeClaims(text)),
  },
  collections: [elections],
  onJoin: "ignore",
};

function textOf(state: ElectionsFsm): string {
  return Buffer.from(state.toBytes()).toString();
}
