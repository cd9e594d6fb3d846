import { AlertService } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useRuleGroups } from "../shell/broker-state.tsx";
import { usePageTools } from "../shell/page-context.ts";
import { Button, IconButton } from "../ui/button.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { SelectField, TextField } from "../ui/fields.tsx";
import { Segmented } from "../ui/tabs.tsx";
import { useToast } from "../ui/toast.tsx";
import type { AlertLabels } from "./alert-row.ts";
import { AuthorField } from "./author-field.tsx";
import { messages } from "./messages.ts";
import { durationFromText } from "./period.ts";
import { type Matcher, SilencePreview, useSilencePreview } from "./silence-preview.tsx";

const DURATIONS = ["1h", "4h", "12h", "1d", "7d"];
const OPERATORS = ["=", "!=", "=~", "!~"].map((value) => ({ value, label: value }));
const BLANK: Matcher = { label: "", type: "=", value: "" };

/**
 * Returns a function that opens the dialog for a new silence with matchers for some labels, and the dialog to render. The dialog
 * outlives the row that opened it, which may resolve meanwhile.
 */
export function useSilenceDialog(
  onCreated?: () => void,
): [open: (labels: AlertLabels) => void, dialog: VNode | null] {
  const [labels, setLabels] = useState<AlertLabels | null>(null);
  return [
    setLabels,
    labels && <SilenceDialog labels={labels} onCreated={onCreated} onClose={() => setLabels(null)} />,
  ];
}

interface SilenceDialogProps {
  readonly labels: AlertLabels;
  readonly onCreated: (() => void) | undefined;
  readonly onClose: () => void;
}

function SilenceDialog({ labels, onCreated, onClose }: SilenceDialogProps): VNode {
  const t = useMessages(messages).silence;
  const format = useFormat();
  const toast = useToast();
  const client = useClient(AlertService);
  const rules = useRuleGroups();
  const { clock } = usePageTools();
  const [rows, setRows] = useState(() => matchersOf(labels));
  const [duration, setDuration] = useState(DURATIONS[0]!);
  const [comment, setComment] = useState("");
  const [author, setAuthor] = useState("");
  const matchers = rows
    .map((row) => ({ ...row, label: row.label.trim() }))
    .filter(({ label, value }) => label !== "" || value !== "");
  const preview = useSilencePreview(matchers.some(({ label }) => label === "") ? [] : matchers);
  const durationMs = durationFromText(duration) ?? 0;
  const isPreviewed = preview.data !== undefined && preview.error === undefined && !preview.isLoading;
  const create = async (): Promise<void> => {
    const endsAtMs = Math.round(clock.now()) + durationMs;
    const silence = {
      matchers,
      comment: comment.trim(),
      createdBy: author.trim(),
      endsAtMs: BigInt(endsAtMs),
    };
    const { problems } = await client.createSilence({ silence });
    if (problems.length === 0) toast(t.created(format.dateTime(endsAtMs)));
    else toast(t.partly(problems.join("; ")), "warning");
    rules.reload();
    onCreated?.();
  };
  return (
    <ConfirmDialog
      isWide
      title={t.create}
      confirmLabel={durationMs > 0 ? t.confirm(format.duration(durationMs)) : t.verb}
      // The comment is required, so that a key that is held down cannot both open and confirm the dialog.
      canConfirm={isPreviewed && durationMs > 0 && comment.trim() !== ""}
      onConfirm={create}
      onClose={onClose}
    >
      <div class="alert-fields">
        <TextField
          required
          label={t.comment}
          hint={t.commentHint}
          maxLength={500}
          value={comment}
          onValue={setComment}
        />
        <AuthorField value={author} onValue={setAuthor} />
      </div>
      <div class="alert-duration">
        <TextField
          label={t.duration}
          value={duration}
          onValue={setDuration}
          hint={t.endsAt(format.dateTime(clock.now() + durationMs))}
          error={durationMs > 0 ? undefined : t.badDuration}
        />
        <Segmented
          label={t.usualDurations}
          value={duration}
          options={DURATIONS.map((value) => ({ value, label: format.duration(durationFromText(value)!) }))}
          onValue={setDuration}
        />
      </div>
      <MatcherFields rows={rows} onRows={setRows} />
      <SilencePreview query={preview} effect={t.effect} />
    </ConfirmDialog>
  );
}

function matchersOf(labels: AlertLabels): readonly Matcher[] {
  const matchers = Object.entries(labels).map(([label, value]) => ({ label, type: "=", value }));
  return matchers.length === 0 ? [{ ...BLANK }] : matchers;
}

function MatcherFields({
  rows,
  onRows,
}: {
  rows: readonly Matcher[];
  onRows: (rows: readonly Matcher[]) => void;
}): VNode {
  const t = useMessages(messages).silence;
  const change = (index: number, part: Partial<Matcher>): void =>
    onRows(rows.map((row, i) => (i === index ? { ...row, ...part } : row)));
  return (
    <fieldset class="alert-matchers">
      <legend>{t.matchers}</legend>
      {rows.map((row, index) => (
        // The key is the position, so that the focus moves to the next matcher when one is removed.
        <div key={index}>
          <TextField
            isLabelHidden
            label={t.labelOf(index + 1)}
            placeholder={t.label}
            value={row.label}
            onValue={(label) => change(index, { label })}
          />
          <SelectField
            isLabelHidden
            label={t.operatorOf(index + 1)}
            value={row.type}
            options={OPERATORS}
            onValue={(type) => change(index, { type })}
          />
          <TextField
            isLabelHidden
            label={t.textOf(index + 1)}
            value={row.value}
            onValue={(value) => change(index, { value })}
          />
          <IconButton
            icon="close"
            label={t.remove(row.label || `${index + 1}`)}
            onClick={() => onRows(rows.filter((each) => each !== row))}
          />
        </div>
      ))}
      <Button isSmall variant="quiet" icon="add" onClick={() => onRows([...rows, { ...BLANK }])}>
        {t.addMatcher}
      </Button>
    </fieldset>
  );
}
