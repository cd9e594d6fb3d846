import { type AlertRule, type RuleGroup, RuleKind } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useRuleGroups } from "../shell/broker-state.tsx";
import { Age } from "../time/time.tsx";
import { Badge } from "../ui/badge.tsx";
import { ButtonLink } from "../ui/button.tsx";
import { Card, Properties } from "../ui/card.tsx";
import { CodeBlock } from "../ui/code-block.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { EmptyState, Loaded, Notice } from "../ui/states.tsx";
import { SeverityBadge } from "./alert-status.tsx";
import { messages } from "./messages.ts";
import { AlertCounts } from "./rule-list.tsx";
import { RuleReplay } from "./rule-replay.tsx";
import { RuleHealth } from "./rule-status.tsx";

interface RulePlace {
  readonly file: string;
  readonly group: string;
  readonly name: string;
  /** Among the group's rules with this name. */
  readonly index: number;
}

/** The page at `#/alerts/rules/<file>/<group>/<name>`. */
export function RulePage({ place }: { place: RulePlace }): VNode {
  const t = useMessages(messages);
  const query = useRuleGroups();
  const group = query.data?.groups.find(({ file, name }) => file === place.file && name === place.group);
  const rule = group?.rules.filter(({ name }) => name === place.name)[place.index];
  const missing = (
    <Card>
      <EmptyState
        icon="alerts"
        title={t.rules.notFound}
        action={<ButtonLink to="/alerts/rules">{t.list.seeRules}</ButtonLink>}
      />
    </Card>
  );
  return (
    <>
      <PageHeader
        title={place.name}
        parents={[
          { label: t.tabs.alerts, to: "/alerts" },
          { label: t.tabs.rules, to: "/alerts/rules" },
        ]}
        badges={
          rule && (
            <>
              {rule.kind === RuleKind.RECORDING ? (
                <Badge>{t.rules.recording}</Badge>
              ) : (
                <SeverityBadge labels={rule.labels} />
              )}
              <RuleHealth rule={rule} />
            </>
          )
        }
        actions={
          rule && (
            <ButtonLink icon="explore" to="/explore" params={{ expr: rule.query }}>
              {t.explore}
            </ButtonLink>
          )
        }
      />
      <Loaded query={query}>
        {() => (group && rule ? <RuleDetails group={group} rule={rule} /> : missing)}
      </Loaded>
    </>
  );
}

function RuleDetails({ group, rule }: { group: RuleGroup; rule: AlertRule }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  return (
    <>
      {rule.lastError !== "" && (
        <Notice tone={rule.health === "err" ? "bad" : "warning"}>{rule.lastError}</Notice>
      )}
      <Card class="alert-facts">
        <Properties
          items={[
            [t.rules.group, group.name],
            [t.rules.file, group.file === "starter" ? t.rules.starter : group.file],
            [t.rules.interval, format.duration(Number(group.intervalMs))],
            [t.rules.evaluated, rule.evaluatedAtMs > 0n ? <Age atMs={Number(rule.evaluatedAtMs)} /> : "–"],
            [t.page.broker, group.brokerId],
            [t.tabs.alerts, <AlertCounts rule={rule} />],
          ]}
        />
      </Card>
      {rule.kind === RuleKind.ALERTING ? <RuleReplay rule={rule} /> : <CodeBlock text={rule.query} />}
    </>
  );
}
