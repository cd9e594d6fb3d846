import {
  type AlertRule,
  AlertState,
  type ListRuleGroupsResponse,
  type RuleGroup,
  RuleKind,
} from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useRuleGroups } from "../shell/broker-state.tsx";
import { usePermissions } from "../shell/permissions.ts";
import { useRoute } from "../shell/router.ts";
import { Age } from "../time/time.tsx";
import { Badge } from "../ui/badge.tsx";
import { ButtonLink } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { Checkbox, TextField } from "../ui/fields.tsx";
import { Link } from "../ui/link.tsx";
import { EmptyState, Loaded, Notice, PartialResult } from "../ui/states.tsx";
import { Table } from "../ui/table.tsx";
import { Segmented } from "../ui/tabs.tsx";
import { alertPage, isAboutBrokers } from "./alert-row.ts";
import { SeverityBadge } from "./alert-status.tsx";
import { messages as editorMessages } from "./editor/messages.ts";
import { messages } from "./messages.ts";
import { RuleCosts } from "./rule-costs.tsx";
import { RuleHealth, useRulePage } from "./rule-status.tsx";
import { useShowMore } from "./show-more.tsx";

/** All rules with their health, at `#/alerts/rules?q=&problems=&sort=`. */
export function RuleList(): VNode {
  return <Loaded query={useRuleGroups()}>{(rules) => <FilteredRules {...rules} />}</Loaded>;
}

function FilteredRules({ groups, problems, missingBrokerIds, missing }: ListRuleGroupsResponse): VNode {
  const t = useMessages(messages);
  const { params, setParams } = useRoute();
  const [search, problemsOnly] = [params.get("q") ?? "", params.has("problems")];
  const { create } = useMessages(editorMessages);
  const { mayOperate } = usePermissions();
  const sort = params.get("sort") === "cost" ? "cost" : "";
  const hasProblem = ({ lastError, unmatchedSelectors }: AlertRule): boolean =>
    lastError !== "" || unmatchedSelectors.length > 0;
  const isWanted = (group: RuleGroup, rule: AlertRule): boolean =>
    (!problemsOnly || hasProblem(rule)) &&
    `${group.name} ${rule.name} ${rule.query}`.toLowerCase().includes(search.trim().toLowerCase());
  // Groups with problems come first, then the user's own, then those about hosts.
  const rank = (group: RuleGroup): number => {
    if (group.rules.some(hasProblem)) return 0;
    return group.file !== "starter" ? 1 : isAboutBrokers(group) ? 3 : 2;
  };
  const found = groups
    .map((group) => ({ ...group, rules: group.rules.filter((rule) => isWanted(group, rule)) }))
    .filter(({ rules }) => rules.length > 0)
    .sort((a, b) => rank(a) - rank(b));
  const [shown, more] = useShowMore(sort === "cost" ? [] : found, 20);
  const problemCount = groups.flatMap(({ rules }) => rules.filter(hasProblem)).length;
  return (
    <>
      <div class="ui-row alert-filters">
        <TextField
          type="search"
          isLabelHidden
          label={t.rules.search}
          placeholder={t.rules.search}
          value={search}
          onValue={(q) => setParams({ q })}
        />
        <Segmented
          label={t.rules.order}
          value={sort}
          options={[
            { value: "", label: t.rules.byGroup },
            { value: "cost", label: t.rules.byCost },
          ]}
          onValue={(value) => setParams({ sort: value })}
        />
        <Checkbox
          label={t.rules.problemsOnly(problemCount)}
          checked={problemsOnly}
          onChecked={(on) => setParams({ problems: on ? "yes" : null })}
        />
        {mayOperate && (
          <ButtonLink variant="primary" icon="add" to="/alerts/rules/new">
            {create}
          </ButtonLink>
        )}
      </div>
      <PartialResult warnings={[...missingBrokerIds.map(t.brokerMissing), ...missing]} />
      {problems.map((problem) => (
        <Notice key={problem} tone="bad" title={t.rules.fileProblem}>
          {problem}
        </Notice>
      ))}
      {sort === "cost" && found.length > 0 && <RuleCosts groups={found} />}
      {shown.map((group) => (
        <GroupCard key={`${group.file} ${group.name} ${group.brokerId}`} group={group} />
      ))}
      {more}
      {found.length === 0 && (
        <Card>
          {groups.length === 0 ? (
            <EmptyState icon="alerts" title={t.rules.none}>
              {t.rules.noneDetail}
            </EmptyState>
          ) : (
            <EmptyState icon="search" title={t.rules.noMatch} />
          )}
        </Card>
      )}
    </>
  );
}

function GroupCard({ group }: { group: RuleGroup }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const rulePage = useRulePage();
  const [shown, more] = useShowMore(group.rules, 30);
  const source = group.file === "starter" ? t.rules.starter : group.file;
  const subject = (rule: AlertRule): VNode => (
    <div class="alert-cell">
      <div class="ui-row">
        <Link {...rulePage(group, rule)}>{rule.name}</Link>
        {rule.kind === RuleKind.RECORDING ? (
          <Badge>{t.rules.recording}</Badge>
        ) : (
          <SeverityBadge labels={rule.labels} />
        )}
      </div>
      <code class="alert-line muted">{rule.query}</code>
      {rule.lastError !== "" && <p class="ui-field-error">{rule.lastError}</p>}
      <div class="ui-row alert-cell-state">
        <RuleHealth rule={rule} />
        <AlertCounts rule={rule} />
      </div>
    </div>
  );
  const evaluation = ({ evaluatedAtMs, durationMs }: AlertRule): VNode | false =>
    evaluatedAtMs > 0n && (
      <>
        <Age atMs={Number(evaluatedAtMs)} />
        <div class="muted">{format.duration(durationMs)}</div>
      </>
    );
  const replay = (rule: AlertRule): VNode | false =>
    rule.kind === RuleKind.ALERTING && (
      <ButtonLink
        isSmall
        {...rulePage(group, rule, "week")}
        aria-label={`${t.replay.lastWeek}: ${rule.name}`}
      >
        {t.replay.lastWeek}
      </ButtonLink>
    );
  return (
    <Card
      isFlush
      class="alert-group alert-rules"
      title={group.name}
      description={t.rules.groupDetail(source, format.duration(Number(group.intervalMs)), group.brokerId)}
    >
      <Table
        label={group.name}
        rows={shown}
        rowKey={(rule) => `${group.rules.indexOf(rule)}`}
        columns={[
          {
            id: "health",
            title: t.rules.health,
            width: "136px",
            shownFrom: "tablet",
            cell: (rule) => <RuleHealth rule={rule} />,
          },
          { id: "rule", title: t.rule, isRowHeader: true, cell: subject },
          {
            id: "alerts",
            title: t.tabs.alerts,
            width: "104px",
            shownFrom: "tablet",
            cell: (rule) => <AlertCounts rule={rule} />,
          },
          {
            id: "evaluated",
            title: t.rules.evaluated,
            width: "120px",
            isNumeric: true,
            shownFrom: "desktop",
            cell: evaluation,
          },
          {
            id: "actions",
            title: t.actions,
            width: "144px",
            isTitleHidden: true,
            isNumeric: true,
            shownFrom: "tablet",
            cell: replay,
          },
        ]}
      />
      {more}
    </Card>
  );
}

/** The numbers of a rule's firing and pending alerts, as a link to them. */
export function AlertCounts({ rule }: { rule: AlertRule }): VNode {
  const t = useMessages(messages);
  const states = [
    [AlertState.FIRING, t.states.firing],
    [AlertState.PENDING, t.states.pending],
  ] as const;
  const counts = states.flatMap(([wanted, label]) => {
    const { length } = rule.alerts.filter(({ state }) => state === wanted);
    return length === 0 ? [] : [t.list.count(length, label)];
  });
  if (counts.length === 0) return <span class="muted">–</span>;
  // The list leaves out alerts of the severity `none`.
  const destination =
    rule.labels.severity === "none"
      ? alertPage(rule.alerts[0]!)
      : { to: "/alerts", params: { q: rule.name } };
  return <Link {...destination}>{counts.join(" · ")}</Link>;
}
