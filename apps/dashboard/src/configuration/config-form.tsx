import { AdminService, type GetConfigResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { useAction } from "../api/use-action.ts";
import { useClient } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Button, IconButton } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { SelectField, TextField } from "../ui/fields.tsx";
import { Notice } from "../ui/states.tsx";
import { type ConfigDraft, withEdit } from "./config-draft.ts";
import { type ConfigNotice, outcomeNotice } from "./config-notice.ts";
import { messages } from "./messages.ts";
import { NoticeLines } from "./notice-lines.tsx";

const CONFIRM_MINUTES = [1, 5, 15, 60];
const COMMENT_LENGTH_MAX = 500;
/** A change waits for all brokers twice. */
const CHANGE_TIMEOUT_MS = 60_000;

interface ConfigFormProps {
  readonly draft: ConfigDraft;
  readonly config: GetConfigResponse;
  readonly onDraft: (draft: ConfigDraft | null) => void;
  readonly onApplied: (outcome: ConfigNotice) => void;
}

/** Edits a draft. It shows the result of a dry run on all brokers, and asks before it applies the draft. */
export function ConfigForm({ draft, config, onDraft, onApplied }: ConfigFormProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const admin = useClient(AdminService);
  const [comment, setComment] = useState("");
  const [minutes, setMinutes] = useState("0");
  const [effect, setEffect] = useState<ConfigNotice | null>(null);
  const edits = draft.kind === "change" ? [...draft.edits] : [];
  const form = useRef<HTMLFormElement>(null);
  // The button that began the edit may be far from here.
  useEffect(() => {
    const fields = [...form.current!.querySelectorAll("input")];
    (fields.at(-2) ?? fields[0])?.focus();
  }, [draft.kind, edits.length]);

  const send = async (dryRun: boolean): Promise<ConfigNotice> => {
    const options = {
      comment,
      dryRun,
      baseVersion: draft.baseVersion,
      confirmWithinMs: BigInt(minutes) * 60_000n,
    };
    const call = { timeoutMs: CHANGE_TIMEOUT_MS };
    const set = Object.fromEntries(edits.flatMap(([key, value]) => (value === null ? [] : [[key, value]])));
    const unset = edits.flatMap(([key, value]) => (value === null ? [key] : []));
    const { outcome } =
      draft.kind === "rollback"
        ? await admin.rollBackConfig({ version: draft.version, options }, call)
        : await admin.changeConfig({ set, unset, options }, call);
    return outcomeNotice(outcome!, dryRun, t);
  };
  const review = useAction(async () => setEffect(await send(true)));
  const submit = (event: Event): void => {
    event.preventDefault();
    void review.run();
  };
  const edit = (key: string, value: string | undefined): void =>
    onDraft(withEdit(draft, config.version, key, value));
  const delays = CONFIRM_MINUTES.map((count) => ({
    value: `${count}`,
    label: t.unlessConfirmed(format.duration(count * 60_000)),
  }));
  return (
    <Card title={draft.kind === "change" ? t.newVersion : t.rollBackTo(draft.version)}>
      <form ref={form} class="ui-stack" onSubmit={submit}>
        {edits.map(([key, value]) => (
          <div key={key} class="config-edit">
            {value === null ? (
              <p>
                {t.unsetKey(key)}
                <small class="settings-note">{t.unsetHelp}</small>
              </p>
            ) : (
              <TextField
                label={key}
                hint={config.keys.find((known) => known.key === key)?.allowed}
                value={value}
                onValue={(text) => edit(key, text)}
              />
            )}
            <IconButton icon="close" isSmall label={t.leaveKey(key)} onClick={() => edit(key, undefined)} />
          </div>
        ))}
        <TextField label={t.comment} maxLength={COMMENT_LENGTH_MAX} value={comment} onValue={setComment} />
        <SelectField
          label={t.selfRollback}
          value={minutes}
          options={[{ value: "0", label: t.never }, ...delays]}
          onValue={setMinutes}
        />
        {draft.baseVersion < config.version && effect === null && (
          <Notice tone="warning">
            <p>{t.overtaken(draft.baseVersion)}</p>
            <Button isSmall onClick={() => onDraft({ ...draft, baseVersion: config.version })}>
              {t.continueFrom(config.version)}
            </Button>
          </Notice>
        )}
        {review.error !== undefined && (
          <NoticeLines level="bad" title={t.refused} lines={review.error.rawMessage.split("\n")} />
        )}
        <div class="ui-row">
          <Button type="submit" variant="primary" aria-busy={review.isRunning}>
            {t.review}
          </Button>
          <Button variant="quiet" onClick={() => onDraft(null)}>
            {t.discard}
          </Button>
        </div>
      </form>
      {effect !== null && (
        <ConfirmDialog
          title={t.applyTitle}
          confirmLabel={t.apply}
          isDangerous={effect.level !== "good"}
          canConfirm={effect.lines.length > 0}
          onConfirm={async () => onApplied(await send(false))}
          onClose={() => setEffect(null)}
        >
          <NoticeLines {...effect} />
        </ConfirmDialog>
      )}
    </Card>
  );
}
