import type { ListConfigVersionsResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { Age } from "../time/time.tsx";
import { Button } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { PartialResult } from "../ui/states.tsx";
import { changeText } from "./config-notice.ts";
import { messages } from "./messages.ts";

interface ConfigHistoryProps {
  readonly history: ListConfigVersionsResponse;
  readonly onRollBack: (version: number) => void;
}

/** The versions of the configuration and the edits of the brokers' files, each with its author, its time and what it changed. */
export function ConfigHistory({ history, onRollBack }: ConfigHistoryProps): VNode {
  const { versions, fileEdits, missingBrokerIds } = history;
  const t = useMessages(messages);
  const entries = [
    ...versions.map((each, index) => ({
      ...each,
      title: t.versionOf(each.version),
      source: t.by(each.author),
      rollsBackTo: index > 0 ? each.version : undefined,
    })),
    ...fileEdits.map((each) => ({
      ...each,
      title: t.fileEdited,
      source: each.brokerId,
      comment: each.path,
      rollsBackTo: undefined,
    })),
  ].sort((a, b) => Number(b.atMs - a.atMs));
  const rollBack = (version: number): VNode => (
    <Button isSmall variant="quiet" aria-label={t.rollBackTo(version)} onClick={() => onRollBack(version)}>
      {t.rollBack}
    </Button>
  );
  return (
    <Card title={t.history} isFlush class="config-history">
      <PartialResult warnings={missingBrokerIds.map(t.editsMissing)} />
      <ul>
        {entries.map(({ title, atMs, source, comment, changes, rollsBackTo }) => (
          <li key={`${title} ${source} ${atMs}`}>
            <div class="ui-row">
              <strong>{title}</strong>
              <span class="muted">
                <Age atMs={Number(atMs)} /> · {source}
              </span>
              {rollsBackTo !== undefined && rollBack(rollsBackTo)}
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
