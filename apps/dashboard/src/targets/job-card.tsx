import { type ScrapeTarget, TargetState } from "@mon/proto";
import type { VNode } from "preact";
import { useShowMore } from "../alerts/show-more.tsx";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { pathOf } from "../shell/route.ts";
import { Age } from "../time/time.tsx";
import { LabelList, Status } from "../ui/badge.tsx";
import { Card } from "../ui/card.tsx";
import { Link } from "../ui/link.tsx";
import { EmptyState } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { messages } from "./messages.ts";

/** A target, and the host of the agent that scrapes it. */
export type TargetRow = ScrapeTarget & { readonly agent: string };

interface JobCardProps {
  readonly name: string;
  readonly all: readonly TargetRow[];
  /** The targets that pass the filters. */
  readonly rows: readonly TargetRow[];
}

const STATES = [
  { state: TargetState.UNSPECIFIED, name: "unknown", tone: "waiting" },
  { state: TargetState.UP, name: "up", tone: "good" },
  { state: TargetState.DOWN, name: "down", tone: "bad" },
  { state: TargetState.DROPPED, name: "dropped", tone: "neutral" },
] as const;

/** The targets of one job. */
export function JobCard({ name, all, rows }: JobCardProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const [shown, more] = useShowMore(rows, 20);
  const count = (wanted: TargetState): number => all.filter(({ state }) => state === wanted).length;
  const status = (row: TargetRow): VNode => {
    const look = STATES.find(({ state }) => state === row.state) ?? STATES[0];
    return <Status tone={look.tone} label={t.states[look.name]} />;
  };
  const lastScrape = ({ scrapedAtMs, durationMs }: TargetRow): VNode | false =>
    scrapedAtMs > 0n && (
      <>
        <Age atMs={Number(scrapedAtMs)} />
        <div class="muted">{format.duration(durationMs)}</div>
      </>
    );
  const columns: Column<TargetRow>[] = [
    { id: "state", title: t.state, width: "116px", cell: status },
    { id: "target", title: t.target, isRowHeader: true, cell: (row) => <TargetCell {...row} /> },
    {
      id: "agent",
      title: t.agent,
      width: "160px",
      shownFrom: "desktop",
      cell: ({ agent }) => <Link to={pathOf("hosts", agent)}>{agent}</Link>,
    },
    {
      id: "scraped",
      title: t.lastScrape,
      width: "120px",
      isNumeric: true,
      shownFrom: "tablet",
      cell: lastScrape,
    },
  ];
  return (
    <Card
      isFlush
      class="targets-job"
      title={name}
      description={t.upOf(count(TargetState.UP), all.length - count(TargetState.DROPPED))}
    >
      <Table
        label={name}
        columns={columns}
        rows={shown}
        rowKey={(row) => `${shown.indexOf(row)}`}
        empty={<EmptyState title={t.emptyJob} />}
      />
      {more}
    </Card>
  );
}

function TargetCell({ url, labels, discoveredLabels, lastError }: TargetRow): VNode {
  const t = useMessages(messages);
  return (
    <div class="targets-cell">
      <code>{url || discoveredLabels.__address__}</code>
      {lastError !== "" && <p class="ui-field-error">{lastError}</p>}
      {url !== "" && <LabelList labels={labels} />}
      {Object.keys(discoveredLabels).length > 0 && (
        <details>
          <summary class="muted">{t.discovered}</summary>
          <LabelList labels={discoveredLabels} />
        </details>
      )}
    </div>
  );
}
