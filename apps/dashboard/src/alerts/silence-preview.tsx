import { type Alert, AlertService, type PreviewSilenceResponse } from "@mon/proto";
import type { VNode } from "preact";
import type { Query } from "../api/use-query.ts";
import { useRpc } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useRuleGroups } from "../shell/broker-state.tsx";
import { Loading, Notice, PartialResult } from "../ui/states.tsx";
import { ownLabels, stateOf } from "./alert-row.ts";
import { AlertStatus, SeverityBadge } from "./alert-status.tsx";
import { messages } from "./messages.ts";

export interface Matcher {
  readonly label: string;
  readonly type: string;
  readonly value: string;
}

const SHOWN_MAX = 6;

/** Asks the broker which alerts match, so that the preview uses its regular expressions. No matchers send no request. */
export function useSilencePreview(matchers: readonly Matcher[]): Query<PreviewSilenceResponse> {
  const request = { matchers: matchers.map(({ label, type, value }) => ({ label, type, value })) };
  return useRpc(AlertService.method.previewSilence, matchers.length === 0 ? null : request, {
    keepsPrevious: true,
    debounceMs: 250,
  });
}

/** The active alerts that a silence matches. @param effect - says what happens to that many alerts */
export function SilencePreview({
  query,
  effect,
}: {
  query: Query<PreviewSilenceResponse>;
  effect: (count: number) => string;
}): VNode {
  const t = useMessages(messages);
  // The shared list has the translated summaries.
  const listed = useRuleGroups().data?.groups.flatMap(({ rules }) => rules.flatMap(({ alerts }) => alerts));
  const summaryOf = (alert: Alert): string | undefined =>
    (listed?.find(({ fingerprint }) => fingerprint === alert.fingerprint) ?? alert).annotations.summary;
  const { data, error, isLoading } = query;
  if (error !== undefined) return <Notice tone="bad">{error.rawMessage}</Notice>;
  if (data === undefined) return isLoading ? <Loading /> : <Notice>{t.silence.needsMatcher}</Notice>;
  return (
    <section class="alert-preview" aria-label={t.silence.preview} aria-busy={isLoading}>
      <strong role="status">{effect(data.count)}</strong>
      <ul>
        {data.alerts.slice(0, SHOWN_MAX).map((alert) => (
          <li key={alert.fingerprint} class="ui-row">
            <AlertStatus state={stateOf(alert)} labels={alert.labels} />
            {alert.labels.alertname}
            <SeverityBadge labels={alert.labels} />
            <span class="muted">
              {summaryOf(alert) || Object.values(ownLabels(alert.labels)).join(" · ")}
            </span>
          </li>
        ))}
      </ul>
      {data.count > SHOWN_MAX && <p class="muted">{t.andMore(data.count - SHOWN_MAX)}</p>}
      <PartialResult warnings={data.missingBrokerIds.map(t.brokerMissing)} />
    </section>
  );
}
