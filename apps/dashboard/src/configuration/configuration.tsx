import {
  AdminService,
  type GetConfigResponse,
  type GetConfigStatusResponse,
  type ListConfigVersionsResponse,
} from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useAction } from "../api/use-action.ts";
import { useQuery } from "../api/use-query.ts";
import { useClient } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useNow } from "../time/use-now.ts";
import { Button } from "../ui/button.tsx";
import { ErrorState, Loaded, Notice } from "../ui/states.tsx";
import { useToast } from "../ui/toast.tsx";
import { ConfigBrokers } from "./config-brokers.tsx";
import { type ConfigDraft, withEdit } from "./config-draft.ts";
import { ConfigForm } from "./config-form.tsx";
import { ConfigHistory } from "./config-history.tsx";
import { ConfigKeys } from "./config-keys.tsx";
import type { ConfigNotice } from "./config-notice.ts";
import { messages } from "./messages.ts";
import { NoticeLines } from "./notice-lines.tsx";

/** The broker asks each member of the cluster for its status. */
const INTERVAL_MS = 5_000;

interface ConfigState {
  readonly config: GetConfigResponse;
  readonly status: GetConfigStatusResponse;
  readonly history: ListConfigVersionsResponse;
}

/** The keys of the configuration, its versions, and the form that changes it; for admins. */
export function Configuration(): VNode {
  const admin = useClient(AdminService);
  const load = async (signal: AbortSignal): Promise<ConfigState> => {
    const [config, status, history] = await Promise.all([
      admin.getConfig({}, { signal }),
      admin.getConfigStatus({}, { signal }),
      admin.listConfigVersions({ withFileEdits: true }, { signal }),
    ]);
    return { config, status, history };
  };
  const query = useQuery("config", load, { intervalMs: INTERVAL_MS });
  return <Loaded query={query}>{(state) => <Editor {...state} onChange={query.reload} />}</Loaded>;
}

function Editor({ config, status, history, onChange }: ConfigState & { onChange: () => void }): VNode {
  const [draft, setDraft] = useState<ConfigDraft | null>(null);
  const [outcome, setOutcome] = useState<ConfigNotice | null>(null);
  const edit = (next: ConfigDraft | null): void => {
    setDraft(next);
    setOutcome(null);
  };
  const applied = (notice: ConfigNotice): void => {
    // After an automatic rollback the draft stays, so that it can be corrected.
    if (notice.level !== "bad") setDraft(null);
    setOutcome(notice);
    onChange();
  };
  return (
    <>
      {config.confirmByMs !== 0n && <PendingVersion config={config} onConfirmed={onChange} />}
      <div class="settings-columns">
        <ConfigKeys
          config={config}
          edits={draft?.kind === "change" ? draft.edits : new Map()}
          onEdit={(key, value) => edit(withEdit(draft, config.version, key, value))}
        />
        <div class="ui-stack">
          {draft !== null && <ConfigForm draft={draft} config={config} onDraft={edit} onApplied={applied} />}
          {outcome !== null && <NoticeLines {...outcome} />}
          <ConfigBrokers status={status} />
          <ConfigHistory
            history={history}
            onRollBack={(version) => edit({ kind: "rollback", version, baseVersion: config.version })}
          />
        </div>
      </div>
    </>
  );
}

function PendingVersion({
  config: { version, confirmByMs },
  onConfirmed,
}: {
  config: GetConfigResponse;
  onConfirmed: () => void;
}): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const admin = useClient(AdminService);
  const toast = useToast();
  const nowMs = useNow(5_000);
  const { run, isRunning, error } = useAction(async () => {
    await admin.confirmConfig({ version });
    toast(t.confirmed(version));
    onConfirmed();
  });
  const confirm = (
    <Button isSmall variant="primary" aria-busy={isRunning} onClick={() => run()}>
      {t.confirm}
    </Button>
  );
  return (
    <>
      <Notice tone="waiting" action={confirm}>
        {t.pending(version, format.duration(Math.max(0, Number(confirmByMs) - nowMs)))}
      </Notice>
      {error !== undefined && <ErrorState error={error} />}
    </>
  );
}
