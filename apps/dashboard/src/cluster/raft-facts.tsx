import type { GetRaftStatusResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Card, Properties } from "../ui/card.tsx";
import type { ClusterPoint } from "./cluster-history.ts";
import { messages } from "./messages.ts";

interface RaftFactsProps {
  readonly raft: GetRaftStatusResponse;
  readonly leaderId: string;
  /** The last reading of the history. */
  readonly last: ClusterPoint | undefined;
}

/** The Raft status of the responding broker. */
export function RaftFacts({ raft, leaderId, last }: RaftFactsProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { role, nodeId, voters } = raft;
  const roles: Readonly<Record<string, string>> = t.roles;
  const roleText =
    role === "" ? t.noRole : `${roles[role] ?? role}${voters.includes(nodeId) ? "" : t.withoutVote}`;
  return (
    <Card title={t.raft(nodeId)} description={role !== "leader" && leaderId !== "" && t.askLeader(leaderId)}>
      <Properties
        items={[
          [t.role, roleText],
          [t.leader, leaderId || t.noLeader],
          [t.term, `${raft.term}`],
          [t.lastElection, last?.electedAtMs ? format.age(last.electedAtMs) : "–"],
          [t.lastEntry, `${raft.lastIndex}`],
          [t.committed, `${raft.committed}`],
          [t.applied, `${raft.applied}`],
          [t.stateHash, raft.stateHash.slice(0, 12) || "–"],
        ]}
      />
    </Card>
  );
}
