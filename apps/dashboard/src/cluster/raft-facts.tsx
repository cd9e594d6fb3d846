import type { GetRaftStatusResponse } from "@mon/proto";
import type { VNode } from "preact";
import { Fact, Facts } from "../common/facts.tsx";
import { formatAge } from "../common/freshness.ts";
import { usePageTools } from "../shell/page-context.ts";
import type { ClusterPoint } from "./cluster-history.ts";

interface RaftFactsProps {
  readonly raft: GetRaftStatusResponse;
  readonly leaderId: string;
  /** The last look of the history. */
  readonly last: ClusterPoint | undefined;
}

const ROLES: Readonly<Record<string, string>> = {
  leader: "Leader",
  follower: "Follower",
  candidate: "Candidate",
  preCandidate: "Asks whether it would be elected",
};

/** How the broker that answers takes part in Raft. */
export function RaftFacts({ raft, leaderId, last }: RaftFactsProps): VNode {
  const { clock } = usePageTools();
  const { role, nodeId, voters } = raft;
  return (
    <div class="card facts raft">
      <Facts title={`Raft on ${nodeId}`}>
        <Fact name="Role">
          {ROLES[role] ?? "None: its log cannot be used"}
          {role !== "" && !voters.includes(nodeId) && <small> without a vote</small>}
        </Fact>
        <Fact name="Leader">{leaderId === "" ? "None is known" : leaderId}</Fact>
        <Fact name="Term">{String(raft.term)}</Fact>
        <Fact name="Last election seen">
          {last === undefined || last.electedAtMs === null ? "–" : formatAge(last.electedAtMs, clock.now())}
        </Fact>
        <Fact name="Last entry">{String(raft.lastIndex)}</Fact>
        <Fact name="Committed">{String(raft.committed)}</Fact>
        <Fact name="Applied">{String(raft.applied)}</Fact>
        <Fact name="State">
          <code>{raft.stateHash.slice(0, 12) || "–"}</code>
        </Fact>
      </Facts>
      {role !== "leader" && leaderId !== "" && (
        <p class="note">
          How far the others are behind is known to {leaderId}, which leads: its page shows it.
        </p>
      )}
    </div>
  );
}
