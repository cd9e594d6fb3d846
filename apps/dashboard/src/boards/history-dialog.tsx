import { type Board, BoardService } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient, useRpc } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { SelectField } from "../ui/fields.tsx";
import { Loaded } from "../ui/states.tsx";
import { useToast } from "../ui/toast.tsx";
import { messages } from "./messages.ts";

interface HistoryDialogProps {
  readonly name: string;
  readonly onRestored: (board: Board | undefined) => void;
  readonly onClose: () => void;
}

/** Undoes edits by saving an earlier version of a board again. It fails if another user saves the board while it is open. */
export function HistoryDialog({ name, onRestored, onClose }: HistoryDialogProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const toast = useToast();
  const client = useClient(BoardService);
  const current = useRpc(BoardService.method.getBoard, { name }, { intervalMs: null });
  const [revision = current.data?.history[0]?.revision, setRevision] = useState<number>();
  const chosen = useRpc(BoardService.method.getBoard, revision === undefined ? null : { name, revision }, {
    intervalMs: null,
  });
  const layout = chosen.data?.board?.layout;
  const restore = async (): Promise<void> => {
    const { board } = await client.updateBoard({
      name,
      revision: current.data?.board?.revision ?? 0,
      layout,
    });
    toast(t.restored);
    onRestored(board);
  };
  return (
    <ConfirmDialog
      title={t.history}
      confirmLabel={t.restore}
      canConfirm={layout !== undefined}
      onConfirm={restore}
      onClose={onClose}
    >
      <Loaded query={current}>
        {({ history }) =>
          history.length === 0 ? (
            <p>{t.noHistory}</p>
          ) : (
            <>
              <SelectField
                label={t.version}
                value={`${revision}`}
                options={history.map((each) => ({
                  value: `${each.revision}`,
                  label: `${format.dateTime(Number(each.updatedAtMs), true)} · ${t.panelCount(each.panels)}${each.changedBy && ` · ${each.changedBy}`}`,
                }))}
                onValue={(value) => setRevision(Number(value))}
              />
              <Loaded query={chosen}>
                {({ board }) => (
                  <p class="board-query">
                    {board?.charts.map(({ title, query }) => title || query).join(" · ")}
                  </p>
                )}
              </Loaded>
              <p>{t.restoreEffect}</p>
            </>
          )
        }
      </Loaded>
    </ConfirmDialog>
  );
}
