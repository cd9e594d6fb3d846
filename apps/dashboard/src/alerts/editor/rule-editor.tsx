import { Code, ConnectError } from "@connectrpc/connect";
import { expandIntervals } from "@mon/promql/internal";
import { type AlertRule, AlertService, type RuleGroup, RuleKind } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useAction } from "../../api/use-action.ts";
import { useClient } from "../../api/use-rpc.ts";
import { useMessages } from "../../i18n/language.ts";
import { UNITS } from "../../i18n/unit.ts";
import { useCaller, useRuleGroups } from "../../shell/broker-state.tsx";
import { useRoute } from "../../shell/router.ts";
import { Button, ButtonLink } from "../../ui/button.tsx";
import { Card } from "../../ui/card.tsx";
import { ConfirmDialog } from "../../ui/dialog.tsx";
import { messages as uiMessages } from "../../ui/messages.ts";
import { PageHeader } from "../../ui/page-header.tsx";
import { ActionError, EmptyState, Loaded, Notice } from "../../ui/states.tsx";
import { useToast } from "../../ui/toast.tsx";
import { unitOfRule } from "../alert-row.ts";
import { messages as alertMessages } from "../messages.ts";
import { messages } from "./messages.ts";
import { draftOf, newDraft, ruleOf } from "./rule-draft.ts";
import { RuleFields } from "./rule-fields.tsx";
import { RulePreview } from "./rule-preview.tsx";
import { useRuleDraft } from "./use-rule-draft.ts";

/** Where the rules are stored that are created in the console. */
const NEW_RULES = { file: "console", group: "console" };
/** A rule has no step. These values make a chart's `$__rate_interval` five minutes. */
const RULE_INTERVALS = { stepMs: 60_000, rangeMs: 3_600_000, sampleIntervalMs: 75_000 };

interface RuleEditorProps {
  /** The rule to start from. Without one, the editor starts from the parameter `expr`. */
  readonly rule?: AlertRule;
  /** The group in which that rule is replaced. Without one, a new rule is added. */
  readonly group?: RuleGroup | undefined;
}

/** The page that creates or edits a rule. */
export function RuleEditor(props: RuleEditorProps): VNode {
  const t = useMessages(messages);
  const { tabs } = useMessages(alertMessages);
  return (
    <>
      <PageHeader
        title={props.group && props.rule ? t.editNamed(props.rule.name) : t.create}
        parents={[
          { label: tabs.alerts, to: "/alerts" },
          { label: tabs.rules, to: "/alerts/rules" },
        ]}
      />
      <Loaded query={useCaller()}>
        {({ mayOperate }) =>
          mayOperate ? (
            <RuleForm {...props} />
          ) : (
            <Card>
              <EmptyState icon="info" title={t.forOperators} />
            </Card>
          )
        }
      </Loaded>
    </>
  );
}

function RuleForm({ rule: opened, group }: RuleEditorProps): VNode {
  const t = useMessages(messages);
  const ui = useMessages(uiMessages);
  const { params, navigate } = useRoute();
  const client = useClient(AlertService);
  const rules = useRuleGroups();
  const toast = useToast();
  // After a conflict, the user's changes apply to the current rule.
  const [hasConflict, setConflict] = useState(false);
  const current = rules.data?.groups
    .find(({ file, name }) => file === group?.file && name === group.name)
    ?.rules.filter(({ name }) => name === opened?.name)[Number(params.get("index"))];
  const isGone = hasConflict && current === undefined;
  const source = (hasConflict && current) || opened;
  const initial = source
    ? draftOf(source)
    : newDraft(expandIntervals(params.get("expr") ?? "", RULE_INTERVALS));
  const { draft, isRestored, isRebased, change, discard } = useRuleDraft(initial);
  const [isDeleting, setDeleting] = useState(false);
  const kind = source?.kind ?? RuleKind.ALERTING;
  const rule = ruleOf(draft, kind);
  const chartUnit =
    draft.expression === initial.expression ? UNITS.find((each) => each === params.get("unit")) : undefined;
  const unit = chartUnit ?? (rule ? unitOfRule(rule) : "none");
  const place =
    group && source
      ? { file: group.file, group: group.name, ...(!isGone && { previous: { ...source, alerts: [] } }) }
      : NEW_RULES;
  const commit = async (next?: AlertRule): Promise<void> => {
    await client.editRule({ ...place, ...(next && { rule: next }) }).catch((thrown: unknown) => {
      const error = ConnectError.from(thrown);
      // A cluster that is being upgraded refuses with the same code.
      if (error.code !== Code.Aborted || !error.rawMessage.includes("changed or removed")) throw error;
      setConflict(true);
      rules.reload();
      throw new ConnectError(t.conflict, error.code);
    });
    discard();
    toast(next ? t.saved : t.deleted);
    rules.reload();
    navigate("/alerts/rules", {}, { replace: true });
  };
  const saving = useAction(commit);
  const submit = (event: Event): void => {
    event.preventDefault();
    if (rule !== undefined) void saving.run(rule);
  };
  return (
    <>
      {params.has("filtered") && <Notice tone="warning">{t.unfiltered}</Notice>}
      {isRestored && (
        <Notice
          action={
            <Button isSmall onClick={discard}>
              {t.discard}
            </Button>
          }
        >
          {t.restored}
        </Notice>
      )}
      <div class="rule-editor">
        <Card title={t.definition}>
          <form class="ui-stack" onSubmit={submit}>
            <RuleFields
              draft={draft}
              unit={unit}
              isRecording={kind === RuleKind.RECORDING}
              onChange={change}
            />
            {saving.error !== undefined && <ActionError error={saving.error} />}
            {isGone && <Notice tone="warning">{t.gone}</Notice>}
            {isRebased && !isGone && (
              <Notice tone="warning">
                {t.rebased} <code>{source?.query}</code>
              </Notice>
            )}
            <div class="ui-row rule-actions">
              <Button
                type="submit"
                variant="primary"
                disabled={rule === undefined}
                aria-busy={saving.isRunning}
              >
                {t.save}
              </Button>
              <ButtonLink to="/alerts/rules" onClick={discard}>
                {ui.cancel}
              </ButtonLink>
              {group && !isGone && (
                <Button variant="quiet" icon="remove" onClick={() => setDeleting(true)}>
                  {t.delete}
                </Button>
              )}
            </div>
          </form>
        </Card>
        <RulePreview draft={draft} kind={kind} unit={unit} />
      </div>
      {isDeleting && (
        <ConfirmDialog
          isDangerous
          title={t.deleteNamed(initial.name)}
          confirmLabel={t.delete}
          onConfirm={() => commit()}
          onClose={() => setDeleting(false)}
        >
          <p>{t.deleteEffect}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
