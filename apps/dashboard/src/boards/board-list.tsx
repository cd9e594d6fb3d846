import { type Board, BoardService } from "@mon/proto";
import type { VNode } from "preact";
import { useRpc } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { usePermissions } from "../shell/permissions.ts";
import { Age } from "../time/time.tsx";
import { ButtonLink } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { Link } from "../ui/link.tsx";
import { EmptyState, Loaded } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { boardPath } from "./board.ts";
import { messages } from "./messages.ts";

/** All boards, with what they contain. */
export function BoardList(): VNode {
  const t = useMessages(messages);
  const { mayAdminister } = usePermissions();
  const list = useRpc(BoardService.method.listBoards, {});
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
          {charts.map(({ title, query }) => title || query).join(" · ")}
        </span>
      ),
    },
    { id: "charts", title: t.charts, isNumeric: true, cell: ({ charts }) => charts.length },
    {
      id: "updated",
      title: t.updated,
      isNumeric: true,
      cell: ({ updatedAtMs }) => <Age atMs={Number(updatedAtMs)} />,
    },
  ];
  const empty = (
    <EmptyState
      icon="pin"
      title={t.noBoards}
      action={mayAdminister && <ButtonLink to="/explore">{t.findChart}</ButtonLink>}
    >
      {mayAdminister ? t.howToPin : t.adminsPin}
    </EmptyState>
  );
  return (
    <Loaded query={list}>
      {({ boards }) => (
        <Card isFlush>
          <Table label={t.boards} columns={columns} rows={boards} rowKey={({ name }) => name} empty={empty} />
        </Card>
      )}
    </Loaded>
  );
}
