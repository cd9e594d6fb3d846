import type { RuleGroup } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Card } from "../ui/card.tsx";
import { Link } from "../ui/link.tsx";
import { Table, type TableSort } from "../ui/table.tsx";
import { messages } from "./messages.ts";
import { RuleHealth, useRulePage } from "./rule-status.tsx";
import { useShowMore } from "./show-more.tsx";

/** The rules of all groups in one table, the most expensive first. A rule's cost is its evaluation time per minute. */
export function RuleCosts({ groups }: { groups: readonly RuleGroup[] }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const rulePage = useRulePage();
  const [sort, setSort] = useState<TableSort>({ column: "cost", isDescending: true });
  const rows = groups.flatMap((group) =>
    group.rules.map((rule, index) => ({
      group,
      rule,
      index,
      costMs: (rule.durationMs * 60_000) / Number(group.intervalMs),
    })),
  );
  const valueOfRow = ({ rule, costMs }: (typeof rows)[number]): number =>
    Number(
      { samples: rule.samplesRead, cpu: rule.cpuMs, duration: rule.durationMs, cost: costMs }[sort.column] ??
        -1,
    );
  rows.sort((a, b) => (sort.isDescending ? -1 : 1) * (valueOfRow(a) - valueOfRow(b)));
  const [shown, more] = useShowMore(rows, 50);
  return (
    <Card isFlush title={t.rules.costliest} description={t.rules.costDetail}>
      <Table
        label={t.rules.costliest}
        rows={shown}
        rowKey={({ group, index }) => `${group.file} ${group.name} ${group.brokerId} ${index}`}
        sort={sort}
        onSort={setSort}
        columns={[
          {
            id: "rule",
            title: t.rule,
            isRowHeader: true,
            cell: ({ group, rule }) => (
              <div class="alert-cell">
                <div class="ui-row">
                  <Link {...rulePage(group, rule)}>{rule.name}</Link>
                </div>
                {rule.unmatchedSelectors.length > 0 && (
                  <div class="muted">{t.rules.unmatchedDetail(rule.unmatchedSelectors.join(", "))}</div>
                )}
              </div>
            ),
          },
          { id: "group", title: t.rules.group, shownFrom: "tablet", cell: ({ group }) => group.name },
          { id: "broker", title: t.page.broker, shownFrom: "desktop", cell: ({ group }) => group.brokerId },
          {
            id: "health",
            title: t.rules.health,
            shownFrom: "tablet",
            cell: ({ rule }) => <RuleHealth rule={rule} />,
          },
          {
            id: "interval",
            title: t.rules.interval,
            isNumeric: true,
            shownFrom: "desktop",
            cell: ({ group }) => format.duration(Number(group.intervalMs)),
          },
          {
            id: "samples",
            title: t.rules.samplesRead,
            isNumeric: true,
            sorts: "descending",
            cell: ({ rule }) => rule.samplesRead !== undefined && format.count(rule.samplesRead),
          },
          {
            id: "cpu",
            title: t.rules.cpuTime,
            isNumeric: true,
            sorts: "descending",
            shownFrom: "tablet",
            cell: ({ rule }) => rule.cpuMs !== undefined && format.duration(rule.cpuMs),
          },
          {
            id: "duration",
            sorts: "descending",
            title: t.rules.evaluationTime,
            isNumeric: true,
            shownFrom: "desktop",
            cell: ({ rule }) => format.duration(rule.durationMs),
          },
          {
            id: "cost",
            sorts: "descending",
            title: t.rules.cost,
            isNumeric: true,
            cell: ({ costMs }) => <data value={costMs}>{format.duration(costMs)}</data>,
          },
        ]}
      />
      {more}
    </Card>
  );
}
