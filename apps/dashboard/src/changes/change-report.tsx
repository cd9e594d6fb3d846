import type { FindChangesResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Card } from "../ui/card.tsx";
import { EmptyState, Notice, PartialResult } from "../ui/states.tsx";
import { ChangeGroupCard, type Grouping } from "./change-group-card.tsx";
import { verdictOf } from "./change-summary.ts";
import { messages } from "./messages.ts";

/** What the broker has found: a summary, the limits of the result, and the ranked hosts or metrics. */
export function ChangeReport({
  report,
  grouping,
}: {
  report: FindChangesResponse;
  grouping: Grouping;
}): VNode {
  const t = useMessages(messages);
  const { count } = useFormat();
  const verdict = verdictOf(report);
  const examined = count(report.seriesExamined);
  const groups = grouping === "host" ? report.hosts : report.metrics;
  const total = grouping === "host" ? report.hostsChanged : report.metricsChanged;
  return (
    <>
      <PartialResult
        warnings={report.missing.map((reason) =>
          reason.startsWith("there is too little data before the window") ? t.shortened : reason,
        )}
      />
      {report.sampled && (
        <Notice tone="warning" title={t.sampled(examined, count(report.seriesTotal))}>
          {t.sampledHint}
        </Notice>
      )}
      {verdict === "much" || verdict === "little" ? (
        <p class="changes-summary" role="status">
          {verdict === "little" && <strong>{t.little} </strong>}
          {t.summary(count(report.seriesChanged), examined, report.hostsChanged, report.metricsChanged)}{" "}
          <span class="muted">{t.legend}</span>
        </p>
      ) : (
        <Card>
          <EmptyState icon={verdict === "nothing" ? "good" : "info"} title={t.empty[verdict]}>
            {verdict === "nothing"
              ? t.nothingHint(count(report.seriesExamined - report.seriesSparse))
              : t.emptyHints[verdict]}
          </EmptyState>
        </Card>
      )}
      {groups.length > 0 && report.seriesSparse > report.seriesExamined / 2 && (
        <Notice title={t.mostlySparse(count(report.seriesSparse))}>{t.emptyHints.sparse}</Notice>
      )}
      {groups.map((group, index) => (
        <ChangeGroupCard
          key={`${grouping} ${group.name}`}
          {...{ report, group, grouping }}
          rank={index + 1}
        />
      ))}
      {total > groups.length && <p class="muted">{t.topOnly(groups.length, count(total))}</p>}
    </>
  );
}
