import { create } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { BoardPanelSchema, BoardService } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient, useRpc } from "../api/use-rpc.ts";
import { unitOfQuery } from "../explore/query-outline.ts";
import { useMessages } from "../i18n/language.ts";
import { usePermissions } from "../shell/permissions.ts";
import { Button, ButtonLink } from "../ui/button.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { SelectField, TextField } from "../ui/fields.tsx";
import { Loaded } from "../ui/states.tsx";
import { useToast } from "../ui/toast.tsx";
import { boardPath, NAME_LENGTH_MAX, type PinnedChart, TITLE_LENGTH_MAX } from "./board.ts";
import { withAppended } from "./editor/layout-edits.ts";
import { messages } from "./messages.ts";

/** Pins a chart to a board, and then links to that board. Readers do not see it. */
export function PinButton({ chart, disabled }: { chart: PinnedChart; disabled: boolean }): VNode | null {
  const t = useMessages(messages);
  const [isOpen, setOpen] = useState(false);
  const [pinned, setPinned] = useState<{ board: string; query: string } | null>(null);
  if (!usePermissions().mayOperate) return null;
  return (
    <>
      <Button icon="pin" disabled={disabled} onClick={() => setOpen(true)}>
        {t.pin}
      </Button>
      {pinned?.query === chart.query && (
        <ButtonLink variant="quiet" to={boardPath(pinned.board)}>
          {t.openBoard}
        </ButtonLink>
      )}
      {isOpen && (
        <PinDialog
          chart={chart}
          onPinned={(board) => setPinned({ board, query: chart.query })}
          onClose={() => setOpen(false)}
        />
      )}
    </>
  );
}

interface PinDialogProps {
  readonly chart: PinnedChart;
  readonly onPinned: (board: string) => void;
  readonly onClose: () => void;
}

function PinDialog({ chart, onPinned, onClose }: PinDialogProps): VNode {
  const t = useMessages(messages);
  const toast = useToast();
  const client = useClient(BoardService);
  const list = useRpc(BoardService.method.listBoards, { omitQueries: true }, { intervalMs: null });
  const [title, setTitle] = useState(chart.title.replace(/\s+/g, " ").slice(0, TITLE_LENGTH_MAX));
  const [chosen, setChosen] = useState<string | null>(null);
  const [newName, setNewName] = useState("");
  const boards = list.data?.boards ?? [];
  const [latest] = [...boards].sort((a, b) => b.revision - a.revision);
  // The empty string stands for a new board.
  const existing = chosen ?? latest?.name ?? "";
  const name = existing || newName.trim();
  const isTaken = existing === "" && boards.some((each) => each.name === name);

  const append = async (): Promise<void> => {
    const { query, filter = "", unit = "" } = chart;
    // A unit that the query implies is not stored, so that it follows later edits of the query.
    const panel = create(BoardPanelSchema, {
      title: title.trim(),
      queries: [{ expr: query, filter }],
      unit: unit === unitOfQuery(query) ? "" : unit,
    });
    // A new board is never merged into one that has got its name meanwhile.
    const board = existing === "" ? undefined : (await client.getBoard({ name })).board;
    if (board === undefined) await client.createBoard({ name, layout: { rows: [{ panels: [panel] }] } });
    else
      await client.updateBoard({
        name,
        revision: board.revision,
        layout: withAppended(board.layout!, panel),
      });
  };
  const pin = async (): Promise<void> => {
    // Appending overwrites nothing, so it is repeated once if another user's change came first.
    await append().catch((error: unknown) => {
      const { code } = ConnectError.from(error);
      if (existing === "" && code === Code.AlreadyExists) throw new ConnectError(t.nameInUse(name), code);
      if (code !== Code.Aborted && code !== Code.AlreadyExists) throw error;
      return append();
    });
    toast(t.pinned(name));
    onPinned(name);
  };
  return (
    <ConfirmDialog
      title={t.pin}
      confirmLabel={t.confirmPin}
      canConfirm={name !== "" && !isTaken}
      onConfirm={pin}
      onClose={onClose}
    >
      <TextField label={t.chartTitle} maxLength={TITLE_LENGTH_MAX} value={title} onValue={setTitle} />
      <code class="board-query">{chart.query}</code>
      <Loaded query={list}>
        {() => (
          <>
            {boards.length > 0 && (
              <SelectField
                label={t.board}
                value={existing}
                options={[
                  ...boards.map((each) => ({ value: each.name, label: each.name })),
                  { value: "", label: t.newBoard },
                ]}
                onValue={setChosen}
              />
            )}
            {existing === "" && (
              <TextField
                label={t.newBoardName}
                maxLength={NAME_LENGTH_MAX}
                error={isTaken ? t.nameInUse(name) : undefined}
                value={newName}
                onValue={setNewName}
              />
            )}
          </>
        )}
      </Loaded>
      <p class="muted">{t.shared}</p>
    </ConfirmDialog>
  );
}
