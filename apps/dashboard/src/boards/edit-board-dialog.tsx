import { Code, ConnectError } from "@connectrpc/connect";
import { type Board, BoardService } from "@mon/proto";
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useClient } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { IconButton } from "../ui/button.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { TextField } from "../ui/fields.tsx";
import { useToast } from "../ui/toast.tsx";
import { NAME_LENGTH_MAX, TITLE_LENGTH_MAX } from "./board.ts";
import { messages } from "./messages.ts";

interface EditBoardDialogProps {
  readonly board: Board;
  readonly onRenamed: (name: string) => void;
  readonly onClose: () => void;
}

/** Renames a board, and retitles, reorders and unpins its charts. Nothing changes until the user saves. */
export function EditBoardDialog({ board, onRenamed, onClose }: EditBoardDialogProps): VNode {
  const t = useMessages(messages);
  const toast = useToast();
  const client = useClient(BoardService);
  const [name, setName] = useState(board.name);
  const [charts, setCharts] = useState(board.charts.map(({ title, query }, id) => ({ id, title, query })));
  const newName = name.trim();
  const unpinned = board.charts.length - charts.length;

  // A button loses the focus when its row is moved in the document.
  const pressed = useRef<HTMLElement | null>(null);
  useLayoutEffect(() => {
    pressed.current?.focus();
    pressed.current = null;
  }, [charts]);
  const move = (from: number, to: number, button: HTMLElement): void => {
    if (to < 0 || to >= charts.length) return;
    const next = [...charts];
    next.splice(to, 0, ...next.splice(from, 1));
    pressed.current = button;
    setCharts(next);
  };
  const save = async (): Promise<void> => {
    const request = {
      name: board.name,
      revision: board.revision,
      newName,
      charts: charts.map(({ title, query }) => ({ title: title.trim(), query })),
    };
    await client.updateBoard(request).catch((error: unknown) => {
      const { code } = ConnectError.from(error);
      if (code === Code.AlreadyExists) throw new ConnectError(t.nameInUse(newName), code);
      throw code === Code.Aborted || code === Code.NotFound ? new ConnectError(t.conflict, code) : error;
    });
    toast(t.saved);
    if (newName !== board.name) onRenamed(newName);
  };
  return (
    <ConfirmDialog
      title={t.editBoard}
      isWide
      confirmLabel={t.save}
      canConfirm={newName !== ""}
      onConfirm={save}
      onClose={onClose}
    >
      <TextField label={t.name} maxLength={NAME_LENGTH_MAX} value={name} onValue={setName} />
      <ol class="board-rows" aria-label={t.charts}>
        {charts.map((chart, index) => (
          <li key={chart.id}>
            <TextField
              label={t.titleOf(index + 1)}
              isLabelHidden
              maxLength={TITLE_LENGTH_MAX}
              value={chart.title}
              onValue={(title) =>
                setCharts(charts.map((each) => (each === chart ? { ...chart, title } : each)))
              }
            />
            <IconButton
              icon="ascending"
              label={t.moveUp}
              aria-disabled={index === 0}
              onClick={(event) => move(index, index - 1, event.currentTarget)}
            />
            <IconButton
              icon="descending"
              label={t.moveDown}
              aria-disabled={index === charts.length - 1}
              onClick={(event) => move(index, index + 1, event.currentTarget)}
            />
            <IconButton
              icon="remove"
              label={t.unpin}
              onClick={() => setCharts(charts.filter((each) => each !== chart))}
            />
            <code class="board-query">{chart.query}</code>
          </li>
        ))}
      </ol>
      <p class="muted" role="status">
        {unpinned > 0 && `${t.unpinEffect(unpinned)} `}
        {t.shared}
      </p>
    </ConfirmDialog>
  );
}
