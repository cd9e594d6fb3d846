import { AlertService, FleetService } from "@mon/proto";
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useRangeQuery } from "../api/use-promql.ts";
import { useClient } from "../api/use-rpc.ts";
import { usePageTools } from "../shell/page-context.ts";
import { Time } from "../time/time.tsx";
import { type Interval, timestampText } from "../time/time-range.ts";
import { Button } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { Icon } from "../ui/icon.tsx";
import { Link } from "../ui/link.tsx";
import { Loaded, PartialResult } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { type TimelineEvent, timelineEvents } from "./timeline-events.ts";
import { useWording } from "./use-wording.ts";

const FIRST_EVENTS = 6;
const MORE_EVENTS = 50;
const BARS_PER_LANE_MAX = 300;
const TICKS = [0, 0.25, 0.5, 0.75, 1];
const DAY_MS = 86_400_000;
/** "What changed?" examines this window around the start of an event. */
const CHANGE_WINDOW = { beforeMs: 600_000, afterMs: 1_800_000 } as const;

/**
 * What happened in the page's time range: alerts, unhealthy hosts and changes of the configuration and of the cluster.
 *
 * @param isWanted - false while the cards above it are loading, which its requests would delay
 */
export function Timeline({ isWanted }: { isWanted: boolean }): VNode {
  const wording = useWording();
  const { t } = wording;
  const alertClient = useClient(AlertService);
  const fleetClient = useClient(FleetService);
  const query = useRangeQuery(
    isWanted ? "timeline" : null,
    async (interval, signal) => {
      const range = { startMs: BigInt(interval.startMs), endMs: BigInt(interval.endMs) };
      const [alerts, fleet] = await Promise.all([
        alertClient.listAlertHistory(range, { signal }),
        fleetClient.getTimeline(range, { signal }),
      ]);
      return { interval, alerts, fleet };
    },
    { intervalMs: 20_000 },
  );
  const events = useMemo(
    () => (query.data === undefined ? [] : timelineEvents(query.data.alerts, query.data.fleet, wording)),
    [query.data, wording],
  );
  return (
    <Card title={t.timeline} isFlush>
      <Loaded query={query}>
        {({ interval, alerts, fleet }) => {
          const omitted = alerts.omittedPeriods + fleet.episodesTotal - fleet.episodes.length;
          const cut = omitted > 0 ? [t.eventsCut(omitted)] : [];
          return (
            <>
              <PartialResult warnings={[...new Set([...alerts.missing, ...fleet.missing, ...cut])]} />
              {events.length === 0 ? (
                <p class="overview-quiet muted">{t.quiet}</p>
              ) : (
                <>
                  <Lanes events={events} interval={interval} />
                  <EventTable events={events} />
                </>
              )}
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}

/** Draws the events as bars. The table below has the same links, so the keyboard and screen readers skip these. */
function Lanes({ events, interval }: { events: readonly TimelineEvent[]; interval: Interval }): VNode {
  const { format } = useWording();
  const nowMs = usePageTools().clock.now();
  const spanMs = interval.endMs - interval.startMs;
  const percent = (atMs: number): number =>
    100 * Math.max(0, Math.min(1, (atMs - interval.startMs) / spanMs));
  const lanes = [...Map.groupBy(events, ({ lane }) => lane)].sort(([a], [b]) => a.localeCompare(b));
  return (
    <div class="overview-lanes" aria-hidden="true">
      {lanes.map(([lane, ofLane]) => (
        <div key={lane}>
          <span title={lane}>{lane}</span>
          <div class="overview-lane">
            {ofLane
              .slice(0, BARS_PER_LANE_MAX)
              .map(({ startMs, endMs = nowMs, tone, title, detail, link }) => (
                <span
                  key={`${startMs} ${tone} ${title}`}
                  class={`is-${tone}`}
                  style={{ left: `${percent(startMs)}%`, width: `${percent(endMs) - percent(startMs)}%` }}
                >
                  <Link {...link} tabIndex={-1} title={`${format.dateTime(startMs)} ${title}: ${detail}`} />
                </span>
              ))}
          </div>
        </div>
      ))}
      <div>
        <span />
        <div class="overview-ticks">
          {TICKS.map((share) => {
            const atMs = interval.startMs + share * spanMs;
            return <span key={share}>{spanMs > 3 * DAY_MS ? format.date(atMs) : format.time(atMs)}</span>;
          })}
        </div>
      </div>
    </div>
  );
}

function EventTable({ events }: { events: readonly TimelineEvent[] }): VNode {
  const { t, hostText, format } = useWording();
  const { clock } = usePageTools();
  const [count, setCount] = useState(FIRST_EVENTS);
  const windowOf = ({ startMs }: TimelineEvent) => ({
    start: timestampText(startMs - CHANGE_WINDOW.beforeMs),
    end: timestampText(Math.min(startMs + CHANGE_WINDOW.afterMs, Math.floor(clock.now()))),
  });
  const columns: Column<TimelineEvent>[] = [
    { id: "time", title: hostText.time, width: "124px", cell: ({ startMs }) => <Time atMs={startMs} /> },
    {
      id: "event",
      title: t.event,
      isRowHeader: true,
      cell: ({ tone, title, detail, link }) => (
        <span class={`overview-event is-${tone}`}>
          <Icon name={tone === "waiting" ? "info" : tone} /> <Link {...link}>{title}</Link>{" "}
          <span class="muted">{detail}</span>
        </span>
      ),
    },
    {
      id: "duration",
      title: hostText.duration,
      isNumeric: true,
      shownFrom: "tablet",
      cell: ({ startMs, endMs }) =>
        endMs === undefined ? t.ongoing : endMs > startMs && format.duration(endMs - startMs),
    },
    {
      id: "changes",
      title: hostText.whatChanged,
      isTitleHidden: true,
      isNumeric: true,
      width: "130px",
      shownFrom: "tablet",
      cell: (event) => (
        <Link to="/changes" params={windowOf(event)}>
          {hostText.whatChanged}
        </Link>
      ),
    },
  ];
  return (
    <>
      <Table
        label={t.timeline}
        columns={columns}
        rows={events.slice(0, count)}
        rowKey={({ startMs, tone, title }) => `${startMs} ${tone} ${title}`}
      />
      {events.length > count && (
        <p class="overview-quiet">
          <Button isSmall onClick={() => setCount(count + MORE_EVENTS)}>
            {t.showEvents(Math.min(MORE_EVENTS, events.length - count))}
          </Button>
        </p>
      )}
    </>
  );
}
