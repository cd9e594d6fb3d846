import { type ChangedSeries, type ChangeGroup, ChangeKind, type FindChangesResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Sparkline } from "../charts/sparkline.tsx";
import { useMessages } from "../i18n/language.ts";
import { unitOfMetric } from "../i18n/unit.ts";
import { useFormat } from "../i18n/use-format.ts";
import { type Params, pathOf } from "../shell/route.ts";
import { rangeFromInterval } from "../time/time-range.ts";
import { Badge } from "../ui/badge.tsx";
import { Button, ButtonLink } from "../ui/button.tsx";
import { Link } from "../ui/link.tsx";
import { relativeChange, windowShares } from "./change-summary.ts";
import { messages } from "./messages.ts";

export type Grouping = "host" | "metric";

const COLLAPSED_SERIES = 3;

interface ChangeGroupCardProps {
  readonly report: FindChangesResponse;
  readonly group: ChangeGroup;
  readonly grouping: Grouping;
  readonly rank: number;
}

/** The changes of one host or one metric. */
export function ChangeGroupCard({ report, group, grouping, rank }: ChangeGroupCardProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const [isExpanded, setExpanded] = useState(false);
  const listed = isExpanded ? group.series : group.series.slice(0, COLLAPSED_SERIES);
  return (
    <section class="ui-card changes-group" aria-label={group.name || t.noHost}>
      <div class="changes-head">
        <span class="changes-rank">{rank}</span>
        <h2>
          {grouping === "host" ? (
            <HostLink host={group.name} params={rangeOf(report)} />
          ) : (
            <Link to="/explore" params={{ metric: group.name, ...rangeOf(report) }}>
              {group.name}
            </Link>
          )}
        </h2>
        <span class="muted">{t.groupCount(format.count(group.changed), format.count(group.examined))}</span>
        {group.series.length > COLLAPSED_SERIES && (
          <Button isSmall variant="quiet" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
            {isExpanded ? t.showFewer : t.showMore(group.series.length - COLLAPSED_SERIES)}
          </Button>
        )}
      </div>
      <ul>
        {listed.map((index) => (
          <ChangeRow key={index} report={report} series={report.series[index]!} grouping={grouping} />
        ))}
      </ul>
    </section>
  );
}

function ChangeRow({
  report,
  series,
  grouping,
}: {
  report: FindChangesResponse;
  series: ChangedSeries;
  grouping: Grouping;
}): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { host, metric, kind, before, during } = series;
  const unit = unitOfMetric(metric, series.isRate);
  const [from, to] = [format.value(before, unit), format.value(during, unit)];
  const words: Partial<Record<ChangeKind, string>> = {
    [ChangeKind.ROSE]: t.rose(from, to),
    [ChangeKind.FELL]: t.fell(from, to),
    [ChangeKind.APPEARED]: t.appeared(to),
    [ChangeKind.STOPPED]: t.stopped(from),
  };
  const relative = relativeChange(before, during);
  const labels = series.labels.map(({ name, value }) => `${name}=${value}`).join(", ");
  const explore = { expr: series.expression, ...rangeOf(report) };
  return (
    <li class="changes-row">
      <div class="changes-name">
        {grouping === "host" ? (
          <Link to="/explore" params={explore}>
            {metric}
          </Link>
        ) : (
          <HostLink host={host} params={rangeOf(report)} />
        )}
        <span class="muted" title={labels}>
          {labels}
        </span>
      </div>
      <div class="changes-words">
        <span>{words[kind]}</span>
        <span class="ui-row muted">
          {relative !== undefined && <Badge>{relative}</Badge>}
          {t.since(
            format.timeWithin(Number(series.sinceMs), {
              startMs: Number(report.startMs),
              endMs: Number(report.endMs),
            }),
          )}
        </span>
      </div>
      <Sparkline values={series.points} band={windowShares(series, report)} heightPx={36} />
      <ButtonLink
        variant="quiet"
        isSmall
        icon="explore"
        to="/explore"
        params={explore}
        title={t.openInExplore}
        aria-label={t.openInExplore}
      />
    </li>
  );
}

/** @param host - an `instance` label, which for a scraped host is its id with a port */
function HostLink({ host, params }: { host: string; params: Params }): VNode {
  const t = useMessages(messages);
  if (host === "") return <span>{t.noHost}</span>;
  return (
    <Link to={pathOf("hosts", host.replace(/:\d+$/, ""))} params={params}>
      {host}
    </Link>
  );
}

/** Returns the time range for links: the period before, and the window. */
function rangeOf({ baselineStartMs, endMs }: FindChangesResponse): Params {
  return { ...rangeFromInterval({ startMs: Number(baselineStartMs), endMs: Number(endMs) }) };
}
