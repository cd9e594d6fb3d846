import { type ScalingDecision, ScalingService } from "@mon/proto";
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { useRpc } from "../api/use-rpc.ts";
import { HistoryChart } from "../charts/history-chart.tsx";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePageTools } from "../shell/page-context.ts";
import { Age } from "../time/time.tsx";
import { Card } from "../ui/card.tsx";
import { EmptyState, Loaded, Notice } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { messages } from "./messages.ts";
import { signalText, whyOf } from "./scaling-decision.ts";

const DECISIONS_MAX = 100;

/** The desired number of brokers, its reasons, and the running actions. It shows nothing if autoscaling is off. */
export function Scaling(): VNode | null {
  const t = useMessages(messages);
  const format = useFormat();
  const { clock } = usePageTools();
  const scaling = useRpc(ScalingService.method.getScaling, {}).data;
  const decisions = useRpc(
    ScalingService.method.listScalingDecisions,
    scaling?.provider ? { limit: DECISIONS_MAX } : null,
  );
  const points = useMemo(() => pointsOf(decisions.data?.decisions ?? [], clock.now()), [decisions.data]);
  if (!scaling?.provider) return null;

  const { provider, minBrokers, maxBrokers, manual, pause, actions, orphans, problem } = scaling;
  const range = manual === 0 ? t.automatic(minBrokers, maxBrokers, provider) : t.manual(manual, provider);
  const columns: Column<ScalingDecision>[] = [
    { id: "when", title: t.when, isRowHeader: true, cell: ({ atMs }) => <Age atMs={Number(atMs)} /> },
    {
      id: "brokers",
      title: t.brokers,
      cell: ({ current, desired }) => (current === desired ? current : `${current} → ${desired}`),
    },
    {
      id: "why",
      title: t.why,
      cell: (decision) => (
        <>
          {whyOf(decision, t)}
          <small class="cluster-note">
            {decision.proposals.map((proposal) => signalText(proposal, t)).join(" · ")}
          </small>
        </>
      ),
    },
  ];
  return (
    <div class="cluster-columns">
      <HistoryChart
        title={t.wanted}
        points={points}
        lines={[{ name: t.wanted, value: ({ desired }) => desired }]}
        isStepped
      />
      <Card
        title={t.scaling}
        description={`${range} ${t.pauses[pause] ?? ""}`}
        isFlush
        class="cluster-scaling"
      >
        {actions.map(({ key, nodeId, isRemoval, state, sinceMs, failure }) => (
          <Notice key={key} tone={failure === "" ? "waiting" : "warning"}>
            {t.action(nodeId, isRemoval, state, format.duration(Math.max(0, clock.now() - Number(sinceMs))))}{" "}
            {failure}
          </Notice>
        ))}
        {orphans.map((nodeId) => (
          <Notice key={nodeId}>{t.orphan(nodeId)}</Notice>
        ))}
        {problem !== "" && (
          <Notice tone="warning" title={t.providerSilent}>
            {problem}
          </Notice>
        )}
        <Loaded query={decisions}>
          {({ decisions: rows }) => (
            <Table
              label={t.decisions}
              columns={columns}
              rows={rows}
              rowKey={({ atMs }) => `${atMs}`}
              empty={<EmptyState title={t.noDecisions} />}
            />
          )}
        </Loaded>
      </Card>
    </div>
  );
}

/** Returns decisions, which come newest first, as the points of a chart. The last one holds until now. */
function pointsOf(decisions: readonly ScalingDecision[], nowMs: number) {
  const points = decisions.map(({ atMs, desired }) => ({ timeMs: Number(atMs), desired }));
  const [last] = points;
  return last === undefined
    ? []
    : [...points.reverse(), { ...last, timeMs: Math.max(nowMs, last.timeMs + 1) }];
}
