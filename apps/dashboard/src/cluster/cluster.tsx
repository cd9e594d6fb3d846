import type { RingState } from "@mon/proto";
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { HistoryChart } from "../charts/history-chart.tsx";
import { lineStyle } from "../charts/palette.ts";
import { HandOver } from "./hand-over.tsx";
import { KeyOwnerForm } from "./key-owner-form.tsx";
import { memberRows } from "./member-row.ts";
import { Members } from "./members.tsx";
import { RaftFacts } from "./raft-facts.tsx";
import { ringFromState } from "./ring.ts";
import { RingPicture } from "./ring-picture.tsx";
import { Scaling } from "./scaling.tsx";
import { useCluster } from "./use-cluster.ts";

/** The cluster: ring, members, Raft, and what is handed over. @param clusterId - empty for a broker that is alone */
export function Cluster({ clusterId }: { clusterId: string }): VNode {
  const { answer, history } = useCluster(clusterId);
  const [position, setPosition] = useState<number | null>(null);
  const ring = useRing(answer?.ring.ring);
  const rows = useMemo(() => (answer === null ? [] : memberRows(answer)), [answer]);
  const colours = useMemo(() => new Map(rows.map(({ nodeId }, i) => [nodeId, lineStyle(i).colour])), [rows]);
  return (
    <section id="cluster" aria-labelledby="cluster-title">
      <div class="section-head">
        <h2 id="cluster-title">Cluster</h2>
        {answer !== null && (
          <span class="count">
            {answer.members.clusterId} · brokers{" "}
            {answer.members.isStoreShared ? "share a store" : "each have a store"}
          </span>
        )}
      </div>
      {clusterId === "" && (
        <p class="card nothing">
          This broker is alone. Started with <code>--bootstrap</code> it forms a cluster, which others come to
          with <code>--join</code>.
        </p>
      )}
      {answer?.ring.ring !== undefined && (
        <div class="cluster">
          <div class="card ring-card">
            <h3>Ring</h3>
            <RingPicture state={answer.ring.ring} ring={ring} colours={colours} position={position} />
            {ring !== null && ring.size > 0 && (
              <KeyOwnerForm ring={ring} colours={colours} onPosition={setPosition} />
            )}
          </div>
          <div class="side">
            <Members rows={rows} colours={colours} />
            <RaftFacts raft={answer.raft} leaderId={answer.members.leaderId} last={history.at(-1)} />
            <HandOver ring={answer.ring} />
            <div class="history">
              <HistoryChart
                title="Elections since this page was opened"
                unit="none"
                points={history}
                lines={[{ name: "", value: (point) => point.elections }]}
              />
              <HistoryChart
                title="Entries committed to Raft's log"
                unit="per second"
                points={history}
                lines={[{ name: "", value: (point) => point.commitsPerSecond }]}
              />
            </div>
          </div>
          <Scaling />
        </div>
      )}
    </section>
  );
}

/** Built again only for another ring, since an answer comes every two seconds. */
function useRing(state: RingState | undefined): ReturnType<typeof ringFromState> {
  const identity =
    state === undefined
      ? ""
      : JSON.stringify(state, (_, value) => (typeof value === "bigint" ? `${value}` : value));
  return useMemo(() => (state === undefined ? null : ringFromState(state)), [identity]);
}
