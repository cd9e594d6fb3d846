import type { VNode } from "preact";
import { useMessages } from "../../i18n/language.ts";
import type { Unit } from "../../i18n/unit.ts";
import { useFormat } from "../../i18n/use-format.ts";
import { Button, IconButton } from "../../ui/button.tsx";
import { SelectField, TextArea, TextField } from "../../ui/fields.tsx";
import { SEVERITIES } from "../alert-row.ts";
import { messages as alertMessages } from "../messages.ts";
import { durationFromText } from "../period.ts";
import { messages } from "./messages.ts";
import { isThreshold, OPERATORS, type Pair, type RuleDraft } from "./rule-draft.ts";

interface RuleFieldsProps {
  readonly draft: RuleDraft;
  readonly isRecording: boolean;
  readonly unit: Unit;
  readonly onChange: (part: Partial<RuleDraft>) => void;
}

/** The fields of the rule editor. */
export function RuleFields({ draft, isRecording, unit, onChange }: RuleFieldsProps): VNode {
  const t = useMessages(messages);
  const common = useMessages(alertMessages);
  const format = useFormat();
  const bound = <Name extends keyof RuleDraft>(name: Name) => ({
    value: draft[name],
    onValue: (value: RuleDraft[Name]) => onChange({ [name]: value }),
  });
  const duration = (name: "pending" | "keepFiring", label: string): VNode => (
    <TextField
      label={label}
      {...bound(name)}
      error={durationFromText(draft[name]) === null ? common.silence.badDuration : undefined}
    />
  );
  const severities = new Map<string, string>([
    ...SEVERITIES.map((each) => [each, common.severities[each]] as const),
    ["", t.noSeverity],
  ]);
  if (!severities.has(draft.severity)) severities.set(draft.severity, draft.severity);
  const hasThreshold = isThreshold(draft.threshold);
  const labels = <PairFields title={t.labels} {...bound("labels")} />;
  return (
    <>
      <TextField required label={t.name} maxLength={200} {...bound("name")} />
      <div class="alert-replay">
        <TextArea
          required
          label={common.replay.expression}
          rows={draft.expression.length > 150 ? 7 : 3}
          {...bound("expression")}
        />
      </div>
      {isRecording ? (
        labels
      ) : (
        <>
          <div class="rule-fields">
            <SelectField
              label={t.operator}
              options={OPERATORS.map((value) => ({ value, label: t.operators[value] }))}
              {...bound("operator")}
            />
            <TextField
              required
              disabled={draft.operator === ""}
              label={common.page.threshold}
              hint={hasThreshold && unit !== "none" && `= ${format.value(Number(draft.threshold), unit)}`}
              error={
                hasThreshold || draft.threshold === "" || draft.operator === "" ? undefined : t.badThreshold
              }
              {...bound("threshold")}
            />
            {duration("pending", common.rules.for)}
            <SelectField
              label={common.severity}
              options={Array.from(severities, ([value, label]) => ({ value, label }))}
              {...bound("severity")}
            />
          </div>
          <TextArea label={t.summary} hint={t.summaryHint} rows={2} {...bound("summary")} />
          <details class="alert-expression">
            <summary>{t.more}</summary>
            <div class="ui-stack">
              {labels}
              <PairFields title={t.annotations} {...bound("annotations")} />
              <div class="rule-fields">{duration("keepFiring", t.keepFiring)}</div>
            </div>
          </details>
        </>
      )}
    </>
  );
}

interface PairFieldsProps {
  readonly title: string;
  readonly value: readonly Pair[];
  readonly onValue: (pairs: readonly Pair[]) => void;
}

function PairFields({ title, value: pairs, onValue }: PairFieldsProps): VNode {
  const t = useMessages(messages);
  const common = useMessages(alertMessages);
  const change = (index: number, pair: Pair): void =>
    onValue(pairs.map((each, i) => (i === index ? pair : each)));
  return (
    <fieldset class="alert-matchers rule-pairs">
      <legend>{title}</legend>
      {pairs.map(([name, value], index) => (
        <div key={index}>
          <TextField
            isLabelHidden
            label={`${t.name} ${index + 1}`}
            placeholder={t.name}
            value={name}
            onValue={(text) => change(index, [text, value])}
          />
          <TextArea
            isLabelHidden
            label={`${common.value} ${index + 1}`}
            placeholder={common.value}
            rows={value.length > 30 ? 3 : 1}
            value={value}
            onValue={(text) => change(index, [name, text])}
          />
          <IconButton
            icon="close"
            label={`${t.remove} ${name}`}
            onClick={() => onValue(pairs.filter((_, i) => i !== index))}
          />
        </div>
      ))}
      <Button isSmall variant="quiet" icon="add" onClick={() => onValue([...pairs, ["", ""]])}>
        {t.add}
      </Button>
    </fieldset>
  );
}
