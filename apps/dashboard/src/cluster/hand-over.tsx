import type { CopyProgress, GetRingResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Card } from "../ui/card.tsx";
import { Meter } from "../ui/meter.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { messages } from "./messages.ts";

/** The progress of the current hand-over, and the ring changes that are queued. */
export function HandOver({ ring }: { ring: GetRingResponse }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { pending, undrained, uncopied, copying, waiting, uncleared } = ring;
  const epoch = `${pending?.epoch}`;
  const step =
    undrained.length > 0 ? t.draining(epoch, undrained.join(", ")) : t.copying(epoch, uncopied.join(", "));
  const columns: Column<CopyProgress>[] = [
    { id: "to", title: t.to, isRowHeader: true, cell: ({ nodeId }) => nodeId },
    {
      id: "partitions",
      title: t.partitions,
      isNumeric: true,
      shownFrom: "tablet",
      cell: (row) => t.partOf(format.count(row.partitions), format.count(row.partitionsTotal)),
    },
    {
      id: "progress",
      title: t.progress,
      width: "25%",
      cell: (row) => (
        <Meter
          ratio={row.isDone ? 1 : Number(row.partitions) / Math.max(1, Number(row.partitionsTotal))}
          limits={null}
        />
      ),
    },
    {
      id: "bytes",
      title: t.bytes,
      isNumeric: true,
      cell: ({ bytes }) => format.value(Number(bytes), "bytes"),
    },
    {
      id: "rate",
      title: t.rate,
      isNumeric: true,
      shownFrom: "tablet",
      cell: ({ bytesPerSecond }) => format.value(bytesPerSecond, "bytes/s"),
    },
    {
      id: "left",
      title: t.left,
      isNumeric: true,
      cell: ({ isDone, leftMs, absent }) => (
        <>
          {isDone ? t.done : leftMs === undefined ? "–" : format.duration(Number(leftMs))}
          {absent.length > 0 && <small class="cluster-note">{t.waitsFor(absent.join(", "))}</small>}
        </>
      ),
    },
  ];
  return (
    <Card title={t.handOver} description={pending === undefined ? t.noHandOver : step} isFlush>
      {copying.length > 0 && (
        <Table label={t.handOver} columns={columns} rows={copying} rowKey={({ nodeId }) => nodeId} />
      )}
      {waiting.length > 0 && <p class="cluster-footer">{t.queued(waiting.join(", "))}</p>}
      {uncleared.length > 0 && <p class="cluster-footer muted">{t.uncleared(uncleared.join(", "))}</p>}
    </Card>
  );
}
