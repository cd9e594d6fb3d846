import { AccessRole, AdminService, type CreateTokenResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Query } from "../../api/use-query.ts";
import { useClient } from "../../api/use-rpc.ts";
import { useMessages } from "../../i18n/language.ts";
import { useFormat } from "../../i18n/use-format.ts";
import { useCaller } from "../../shell/broker-state.tsx";
import { usePageTools } from "../../shell/page-context.ts";
import { Button } from "../../ui/button.tsx";
import { CodeBlock } from "../../ui/code-block.tsx";
import { ConfirmDialog, Dialog } from "../../ui/dialog.tsx";
import { SelectField, TextField } from "../../ui/fields.tsx";
import { Loading, Notice } from "../../ui/states.tsx";
import { messages } from "./messages.ts";
import { type Senders, useSenders } from "./use-senders.ts";

const ROLES = [
  AccessRole.AGENT,
  AccessRole.READER,
  AccessRole.OPERATOR,
  AccessRole.ADMIN,
  AccessRole.METRICS,
] as const;
const DAY_MS = 86_400_000;
const LIFETIME_DAYS = [1, 7, 30, 90, 365];
const NAMED_HOSTS_MAX = 8;

interface CreateTokenDialogProps {
  /** Whether only an agent's token can be made. */
  readonly isForAgent?: boolean;
  readonly onCreated: (created: CreateTokenResponse) => void;
  readonly onClose: () => void;
}

/** Creates a token, and shows it once. The first token of an open broker names the senders that it cuts off, and signs this tab in. */
export function CreateTokenDialog({ isForAgent = false, onCreated, onClose }: CreateTokenDialogProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { session } = usePageTools();
  const admin = useClient(AdminService);
  const caller = useCaller();
  const [isFirst] = useState(caller.data?.isOpen ?? false);
  const [role, setRole] = useState<(typeof ROLES)[number]>(isFirst ? AccessRole.ADMIN : AccessRole.AGENT);
  const [note, setNote] = useState("");
  const [hostPattern, setHostPattern] = useState("*");
  const [days, setDays] = useState("0");
  const [secret, setSecret] = useState<string | null>(null);
  const senders = useSenders(isFirst);

  const create = async (): Promise<void> => {
    const ttlMs = BigInt(Number(days) * DAY_MS);
    const creation = admin.createToken({
      role,
      note,
      ttlMs,
      hostPattern: role === AccessRole.AGENT ? hostPattern.trim() : "",
    });
    if (isFirst) {
      await session.adopt(creation);
      caller.reload();
    }
    const created = await creation;
    setSecret(created.token);
    onCreated(created);
  };

  if (secret !== null) {
    return (
      <Dialog title={t.createdTitle} onClose={onClose}>
        <CodeBlock text={secret} />
        <Notice tone="warning" title={t.shownOnce}>
          {isFirst && t.signedInWithIt}
        </Notice>
        <div class="ui-dialog-actions">
          <Button variant="primary" onClick={onClose}>
            {t.done}
          </Button>
        </div>
      </Dialog>
    );
  }
  const lifetimes = LIFETIME_DAYS.map((count) => ({
    value: `${count}`,
    label: t.after(format.duration(count * DAY_MS)),
  }));
  const canSignIn = !isFirst || session.canKeep;
  return (
    <ConfirmDialog
      title={isFirst ? t.createFirst : t.create}
      confirmLabel={isFirst ? t.confirmFirst : t.confirmCreate}
      isDangerous={isFirst}
      canConfirm={canSignIn && !senders.isLoading}
      staysOpen
      onConfirm={create}
      onClose={onClose}
    >
      <TextField
        label={t.note}
        placeholder={t.noteExample}
        hint={t.noteHelp}
        maxLength={200}
        value={note}
        onValue={setNote}
      />
      {!isFirst && !isForAgent && (
        <SelectField
          label={t.role}
          value={`${role}`}
          options={ROLES.map((each) => ({ value: `${each}`, label: t.roles[each] }))}
          onValue={(value) => setRole(ROLES.find((each) => `${each}` === value)!)}
        />
      )}
      {role === AccessRole.AGENT && (
        <TextField label={t.hosts} hint={t.hostsHelp} value={hostPattern} onValue={setHostPattern} />
      )}
      {!isFirst && (
        <SelectField
          label={t.expires}
          value={days}
          options={[{ value: "0", label: t.longest }, ...lifetimes]}
          onValue={setDays}
        />
      )}
      <Notice>{isFirst ? t.firstEffect : t.grants[role]}</Notice>
      {isFirst && <CutOffSenders query={senders} />}
      {!canSignIn && <Notice tone="bad">{t.notKept}</Notice>}
    </ConfirmDialog>
  );
}

function CutOffSenders({ query: { data, isLoading } }: { query: Query<Senders> }): VNode {
  const t = useMessages(messages);
  if (isLoading) return <Loading />;
  if (data === undefined) return <Notice tone="warning">{t.sendersUnknown}</Notice>;
  const { hostIds: sending, isLowerBound } = data;
  if (sending.length === 0)
    return isLowerBound ? (
      <Notice tone="warning">{t.sendersUnknown}</Notice>
    ) : (
      <Notice tone="good">{t.noSenders}</Notice>
    );
  const names = sending.slice(0, NAMED_HOSTS_MAX);
  if (sending.length > names.length) names.push("…");
  return (
    <Notice tone="warning" title={t.cutOff(sending.length, isLowerBound)}>
      {t.cutOffDetail(names.join(", "))}
    </Notice>
  );
}
