import type { GetUsageResponse, RetentionUsage } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../../i18n/language.ts";
import { useFormat } from "../../i18n/use-format.ts";
import { Card } from "../../ui/card.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { messages } from "./messages.ts";

/** The space that the selected series will need once they have been written for their whole retention. */
export function Forecast({ usage: { retention, copies } }: { usage: GetUsageResponse }): VNode | null {
  const t = useMessages(messages);
  const format = useFormat();
  if (retention.length === 0) return null;
  const size = (bytes: number): string => format.value(Math.round(bytes), "bytes");
  const nameOf = ({ match, hosts }: RetentionUsage): string =>
    [match, hosts !== "" && (hosts !== "*" || match === "") && `${t.hosts} ${hosts}`]
      .filter(Boolean)
      .join(" · ") || t.defaultRule;
  const columns: Column<RetentionUsage>[] = [
    { id: "rule", title: t.rule, isRowHeader: true, cell: nameOf },
    { id: "kept", title: t.retention, isNumeric: true, cell: (rule) => format.duration(rule.retentionMs) },
    {
      id: "series",
      title: t.series,
      isNumeric: true,
      shownFrom: "tablet",
      cell: (rule) => format.count(rule.series),
    },
    { id: "size", title: t.size, isNumeric: true, shownFrom: "tablet", cell: (rule) => size(rule.bytes) },
    { id: "day", title: t.perDay, isNumeric: true, cell: (rule) => size(rule.bytesPerDay) },
    { id: "forecast", title: t.forecast, isNumeric: true, cell: (rule) => size(rule.forecastBytes) },
  ];
  const bytes = retention.reduce((sum, rule) => sum + rule.forecastBytes, 0);
  const ofCopies = copies > 1 ? t.ofCopies(copies, size(copies * bytes)) : "";
  return (
    <Card title={t.diskForecast} description={`${t.willNeed(size(bytes))} ${ofCopies}`} isFlush>
      <Table label={t.diskForecast} columns={columns} rows={retention} rowKey={nameOf} />
    </Card>
  );
}
