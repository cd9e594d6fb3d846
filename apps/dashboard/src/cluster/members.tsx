import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Age } from "../time/time.tsx";
import { Status } from "../ui/badge.tsx";
import { Card } from "../ui/card.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { MemberName } from "./member-name.tsx";
import { type ClusterAnswer, type MemberRow, memberRows } from "./member-row.ts";
import { messages } from "./messages.ts";
import { formatShare } from "./ring-picture.tsx";

/** The brokers of the cluster. */
export function Members({
  answer,
  colours,
}: {
  answer: ClusterAnswer;
  colours: ReadonlyMap<string, number>;
}): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const rows = memberRows(answer, t, format);
  const noted = (main: VNode | string, note: VNode | string | false): VNode => (
    <>
      {main}
      {note && <small class="cluster-note">{note}</small>}
    </>
  );
  const figure = (value: number | null, text: (value: number) => string): VNode | string =>
    value === null ? "–" : <data value={value}>{text(value)}</data>;
  const columns: Column<MemberRow>[] = [
    {
      id: "broker",
      title: t.broker,
      isRowHeader: true,
      cell: ({ nodeId, isSelf }) => noted(<MemberName nodeId={nodeId} colours={colours} />, isSelf && t.self),
    },
    {
      id: "state",
      title: t.state,
      cell: ({ level, state, sinceMs }) =>
        noted(<Status tone={level} label={state} />, <Age atMs={sinceMs} />),
    },
    { id: "heartbeat", title: t.heartbeat, cell: ({ heartbeat }) => heartbeat },
    {
      id: "share",
      title: t.share,
      isNumeric: true,
      cell: ({ share, weight }) =>
        noted(figure(share, formatShare), weight !== 1 && t.weight(format.value(weight))),
    },
    { id: "raft", title: "Raft", cell: ({ part }) => t.parts[part] },
    {
      id: "behind",
      title: t.behind,
      isNumeric: true,
      cell: ({ behind, sending }) =>
        noted(
          figure(behind, (count) => format.count(count)),
          sending,
        ),
    },
    { id: "zone", title: t.zone, cell: ({ zone }) => zone || "–" },
    { id: "version", title: t.version, cell: ({ version }) => version },
    {
      id: "addresses",
      title: t.addresses,
      cell: ({ agentAddress, peerAddress }) => noted(agentAddress, peerAddress),
    },
  ];
  return (
    <Card title={t.members} isFlush class="cluster-members">
      <Table label={t.members} columns={columns} rows={rows} rowKey={({ nodeId }) => nodeId} />
    </Card>
  );
}
