import { RuleKind } from "@mon/proto";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { PromqlChart } from "../../charts/promql-chart.tsx";
import { useMessages } from "../../i18n/language.ts";
import type { Unit } from "../../i18n/unit.ts";
import { useFormat } from "../../i18n/use-format.ts";
import { usePageTools } from "../../shell/page-context.ts";
import { Card } from "../../ui/card.tsx";
import { EmptyState } from "../../ui/states.tsx";
import { messages as alertMessages } from "../messages.ts";
import { ReplayProgress, ReplayResult, SPANS_MS } from "../rule-replay.tsx";
import { useReplay } from "../use-replay.ts";
import { messages } from "./messages.ts";
import { isThreshold, type RuleDraft, ruleOf } from "./rule-draft.ts";

/** A replay is an expensive query, so it waits for a pause in typing. */
const DEBOUNCE_MS = 700;

/** The last week of a draft's value with its threshold, and the alerts that it would have raised. */
export function RulePreview({ draft, kind, unit }: { draft: RuleDraft; kind: RuleKind; unit: Unit }): VNode {
  const t = useMessages(messages);
  const common = useMessages(alertMessages);
  const format = useFormat();
  const { clock } = usePageTools();
  const replay = useReplay();
  const [week] = useState(() => {
    const endMs = Math.floor(clock.now());
    return { startMs: endMs - SPANS_MS.week, endMs };
  });
  const [charted, setCharted] = useState(draft.expression);
  const rule = ruleOf(
    {
      ...draft,
      name: common.alert,
      summary: "",
      annotations: draft.annotations.filter(([name]) => name === "no_data"),
    },
    kind,
  );
  useEffect(() => {
    replay.cancel();
    const timer = setTimeout(() => {
      setCharted(draft.expression.trim());
      if (rule?.kind === RuleKind.ALERTING) void replay.start(rule, week);
    }, DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [
    draft.expression,
    rule?.query,
    rule?.forMs,
    rule?.keepFiringForMs,
    JSON.stringify([rule?.labels, rule?.annotations]),
  ]);
  const value = Number(draft.threshold);
  const thresholds =
    draft.operator !== "" && isThreshold(draft.threshold)
      ? [{ value, label: `${draft.operator} ${format.value(value, unit)}` }]
      : [];
  return (
    <div class="ui-stack rule-preview">
      {charted !== "" && (
        <PromqlChart
          title={common.replay.spans.week}
          query={charted}
          interval={week}
          unit={unit}
          thresholds={thresholds}
          heightPx={220}
          linksToExplore={false}
        />
      )}
      {rule === undefined && (
        <Card>
          <EmptyState icon="alerts" title={t.incomplete}>
            {t.incompleteDetail}
          </EmptyState>
        </Card>
      )}
      <ReplayProgress {...replay} />
      {replay.state.phase === "done" && <ReplayResult {...replay.state} />}
    </div>
  );
}
