import type { AlertHistory, AlertPeriod } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { pathOf } from "../shell/route.ts";
import { type Interval, rangeFromInterval } from "../time/time-range.ts";
import { Link } from "../ui/link.tsx";
import { ownLabels, severityOf } from "./alert-row.ts";
import { SEVERITY_TONES } from "./alert-status.tsx";
import { roundedMs } from "./alert-table.tsx";
import { messages } from "./messages.ts";
import { surroundingsOf } from "./period.ts";
import { useShowMore } from "./show-more.tsx";

const TICKS = [0, 0.25, 0.5, 0.75, 1];

const intervalOf = ({ firedAtMs, endMs }: AlertPeriod): Interval => ({
  startMs: Number(firedAtMs),
  endMs: Number(endMs),
});
const totalMsOf = ({ periods }: AlertHistory): number =>
  periods.reduce((sum, { firedAtMs, endMs }) => sum + Number(endMs - firedAtMs), 0);

/** A row for each alert with bars for the times in which it would have fired, the longest first. */
export function ReplayTimeline({
  alerts,
  interval,
}: {
  alerts: readonly AlertHistory[];
  interval: Interval;
}): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const [shown, more] = useShowMore(
    [...alerts].sort((a, b) => totalMsOf(b) - totalMsOf(a)),
    25,
  );
  const spanMs = interval.endMs - interval.startMs;
  const bar = (period: AlertPeriod): VNode => {
    const { startMs, endMs } = intervalOf(period);
    const left = `min(${(100 * (startMs - interval.startMs)) / spanMs}%, 100% - 3px)`;
    return (
      <span
        key={startMs}
        title={format.interval({ startMs, endMs })}
        style={{ left, width: `${(100 * (endMs - startMs)) / spanMs}%` }}
      />
    );
  };
  return (
    <>
      <ul class="alert-timeline" aria-label={t.replay.timeline}>
        <li aria-hidden="true">
          <div class="alert-axis muted">
            {TICKS.map((share) => (
              <span key={share}>{format.dateTime(interval.startMs + share * spanMs)}</span>
            ))}
          </div>
        </li>
        {shown.map((alert) => {
          const { fingerprint, labels, hostId, periods } = alert;
          const { instance = labels.alertname, ...others } = ownLabels(labels);
          const last = periods.at(-1)!;
          const around = rangeFromInterval(
            surroundingsOf({ activeAtMs: last.firedAtMs, resolvedAtMs: last.endMs }, interval.endMs),
          );
          return (
            <li key={fingerprint}>
              <div
                class="alert-timeline-name"
                title={Object.entries(others)
                  .map((pair) => pair.join("="))
                  .join(" ")}
              >
                {hostId === "" ? (
                  instance
                ) : (
                  <Link to={pathOf("hosts", hostId)} params={{ ...around }}>
                    {instance}
                  </Link>
                )}
                <div class="muted">{Object.values(others).join(" · ")}</div>
              </div>
              <div class={`alert-track is-${SEVERITY_TONES[severityOf(labels)]}`} aria-hidden="true">
                {periods.map(bar)}
              </div>
              <div class="alert-timeline-total">
                {t.replay.total(periods.length, format.duration(roundedMs(totalMsOf(alert))))}
                <div class="muted">{format.interval(intervalOf(last))}</div>
              </div>
            </li>
          );
        })}
      </ul>
      {more}
    </>
  );
}
