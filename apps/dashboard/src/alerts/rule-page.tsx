import { type AlertRule, type RuleGroup, RuleKind } from "@mon/proto";
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useRuleGroups } from "../shell/broker-state.tsx";
import { usePermissions } from "../shell/permissions.ts";
import { useRoute } from "../shell/router.ts";
import { Age } from "../time/time.tsx";
import { Badge } from "../ui/badge.tsx";
import { ButtonLink } from "../ui/button.tsx";
import { Card, Properties } from "../ui/card.tsx";
import { CodeBlock } from "../ui/code-block.tsx";
import { LastChange } from "../ui/last-change.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { EmptyState, Loaded, Notice } from "../ui/states.tsx";
import { isAboutBrokers } from "./alert-row.ts";
import { SeverityBadge } from "./alert-status.tsx";
import { messages as editorMessages } from "./editor/messages.ts";
import { RuleEditor } from "./editor/rule-editor.tsx";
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

/** The page at `#/alerts/rules/<file>/<group>/<name>`. The parameter `action` opens the rule in the editor. */
export function RulePage({ place }: { place: RulePlace }): VNode {
  const t = useMessages(messages);
  const query = useRuleGroups();
  const group = query.data?.groups.find(({ file, name }) => file === place.file && name === place.group);
  const rule = group?.rules.filter(({ name }) => name === place.name)[place.index];
  const editing = useMessages(editorMessages);
  const { mayOperate } = usePermissions();
  const { path, params } = useRoute();
  const action = params.get("action");
  // The editor keeps the rule as it was opened, so that the broker can detect another user's change.
  const editor = useRef<VNode | null>(null);
  if (rule && (action === "duplicate" || (action === "edit" && group?.editable)))
    editor.current ??= <RuleEditor rule={rule} group={action === "edit" ? group : undefined} />;
  if (editor.current !== null) return editor.current;
  const index = params.get("index");
  // Rules about brokers read metrics that are not stored, so a copy would never fire.
  const mayDuplicate = mayOperate && group !== undefined && !isAboutBrokers(group);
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
        description={rule && (group.editable ? <LastChange of={rule} /> : mayDuplicate && editing.readOnly)}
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
            <>
              <ButtonLink icon="explore" to="/explore" params={{ expr: rule.query }}>
                {t.explore}
              </ButtonLink>
              {mayDuplicate && (
                <ButtonLink icon="copy" to={path} params={{ index, action: "duplicate" }}>
                  {editing.duplicate}
                </ButtonLink>
              )}
              {mayOperate && group?.editable && (
                <ButtonLink icon="edit" to={path} params={{ index, action: "edit" }}>
                  {editing.edit}
                </ButtonLink>
              )}
            </>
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
