import type { ConfigVersion } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { Age } from "../time/time.tsx";
import { Button } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { changeText } from "./config-notice.ts";
import { messages } from "./messages.ts";

interface ConfigHistoryProps {
  /** The newest first. */
  readonly versions: readonly ConfigVersion[];
  readonly onRollBack: (version: number) => void;
}

/** The versions of the configuration: who made each, when and why, and its difference from the one before. */
export function ConfigHistory({ versions, onRollBack }: ConfigHistoryProps): VNode {
  const t = useMessages(messages);
  const rollBack = (version: number): VNode => (
    <Button isSmall variant="quiet" aria-label={t.rollBackTo(version)} onClick={() => onRollBack(version)}>
      {t.rollBack}
    </Button>
  );
  return (
    <Card title={t.history} isFlush class="config-history">
      <ul>
        {versions.map(({ version, atMs, author, comment, changes }, index) => (
          <li key={version}>
            <div class="ui-row">
              <strong>{t.versionOf(version)}</strong>
              <span class="muted">
                <Age atMs={Number(atMs)} /> · {t.by(author)}
              </span>
              {index > 0 && rollBack(version)}
            </div>
            {comment !== "" && <p>{comment}</p>}
            {changes.map((change) => (
              <code key={change.key}>{changeText(change, t)}</code>
            ))}
          </li>
        ))}
        <li>
          <div class="ui-row">
            <strong>{t.versionOf(0)}</strong>
            <span class="muted">{t.initial}</span>
            {versions.length > 0 && rollBack(0)}
          </div>
        </li>
      </ul>
    </Card>
  );
}
