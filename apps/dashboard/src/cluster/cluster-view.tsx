import "./cluster.css";
import type { RingState } from "@mon/proto";
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { HistoryChart } from "../charts/history-chart.tsx";
import { lineStyle } from "../charts/palette.ts";
import { useMessages } from "../i18n/language.ts";
import { FindingNotice } from "../overview/finding-notice.tsx";
import { useBrokerStatus } from "../shell/broker-state.tsx";
import { messages as shellMessages } from "../shell/messages.ts";
import { clusterFindings, clusterProblems } from "../shell/problem-counts.ts";
import { Badge } from "../ui/badge.tsx";
import { Card } from "../ui/card.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { Loaded, Loading } from "../ui/states.tsx";
import { HandOver } from "./hand-over.tsx";
import { KeyOwnerForm } from "./key-owner-form.tsx";
import { Load } from "./load.tsx";
import { Members } from "./members.tsx";
import { type ClusterMessages, messages } from "./messages.ts";
import { RaftFacts } from "./raft-facts.tsx";
import { ringFromState } from "./ring.ts";
import { RingPicture } from "./ring-picture.tsx";
import { RingPlans } from "./ring-plans.tsx";
import { Scaling } from "./scaling.tsx";
import { SingleBroker } from "./single-broker.tsx";
import { type ClusterState, useCluster } from "./use-cluster.ts";
import { aloneLayout, layoutFromAnswer } from "./use-load.ts";

/** The view at `#/cluster`. */
export function ClusterView(): VNode {
  const t = useMessages(messages);
  const title = useMessages(shellMessages).views.cluster;
  const { status, isOutdated } = useBrokerStatus();
  const cluster = useCluster(status?.clusterId ?? "");
  const findings = status?.findings ?? [];
  const { count, level } = clusterProblems(findings);
  const verdict = (
    <Badge tone={count === 0 ? "good" : level}>{count === 0 ? t.healthy : t.problems(count)}</Badge>
  );
  return (
    <>
      <PageHeader
        title={title}
        badges={status !== null && !isOutdated && verdict}
        description={cluster.data && summaryOf(cluster.data, t)}
      />
      {clusterFindings(findings).map((finding) => (
        <FindingNotice key={finding.summary} finding={finding} />
      ))}
      {status === null ? (
        <Loading />
      ) : status.clusterId === "" ? (
        <>
          <Load layout={aloneLayout(status.brokerId)} />
          <SingleBroker status={status} />
        </>
      ) : (
        <Loaded query={cluster}>{(state) => <Cluster state={state} />}</Loaded>
      )}
    </>
  );
}

function Cluster({ state }: { state: ClusterState }): VNode {
  const t = useMessages(messages);
  const { members, raft, history } = state;
  const ringState = state.ring.ring;
  const ring = useRing(ringState);
  const [position, setPosition] = useState<number | null>(null);
  const colours = new Map(
    members.members.map(({ facts }, index) => [facts?.nodeId ?? "", lineStyle(index).colour]),
  );
  const hasRing = ring !== null && ring.size > 0;
  return (
    <>
      <Load layout={layoutFromAnswer(state)} />
      <Members answer={state} colours={colours} />
      <div class="cluster-columns">
        <div class="ui-stack">
          {ringState !== undefined && (
            <Card title={t.ring}>
              <RingPicture state={ringState} ring={ring} colours={colours} position={position} />
            </Card>
          )}
          {hasRing && <KeyOwnerForm ring={ring} colours={colours} onPosition={setPosition} />}
        </div>
        <div class="ui-stack">
          <HandOver ring={state.ring} />
          {hasRing && (
            <RingPlans ring={ring} epoch={ringState?.epoch ?? 0n} isStoreShared={members.isStoreShared} />
          )}
          <RaftFacts raft={raft} leaderId={members.leaderId} last={history.at(-1)} />
        </div>
      </div>
      <div class="ui-grid">
        <HistoryChart
          title={t.elections}
          points={history}
          lines={[{ name: t.elections, value: (point) => point.elections }]}
        />
        <HistoryChart
          title={t.commits}
          unit="per second"
          points={history}
          lines={[{ name: t.commits, value: (point) => point.commitsPerSecond }]}
        />
      </div>
      <Scaling />
    </>
  );
}

function summaryOf({ members, ring: { ring } }: ClusterState, t: ClusterMessages): string {
  const count = members.members.length;
  const copies = Math.min(ring?.parameters?.replicationFactor ?? 1, ring?.members.length ?? 1);
  return `${members.isStoreShared ? t.sharedSummary(count) : t.summary(count, copies)} ${t.id} ${members.clusterId}`;
}

/** Builds the ring again only when it has changed, since a response arrives every two seconds. */
function useRing(state: RingState | undefined): ReturnType<typeof ringFromState> {
  const identity = JSON.stringify(state, (_, value) => (typeof value === "bigint" ? `${value}` : value));
  return useMemo(() => (state === undefined ? null : ringFromState(state)), [identity]);
}
