import type { AlertRule, ReplayRuleResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePageTools } from "../shell/page-context.ts";
import { useRoute } from "../shell/router.ts";
import type { Interval } from "../time/time-range.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { Button } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { SelectField, TextArea, TextField } from "../ui/fields.tsx";
import { EmptyState, Notice, PartialResult } from "../ui/states.tsx";
import { messages } from "./messages.ts";
import { durationFromText, durationText } from "./period.ts";
import { ReplayTimeline } from "./replay-timeline.tsx";
import type { ReplaySpan } from "./rule-status.tsx";
import { type Replay, useReplay } from "./use-replay.ts";

const SPANS: readonly ReplaySpan[] = ["day", "week", "range"];
export const SPANS_MS = { day: 86_400_000, week: 604_800_000 } as const;

/** Shows what a rule would have raised, also with another expression or pending period. The parameter `replay` starts it. */
export function RuleReplay({ rule }: { rule: AlertRule }): VNode {
  const t = useMessages(messages);
  const time = useTimeRange();
  const { clock } = usePageTools();
  const { params } = useRoute();
  const requested = SPANS.find((each) => each === params.get("replay"));
  const [span, setSpan] = useState(requested ?? "week");
  const [query, setQuery] = useState(rule.query);
  const [pending, setPending] = useState(durationText(Number(rule.forMs)));
  const { state, start, cancel } = useReplay();
  const forMs = durationFromText(pending);
  const run = (event?: Event): void => {
    event?.preventDefault();
    const nowMs = Math.floor(clock.now());
    const interval = span === "range" ? time.interval() : { startMs: nowMs - SPANS_MS[span], endMs: nowMs };
    if (forMs !== null) void start({ ...rule, query, forMs: BigInt(forMs) }, interval);
  };
  useEffect(() => {
    if (requested !== undefined) run();
  }, []);
  return (
    <>
      <Card title={t.replay.title} description={t.replay.explanation}>
        <form class="ui-stack alert-replay" onSubmit={run}>
          <TextArea
            required
            label={t.replay.expression}
            rows={query.length > 300 ? 6 : 2}
            value={query}
            onValue={setQuery}
          />
          <div class="ui-row">
            <TextField
              label={t.rules.for}
              value={pending}
              onValue={setPending}
              error={forMs === null ? t.silence.badDuration : undefined}
            />
            <SelectField
              label={t.replay.span}
              value={span}
              options={SPANS.map((value) => ({ value, label: t.replay.spans[value] }))}
              onValue={setSpan}
            />
            <Button type="submit" variant="primary" disabled={forMs === null}>
              {t.replay.run}
            </Button>
          </div>
          <ReplayProgress state={state} cancel={cancel} />
        </form>
      </Card>
      {state.phase === "done" && <ReplayResult {...state} />}
    </>
  );
}

/** The progress of a running replay, or why it has failed. */
export function ReplayProgress({ state, cancel }: Pick<Replay, "state" | "cancel">): VNode {
  const t = useMessages(messages);
  return (
    <>
      {state.phase === "running" && (
        <div class="ui-row alert-progress">
          <progress aria-label={t.replay.progress} value={state.share} />
          <span class="muted">{Math.floor(100 * state.share)} %</span>
          <Button isSmall onClick={cancel}>
            {t.replay.cancel}
          </Button>
        </div>
      )}
      {state.phase === "failed" && (
        <Notice tone="bad" title={t.replay.failed}>
          {state.error.rawMessage}
        </Notice>
      )}
    </>
  );
}

/** The alerts that a replay has found. */
export function ReplayResult({
  result,
  interval,
}: {
  result: ReplayRuleResponse;
  interval: Interval;
}): VNode {
  const t = useMessages(messages).replay;
  const format = useFormat();
  const { alerts, stopReason, missing, atMs, stepMs } = result;
  const times = alerts.reduce((sum, { periods }) => sum + periods.length, 0);
  const covered = stopReason === "" ? interval : { startMs: interval.startMs, endMs: Number(atMs) };
  const basis = t.basis(format.interval(covered), format.duration(Number(stepMs)));
  return (
    <Card
      isFlush
      title={t.result}
      description={
        <span role="status">{times === 0 ? basis : `${t.summary(times, alerts.length)} ${basis}`}</span>
      }
    >
      {stopReason !== "" && (
        <Notice tone="warning" title={t.stopped(format.dateTime(Number(atMs)))}>
          {stopReason}
        </Notice>
      )}
      <PartialResult warnings={missing} />
      {times > 0 && <ReplayTimeline alerts={alerts} interval={interval} />}
      {times === 0 && stopReason === "" && (
        <EmptyState icon="good" title={t.none}>
          {t.noneDetail}
        </EmptyState>
      )}
    </Card>
  );
}
