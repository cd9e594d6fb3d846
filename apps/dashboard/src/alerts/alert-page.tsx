import { Code } from "@connectrpc/connect";
import { type Alert, AlertService, AlertState, type GetAlertResponse } from "@mon/proto";
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { useRpc } from "../api/use-rpc.ts";
import { useLanguage, useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePermissions } from "../shell/permissions.ts";
import { pathOf } from "../shell/route.ts";
import { useRoute } from "../shell/router.ts";
import { Time } from "../time/time.tsx";
import { rangeFromInterval, timestampText } from "../time/time-range.ts";
import { useNow } from "../time/use-now.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { LabelList } from "../ui/badge.tsx";
import { Button, ButtonLink } from "../ui/button.tsx";
import { Card, Properties } from "../ui/card.tsx";
import { CodeBlock } from "../ui/code-block.tsx";
import { Link, SafeLink } from "../ui/link.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { EmptyState, Loaded, Notice, PartialResult } from "../ui/states.tsx";
import { AcknowledgeButton, AcknowledgementNotice } from "./acknowledgement.tsx";
import { AlertChart } from "./alert-chart.tsx";
import { AlertDeliveries } from "./alert-deliveries.tsx";
import { AlertPeriods } from "./alert-periods.tsx";
import { AlertRoute, InhibitionNotice } from "./alert-route.tsx";
import { isAboutBrokers, ownLabels, stateOf, unitOfRule } from "./alert-row.ts";
import { AlertMarks, AlertStatus, SeverityBadge } from "./alert-status.tsx";
import { roundedMs } from "./alert-table.tsx";
import { messages } from "./messages.ts";
import { onsetOf, surroundingsOf } from "./period.ts";
import { RuleHealth, useRulePage } from "./rule-status.tsx";
import { useSilenceDialog } from "./silence-dialog.tsx";
import { CLOCK_SLACK_MS, EndSilenceButton } from "./silence-list.tsx";
import { translatedAlert } from "./starter-summaries.ts";

/** A longer expression is collapsed. The built-in rules for disks and CPUs would otherwise fill the page. */
const EXPRESSION_LENGTH_MAX = 400;

/** The page at `#/alerts/<fingerprint>?at=`, to which notifications link. @param atMs - a time in the period to show; 0 for the latest */
export function AlertPage({ fingerprint, atMs }: { fingerprint: string; atMs: bigint }): VNode {
  const t = useMessages(messages);
  const query = useRpc(AlertService.method.getAlert, { fingerprint, atMs });
  if (query.data?.alert !== undefined) {
    const { alert } = query.data;
    return (
      <Loaded query={query}>
        {(found) => <AlertDetails found={found} alert={alert} onChange={query.reload} />}
      </Loaded>
    );
  }
  return (
    <>
      <PageHeader title={t.alert} parents={[{ label: t.tabs.alerts, to: "/alerts" }]} />
      {query.error?.code === Code.NotFound ? (
        <Card>
          <EmptyState
            icon="alerts"
            title={t.page.notFound}
            action={<ButtonLink to="/alerts">{t.page.seeAll}</ButtonLink>}
          >
            {t.page.notFoundDetail}
          </EmptyState>
        </Card>
      ) : (
        <Loaded query={query}>{() => null}</Loaded>
      )}
    </>
  );
}

interface DetailsProps {
  readonly found: GetAlertResponse;
  readonly alert: Alert;
}

function AlertDetails({ found, alert, onChange }: DetailsProps & { onChange: () => void }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const nowMs = useNow(5_000);
  const { mayOperate } = usePermissions();
  const [onSilence, dialog] = useSilenceDialog(onChange);
  const { labels, annotations, fingerprint } = translatedAlert(alert, found.group, useLanguage(), format);
  const route = useRpc(AlertService.method.explainRoute, { labels });
  const state = stateOf(alert);
  const checkedAtMs = nowMs + CLOCK_SLACK_MS;
  const silences = found.silences.filter(
    ({ startsAtMs, endsAtMs }) => startsAtMs <= checkedAtMs && checkedAtMs < endsAtMs,
  );
  const latest = found.periods.at(-1);
  const onset = onsetOf(alert, nowMs);
  useRangeAround(alert, nowMs);
  return (
    <>
      <PageHeader
        title={labels.alertname ?? t.alert}
        parents={[{ label: t.tabs.alerts, to: "/alerts" }]}
        badges={
          <>
            <SeverityBadge labels={labels} />
            <AlertStatus state={state} labels={labels} />
            <AlertMarks {...alert} />
          </>
        }
        description={annotations.summary}
        actions={
          <>
            <ButtonLink
              icon="changes"
              to="/changes"
              params={{
                start: timestampText(onset.startMs),
                end: timestampText(onset.endMs),
                ...rangeFromInterval(surroundingsOf(alert, nowMs)),
              }}
            >
              {t.page.whatChanged}
            </ButtonLink>
            {found.watchedQuery !== "" && (
              <ButtonLink icon="explore" to="/explore" params={{ expr: found.watchedQuery }}>
                {t.explore}
              </ButtonLink>
            )}
            {alert.acknowledgement === undefined && <AcknowledgeButton alert={alert} onChange={onChange} />}
            {mayOperate && silences.length === 0 && (
              <Button
                variant={state === "resolved" ? "default" : "primary"}
                icon="silenced"
                onClick={() => onSilence(labels)}
              >
                {t.silence.verb}
              </Button>
            )}
          </>
        }
      />
      <PartialResult warnings={found.missing} />
      {latest !== undefined && latest.activeAtMs > alert.activeAtMs && (
        <Notice
          tone={latest.open ? "warning" : "neutral"}
          action={
            <ButtonLink isSmall to={pathOf("alerts", fingerprint)}>
              {t.page.showLatest}
            </ButtonLink>
          }
        >
          {latest.open ? t.page.activeAgain : t.page.earlierPeriod}
        </Notice>
      )}
      {silences.map((silence) => (
        <Notice
          key={silence.id}
          title={t.page.silencedUntil(format.dateTime(Number(silence.endsAtMs)))}
          action={<EndSilenceButton silence={silence} onEnded={onChange} />}
        >
          {[silence.comment, silence.createdBy].filter(Boolean).join(" — ")}
        </Notice>
      ))}
      <AcknowledgementNotice alert={alert} onChange={onChange} />
      {alert.inhibited && <InhibitionNotice route={route.data} />}
      <Facts found={found} alert={alert} />
      {found.watchedQuery !== "" && <AlertChart found={found} alert={alert} />}
      <AlertRoute query={route} />
      <div class="ui-grid alert-columns">
        <AlertDeliveries found={found} route={route.data} alert={alert} />
        {found.periods.length > 0 && <AlertPeriods alert={alert} periods={found.periods} />}
      </div>
      <RuleCard {...found} />
      {dialog}
    </>
  );
}

/** Moves the page's time range to the alert's period if it shows none of it, as when an old notification is opened. */
function useRangeAround(alert: Alert, nowMs: number): void {
  const time = useTimeRange();
  const { setParams } = useRoute();
  useLayoutEffect(() => {
    const { startMs, endMs } = time.interval();
    const isOutside =
      (!time.isLive && alert.activeAtMs > endMs) || (Number(alert.resolvedAtMs) || nowMs) < startMs;
    if (isOutside) setParams({ ...rangeFromInterval(surroundingsOf(alert, nowMs)) });
  }, []);
}

function Facts({ found: { group }, alert }: DetailsProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const nowMs = useNow(5_000);
  const { hostId, labels, value, state } = alert;
  const {
    summary: _,
    description,
    runbook_url: runbookUrl,
    runbook = runbookUrl,
    ...others
  } = alert.annotations;
  const rule = group?.rules[0];
  const [sinceMs, endMs] = [Number(alert.firedAtMs || alert.activeAtMs), Number(alert.resolvedAtMs)];
  const isAboutBroker = group !== undefined && isAboutBrokers(group);
  const items: (readonly [string, ComponentChildren] | false)[] = [
    isAboutBroker && [t.page.broker, <Link to="/cluster">{labels.instance ?? t.page.cluster}</Link>],
    !isAboutBroker && hostId !== "" && [t.host, <Link to={pathOf("hosts", hostId)}>{hostId}</Link>],
    [alert.firedAtMs === 0n ? t.page.pendingSince : t.page.fired, <Time atMs={sinceMs} hasSeconds />],
    endMs > 0 && [t.states.resolved, <Time atMs={endMs} hasSeconds />],
    [t.duration, format.duration(roundedMs((endMs || nowMs) - sinceMs))],
    state === AlertState.PENDING &&
      rule !== undefined && [t.page.firesAt, <Time atMs={sinceMs + Number(rule.forMs)} hasSeconds />],
    rule !== undefined &&
      !Number.isNaN(value) && [t.value, <data value={value}>{format.value(value, unitOfRule(rule))}</data>],
    alert.posted && [t.page.source, <SafeLink href={alert.generatorUrl}>{t.page.posted}</SafeLink>],
    !!runbook && [
      t.page.runbook,
      <SafeLink href={runbook}>{/^https?:/i.test(runbook) ? t.page.openRunbook : runbook}</SafeLink>,
    ],
  ];
  return (
    <Card class="alert-facts">
      <div class="ui-stack">
        {description && <p>{description}</p>}
        <Properties items={items.filter((item) => item !== false)} />
        {Object.keys(others).length > 0 && (
          <Properties
            items={Object.entries(others).map(([name, text]) => [name, <SafeLink key={name} href={text} />])}
          />
        )}
        <LabelList labels={ownLabels(labels)} />
      </div>
    </Card>
  );
}

function RuleCard({ group, periods }: GetAlertResponse): VNode | null {
  const t = useMessages(messages);
  const format = useFormat();
  const rulePage = useRulePage();
  const rule = group?.rules[0];
  if (group === undefined || rule === undefined)
    return periods.length === 0 ? null : <Notice>{t.page.noRule}</Notice>;
  return (
    <Card
      title={t.rule}
      actions={
        <ButtonLink isSmall {...rulePage(group, rule, "week")}>
          {t.replay.lastWeek}
        </ButtonLink>
      }
    >
      <div class="ui-stack alert-expression">
        {rule.query.length <= EXPRESSION_LENGTH_MAX ? (
          <CodeBlock text={rule.query} />
        ) : (
          <details>
            <summary>
              {t.replay.expression}: <code>{ends(rule.query)}</code>
            </summary>
            <CodeBlock text={rule.query} />
          </details>
        )}
        <Properties
          items={[
            [t.rules.group, <Link {...rulePage(group, rule)}>{group.name}</Link>],
            [t.rules.for, format.duration(Number(rule.forMs))],
            [t.rules.interval, format.duration(Number(group.intervalMs))],
            [t.rules.health, <RuleHealth rule={rule} />],
          ]}
        />
        {rule.lastError !== "" && <Notice tone="warning">{rule.lastError}</Notice>}
      </div>
    </Card>
  );
}

/** Returns the start of a long expression and its end, which usually has the threshold. */
function ends(expression: string): string {
  return `${expression.slice(0, 48)} … ${expression.slice(-16)}`;
}
