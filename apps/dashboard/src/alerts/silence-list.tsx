import { AlertService, type Silence } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient, useRpc } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useRuleGroups } from "../shell/broker-state.tsx";
import { usePageTools } from "../shell/page-context.ts";
import { usePermissions } from "../shell/permissions.ts";
import { Age, Time } from "../time/time.tsx";
import { Status } from "../ui/badge.tsx";
import { Button } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { LastChange } from "../ui/last-change.tsx";
import { EmptyState, Loaded, PartialResult } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { useToast } from "../ui/toast.tsx";
import { messages } from "./messages.ts";
import { useShowMore } from "./show-more.tsx";
import { useSilenceDialog } from "./silence-dialog.tsx";
import { SilencePreview, useSilencePreview } from "./silence-preview.tsx";

/** The broker's clock may be ahead of the page's estimate by this much, when a silence has just begun or ended. */
export const CLOCK_SLACK_MS = 1_000;

/** The silences of the brokers and their Alertmanagers, at `#/alerts/silences`. */
export function SilenceList(): VNode {
  const t = useMessages(messages);
  const { mayOperate } = usePermissions();
  const nowMs = usePageTools().clock.now() + CLOCK_SLACK_MS;
  const query = useRpc(AlertService.method.listSilences, {});
  const [onSilence, dialog] = useSilenceDialog(query.reload);
  const [shown, more] = useShowMore(query.data?.silences ?? [], 50);
  const state = ({ startsAtMs, endsAtMs }: Silence): VNode => {
    if (endsAtMs <= nowMs) return <Status tone="neutral" label={t.silence.ended} />;
    return startsAtMs > nowMs ? (
      <Status tone="neutral" icon="waiting" label={t.silence.scheduled} />
    ) : (
      <Status tone="waiting" icon="silenced" label={t.silence.active} />
    );
  };
  const subject = (silence: Silence): VNode => (
    <div class="alert-cell">
      {silence.comment}
      <MatcherList silence={silence} />
      <div class="ui-row alert-cell-state">
        {state(silence)}
        <Time atMs={Number(silence.endsAtMs)} />
      </div>
    </div>
  );
  const end = ({ endsAtMs }: Silence): VNode => (
    <>
      <Time atMs={Number(endsAtMs)} />
      <div class="muted">
        <Age atMs={Number(endsAtMs)} />
      </div>
    </>
  );
  const columns: Column<Silence>[] = [
    { id: "state", title: t.state, width: "112px", shownFrom: "tablet", cell: state },
    { id: "silence", title: t.silence.noun, isRowHeader: true, cell: subject },
    {
      id: "author",
      title: t.silence.author,
      shownFrom: "desktop",
      cell: (silence) => (
        <>
          {silence.createdBy}
          <LastChange of={silence} />
        </>
      ),
    },
    { id: "end", title: t.silence.ends, isNumeric: true, shownFrom: "tablet", cell: end },
    {
      id: "actions",
      title: t.actions,
      isTitleHidden: true,
      isNumeric: true,
      cell: (silence) =>
        silence.endsAtMs > nowMs && <EndSilenceButton silence={silence} onEnded={query.reload} />,
    },
  ];
  return (
    <>
      <div class="ui-row alert-filters">
        <p class="muted">{t.silence.explanation}</p>
        {mayOperate && (
          <Button icon="add" onClick={() => onSilence({})}>
            {t.silence.create}
          </Button>
        )}
      </div>
      <Loaded query={query}>
        {({ problems }) => (
          <>
            <PartialResult warnings={problems} />
            <Card isFlush class="alert-silences">
              <Table
                label={t.tabs.silences}
                rows={shown}
                rowKey={({ id }) => id}
                columns={columns}
                empty={<EmptyState icon="silenced" title={t.silence.none} />}
              />
              {more}
            </Card>
          </>
        )}
      </Loaded>
      {dialog}
    </>
  );
}

function MatcherList({ silence }: { silence: Silence }): VNode {
  return (
    <ul class="ui-labels">
      {silence.matchers.map(({ label, type, value }) => (
        <li key={`${label}${type}${value}`} title={`${label}${type}${value}`}>
          <span class="muted">{`${label}${type}`}</span>
          {value}
        </li>
      ))}
    </ul>
  );
}

interface EndSilenceProps {
  readonly silence: Silence;
  readonly onEnded: () => void;
}

/** A button that ends a silence after showing which alerts it holds back. Readers see nothing. */
export function EndSilenceButton(props: EndSilenceProps): VNode | null {
  const t = useMessages(messages).silence;
  const [isOpen, setOpen] = useState(false);
  if (!usePermissions().mayOperate) return null;
  return (
    <>
      <Button isSmall onClick={() => setOpen(true)}>
        {t.end}
      </Button>
      {isOpen && <EndSilenceDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}

function EndSilenceDialog({ silence, onEnded, onClose }: EndSilenceProps & { onClose: () => void }): VNode {
  const t = useMessages(messages).silence;
  const toast = useToast();
  const client = useClient(AlertService);
  const rules = useRuleGroups();
  const preview = useSilencePreview(silence.matchers);
  const end = async (): Promise<void> => {
    const { problems } = await client.endSilence({ id: silence.id });
    if (problems.length === 0) toast(t.hasEnded);
    else toast(t.partly(problems.join("; ")), "warning");
    rules.reload();
    onEnded();
  };
  return (
    <ConfirmDialog title={t.end} confirmLabel={t.endNow} onConfirm={end} onClose={onClose}>
      <MatcherList silence={silence} />
      <SilencePreview query={preview} effect={t.endEffect} />
    </ConfirmDialog>
  );
}
