import { type Alert, AlertService, AlertState } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useRuleGroups } from "../shell/broker-state.tsx";
import { usePermissions } from "../shell/permissions.ts";
import { Button } from "../ui/button.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { TextField } from "../ui/fields.tsx";
import { Notice } from "../ui/states.tsx";
import { useToast } from "../ui/toast.tsx";
import { AuthorField } from "./author-field.tsx";
import { messages } from "./messages.ts";

interface AcknowledgementProps {
  readonly alert: Alert;
  readonly onChange: () => void;
}

/** Acknowledges a firing alert, or removes its acknowledgement. */
export function AcknowledgeButton({ alert, onChange }: AcknowledgementProps): VNode | null {
  const { acknowledgement: t, silence } = useMessages(messages);
  const client = useClient(AlertService);
  const rules = useRuleGroups();
  const toast = useToast();
  const [isOpen, setOpen] = useState(false);
  const [comment, setComment] = useState("");
  const [author, setAuthor] = useState("");
  if (!usePermissions().mayOperate || alert.state !== AlertState.FIRING) return null;
  const { fingerprint } = alert;
  const isAcknowledged = alert.acknowledgement !== undefined;
  const verb = isAcknowledged ? t.remove : t.verb;
  const confirm = async (): Promise<void> => {
    if (isAcknowledged) await client.unacknowledgeAlerts({ fingerprint });
    else {
      const { problems } = await client.acknowledgeAlerts({
        fingerprint,
        comment: comment.trim(),
        createdBy: author.trim(),
      });
      if (problems.length > 0) toast(silence.partly(problems.join("; ")), "warning");
    }
    rules.reload();
    onChange();
  };
  return (
    <>
      <Button {...(isAcknowledged ? { isSmall: true } : { icon: "chosen" })} onClick={() => setOpen(true)}>
        {verb}
      </Button>
      {isOpen && (
        <ConfirmDialog
          title={`${verb} ${alert.labels.alertname}`}
          confirmLabel={verb}
          onConfirm={confirm}
          onClose={() => setOpen(false)}
        >
          <p>{isAcknowledged ? t.removeEffect : t.effect}</p>
          {!isAcknowledged && (
            <div class="alert-fields">
              <TextField label={silence.comment} maxLength={500} value={comment} onValue={setComment} />
              <AuthorField value={author} onValue={setAuthor} />
            </div>
          )}
        </ConfirmDialog>
      )}
    </>
  );
}

/** Says who has acknowledged an alert. */
export function AcknowledgementNotice(props: AcknowledgementProps): VNode | null {
  const t = useMessages(messages).acknowledgement;
  const format = useFormat();
  if (props.alert.acknowledgement === undefined) return null;
  const { createdBy, createdAtMs, comment } = props.alert.acknowledgement;
  return (
    <Notice title={t.by(createdBy)} action={<AcknowledgeButton {...props} />}>
      {[comment, format.dateTime(Number(createdAtMs))].filter(Boolean).join(" — ")}
    </Notice>
  );
}
