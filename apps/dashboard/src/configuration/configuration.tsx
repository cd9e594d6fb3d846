import { Code } from "@connectrpc/connect";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { ConfigChangeOptions } from "../api/broker.ts";
import { formatDuration } from "../i18n/unit.ts";
import { usePageTools } from "../shell/page-context.ts";
import { TokenForm } from "../shell/token-form.tsx";
import { Icon } from "../ui/icon.tsx";
import { ConfigBrokers } from "./config-brokers.tsx";
import { type ConfigDraft, withEdit } from "./config-draft.ts";
import { ConfigForm } from "./config-form.tsx";
import { ConfigHistory } from "./config-history.tsx";
import { ConfigKeys } from "./config-keys.tsx";
import { type ConfigNotice, failureNotice, outcomeNotice } from "./config-notice.ts";
import { useConfig } from "./use-config.ts";

interface ConfigurationProps {
  readonly isOpen: boolean;
  readonly onToggle: () => void;
}

/** The configuration of the cluster. Only admins may read it, so the page asks for it only while it is open. */
export function Configuration({ isOpen, onToggle }: ConfigurationProps): VNode {
  return (
    <section id="configuration" aria-labelledby="configuration-title">
      <div class="section-head">
        <h2 id="configuration-title">Configuration</h2>
        <button type="button" aria-expanded={isOpen} onClick={onToggle}>
          {isOpen ? "Hide" : "Show keys and history"}
        </button>
      </div>
      {isOpen && <OpenConfiguration />}
    </section>
  );
}

function OpenConfiguration(): VNode {
  const { broker, clock } = usePageTools();
  const { answer, failure, refresh } = useConfig();
  const [draft, setDraft] = useState<ConfigDraft | null>(null);
  const [notice, setNotice] = useState<ConfigNotice | null>(null);
  const [isBusy, setBusy] = useState(false);
  if (failure?.code === Code.PermissionDenied)
    return <TokenForm reason={failure.rawMessage} needed="admin" />;
  if (answer === null) return <p class="card nothing">{failure?.rawMessage ?? "Asking the broker…"}</p>;
  const { config, status, versions } = answer;

  const request = async (send: () => Promise<ConfigNotice>): Promise<void> => {
    setBusy(true);
    setNotice(await send().catch(failureNotice));
    setBusy(false);
    refresh();
  };
  const submit = (sent: ConfigDraft, options: ConfigChangeOptions): Promise<void> =>
    request(async () => {
      const outcome = await broker.changeConfig(sent, options);
      if (!options.dryRun && outcome.rollback === undefined) setDraft(null);
      return outcomeNotice(outcome, options.dryRun);
    });
  const confirm = (): Promise<void> =>
    request(async () => {
      await broker.confirmConfig(config.version);
      return { level: "good", title: `Version ${config.version} is confirmed.`, lines: [] };
    });
  const edit = (next: ConfigDraft | null): void => {
    setDraft(next);
    setNotice(null);
  };

  return (
    <div class="configuration">
      <ConfigKeys
        config={config}
        edits={draft?.kind === "change" ? draft.edits : new Map()}
        onEdit={(key, value) => edit(withEdit(draft, config.version, key, value))}
      />
      <div class="config-side">
        {failure !== null && (
          <Notice {...failureNotice(failure)} level="warning" title="This may be outdated:" />
        )}
        {config.confirmByMs !== 0n && (
          <p class="config-notice waiting">
            <Icon name="waiting" />
            <span>
              Version {config.version} is rolled back in{" "}
              {formatDuration(Math.max(0, Number(config.confirmByMs) - clock.now()))}, unless you confirm it.
            </span>
            <button type="button" disabled={isBusy} onClick={confirm}>
              Confirm
            </button>
          </p>
        )}
        {draft !== null && (
          <ConfigForm
            draft={draft}
            config={config}
            isBusy={isBusy}
            onDraft={edit}
            onSubmit={(options) => submit(draft, options)}
          />
        )}
        <div role="status">{notice !== null && <Notice {...notice} />}</div>
        <ConfigBrokers status={status} />
        <ConfigHistory
          versions={versions}
          onRollBack={(version) => edit({ kind: "rollback", version, baseVersion: config.version })}
        />
      </div>
    </div>
  );
}

function Notice({ level, title, lines }: ConfigNotice): VNode {
  return (
    <div class={`config-notice ${level}`}>
      <Icon name={level} />
      <div>
        <strong>{title}</strong>
        <ul>
          {lines.map((line) => (
            <li key={line}>{line}</li>
          ))}
        </ul>
      </div>
    </div>
  );
}
