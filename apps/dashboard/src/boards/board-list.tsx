import { type Board, BoardService } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useRpc } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { usePermissions } from "../shell/permissions.ts";
import { Age } from "../time/time.tsx";
import { Button } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { Link } from "../ui/link.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { EmptyState, Loaded } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { boardPath } from "./board.ts";
import { ImportDialog } from "./import-dialog.tsx";
import { messages } from "./messages.ts";
import { NewBoardDialog } from "./new-board-dialog.tsx";

const TITLES_MAX = 12;

/** All boards, with what they contain. */
export function BoardList(): VNode {
  const t = useMessages(messages);
  const { mayOperate } = usePermissions();
  const list = useRpc(BoardService.method.listBoards, { omitQueries: true });
  const boards = list.data?.boards ?? [];
  const [dialog, setDialog] = useState<"new" | "importGrafana" | "importBoard">();
  const close = (): void => setDialog(undefined);
  const columns: Column<Board>[] = [
    {
      id: "name",
      title: t.board,
      isRowHeader: true,
      cell: ({ name }) => (
        <Link class="board-name" to={boardPath(name)}>
          {name}
        </Link>
      ),
    },
    {
      id: "content",
      title: t.content,
      shownFrom: "tablet",
      cell: ({ charts }) => (
        <span class="board-content muted">
          {charts
            .flatMap(({ title }) => title || [])
            .slice(0, TITLES_MAX)
            .join(" · ")}
        </span>
      ),
    },
    { id: "panels", title: t.panels, isNumeric: true, cell: ({ charts }) => charts.length },
    {
      id: "updated",
      title: t.updated,
      isNumeric: true,
      cell: ({ updatedAtMs, changedBy }) => (
        <>
          <Age atMs={Number(updatedAtMs)} />
          <small class="muted ui-last-change">{changedBy}</small>
        </>
      ),
    },
  ];
  const empty = (
    <EmptyState icon="boards" title={t.noBoards}>
      {mayOperate ? t.howToStart : t.whoEdits}
    </EmptyState>
  );
  const actions = mayOperate && (
    <>
      <Button onClick={() => setDialog("importBoard")}>{t.importBoard}</Button>
      <Button icon="download" onClick={() => setDialog("importGrafana")}>
        {t.importGrafana}
      </Button>
      <Button variant="primary" icon="add" onClick={() => setDialog("new")}>
        {t.createBoard}
      </Button>
    </>
  );
  return (
    <>
      <PageHeader title={t.boards} actions={actions} />
      <Loaded query={list}>
        {() => (
          <Card isFlush>
            <Table
              label={t.boards}
              columns={columns}
              rows={boards}
              rowKey={({ name }) => name}
              empty={empty}
            />
          </Card>
        )}
      </Loaded>
      {dialog === "new" && <NewBoardDialog names={boards.map(({ name }) => name)} onClose={close} />}
      {dialog !== undefined && dialog !== "new" && (
        <ImportDialog title={t[dialog]} boards={boards} onClose={close} />
      )}
    </>
  );
}
