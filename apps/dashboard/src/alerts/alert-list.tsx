import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { usePermissions } from "../shell/permissions.ts";
import { useRoute } from "../shell/router.ts";
import { Button, ButtonLink } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { SelectField, TextField } from "../ui/fields.tsx";
import { EmptyState, Loaded, PartialResult } from "../ui/states.tsx";
import { Segmented } from "../ui/tabs.tsx";
import { type AlertLabels, type AlertRow, matchesSearch, SEVERITIES, STATES } from "./alert-row.ts";
import { SeverityBadge } from "./alert-status.tsx";
import { AlertTable } from "./alert-table.tsx";
import { messages } from "./messages.ts";
import { useShowMore } from "./show-more.tsx";
import { useSilenceDialog } from "./silence-dialog.tsx";
import { type AlertRows, useAlertRows } from "./use-alert-rows.ts";

/** The list at `#/alerts?q=&state=&severity=&group=`. */
export function AlertList(): VNode {
  return <Loaded query={useAlertRows()}>{(data) => <FilteredAlerts {...data} />}</Loaded>;
}

function FilteredAlerts({ rows, warnings }: AlertRows): VNode {
  const t = useMessages(messages);
  const { params, setParams } = useRoute();
  const [onSilence, dialog] = useSilenceDialog();
  const search = params.get("q") ?? "";
  const state = STATES.find((each) => each === params.get("state")) ?? "";
  const severity = SEVERITIES.find((each) => each === params.get("severity")) ?? "";
  const groupBy = params.get("group") ?? "alertname";
  const found = rows.filter(
    (row) => (severity === "" || row.severity === severity) && matchesSearch(row, search),
  );
  const inState = (wanted: string): AlertRow[] =>
    found.filter((row) => wanted === "" || row.state === wanted);
  const groups = new Map<string, AlertRow[]>();
  for (const row of inState(state)) {
    const key = Object.hasOwn(row.labels, groupBy) ? row.labels[groupBy]! : "";
    if (groups.get(key)?.push(row) === undefined) groups.set(key, [row]);
  }
  const [shown, more] = useShowMore([...groups], 20);
  const labelNames = new Set([groupBy, ...rows.flatMap(({ labels }) => Object.keys(labels))]);
  labelNames.delete("alertname");
  return (
    <>
      <div class="ui-row alert-filters">
        <TextField
          type="search"
          isLabelHidden
          label={t.list.search}
          placeholder={t.list.searchHint}
          value={search}
          onValue={(q) => setParams({ q })}
        />
        <Segmented
          label={t.state}
          value={state}
          options={["" as const, ...STATES].map((value) => ({
            value,
            label: `${value === "" ? t.all : t.states[value]} ${inState(value).length}`,
          }))}
          onValue={(value) => setParams({ state: value })}
        />
        <SelectField
          isLabelHidden
          label={t.severity}
          value={severity}
          options={[
            { value: "", label: t.list.anySeverity },
            ...SEVERITIES.map((value) => ({ value, label: t.severities[value] })),
          ]}
          onValue={(value) => setParams({ severity: value })}
        />
        <SelectField
          isLabelHidden
          label={t.list.groupBy}
          value={groupBy}
          options={[
            { value: "alertname", label: t.list.byRule },
            ...[...labelNames].sort().map((value) => ({ value, label: t.list.byLabel(value) })),
          ]}
          onValue={(value) => setParams({ group: value === "alertname" ? null : value })}
        />
      </div>
      <PartialResult warnings={warnings} />
      {shown.map(([key, own]) => (
        <AlertGroup key={`${groupBy} ${key}`} label={groupBy} value={key} rows={own} onSilence={onSilence} />
      ))}
      {more}
      {groups.size === 0 && (
        <Card>
          {rows.length === 0 ? (
            <EmptyState
              icon="good"
              title={t.list.none}
              action={<ButtonLink to="/alerts/rules">{t.list.seeRules}</ButtonLink>}
            >
              {t.list.noneDetail}
            </EmptyState>
          ) : (
            <EmptyState
              icon="search"
              title={t.list.noMatch}
              action={
                <Button onClick={() => setParams({ q: null, state: null, severity: null })}>
                  {t.clearFilters}
                </Button>
              }
            />
          )}
        </Card>
      )}
      {dialog}
    </>
  );
}

interface AlertGroupProps {
  /** The label by which the alerts are grouped, and the value that these have. */
  readonly label: string;
  readonly value: string;
  readonly rows: readonly AlertRow[];
  readonly onSilence: (labels: AlertLabels) => void;
}

function AlertGroup({ label, value, rows, onSilence }: AlertGroupProps): VNode {
  const t = useMessages(messages);
  const { mayOperate } = usePermissions();
  const isRule = label === "alertname";
  const title = value === "" ? t.list.withoutLabel(label) : isRule ? value : `${label}=${value}`;
  const count = (state: string): number => rows.filter((row) => row.state === state).length;
  const counts = STATES.filter((state) => count(state) > 0).map((state) =>
    t.list.count(count(state), t.states[state]),
  );
  const description = (
    <span class="ui-row">
      {isRule && <SeverityBadge labels={rows[0]!.labels} />}
      {counts.join(" · ")}
    </span>
  );
  const silenceAll = mayOperate && value !== "" && count("firing") + count("pending") > 1 && (
    <Button isSmall variant="quiet" icon="silenced" onClick={() => onSilence({ [label]: value })}>
      {t.silence.all}
    </Button>
  );
  return (
    <Card isFlush class="alert-group" title={title} description={description} actions={silenceAll}>
      <AlertTable label={title} rows={rows} common={isRule ? "name" : undefined} onSilence={onSilence} />
    </Card>
  );
}
