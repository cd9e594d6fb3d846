import type { HaFacts } from "@mon/cluster";
import { electionLimits, seriesWritersMax } from "@mon/cluster";
import type { Finding } from "./finding.ts";

const pairsMax = 3;

const untracked: Finding = {
  kind: "ha_group_limit",
  severity: "warning",
  summary: `HA pairs form more than ${electionLimits.groups} groups, send more than ${seriesWritersMax} series, or have labels that are too long`,
  meaning: "some series have the samples of both replicas",
  remedy:
    "set ha.groupLabels to short external labels that identify a pair, or send fewer series to each broker",
  brokerIds: [],
};

/** Reports HA pairs of which both replicas are stored. */
export function haFindings(facts: HaFacts): Finding[] {
  const pairs = [...facts.unconfigured].slice(0, pairsMax).map(([sentLabel, replicas]): Finding => {
    // The sender chose these strings. They are printed on terminals, and the label is part of a command.
    const label = sentLabel.replace(/[^\w.]/g, "_");
    const values = replicas.map((replica) => `${label}="${replica.replace(/\p{C}/gu, "?")}"`);
    return {
      kind: "ha_pair_unconfigured",
      severity: "notice",
      summary: `an HA pair writes the same series with ${values.join(" and ")}`,
      meaning: "both replicas are stored, which doubles sums",
      remedy: remedyFor(label, facts),
      brokerIds: [],
    };
  });
  return [...pairs, ...(facts.hasUntracked ? [untracked] : [])];
}

function remedyFor(label: string, { replicaLabel, groupLabels }: HaFacts): string {
  const grouping = `ha.groupLabels (now [${groupLabels.join(", ")}]) to the external labels that identify a pair, or to [] if there is only one pair`;
  if (replicaLabel === undefined)
    return `run monctl config set ha.replicaLabel=${label}, and set ${grouping}`;
  if (replicaLabel !== label)
    return `rename the label at the senders to ${replicaLabel}, which is ha.replicaLabel`;
  return `check that every broker has ha.replicaLabel, and set ${grouping}`;
}
