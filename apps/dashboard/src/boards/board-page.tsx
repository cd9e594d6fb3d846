import { type Board, BoardService } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient, useRpc } from "../api/use-rpc.ts";
import { PromqlChart } from "../charts/promql-chart.tsx";
import { unitOfResult } from "../explore/query-outline.ts";
import { DAY_MS } from "../explore/result-rows.ts";
import { useMessages } from "../i18n/language.ts";
import { usePermissions } from "../shell/permissions.ts";
import { useRoute } from "../shell/router.ts";
import { Button, ButtonLink } from "../ui/button.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { Checkbox } from "../ui/fields.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { EmptyState, Loaded } from "../ui/states.tsx";
import { useToast } from "../ui/toast.tsx";
import { boardPath } from "./board.ts";
import { EditBoardDialog } from "./edit-board-dialog.tsx";
import { messages } from "./messages.ts";
import "./boards.css";

/** The charts of one board, over the page's time range. */
export function BoardPage({ name }: { name: string }): VNode {
  const t = useMessages(messages);
  const toast = useToast();
  const { params, setParams, navigate } = useRoute();
  const { mayAdminister } = usePermissions();
  const client = useClient(BoardService);
  const list = useRpc(BoardService.method.listBoards, {});
  // A dialog keeps the revision that the user saw when it opened, so that a later change by another user is not overwritten.
  const [dialog, setDialog] = useState<{ kind: "edit" | "delete"; board: Board } | null>(null);
  const board = list.data?.boards.find((each) => each.name === name);
  const isCompared = params.get("compare") === "1d";

  const close = (): void => {
    setDialog(null);
    list.reload();
  };
  const remove = async ({ revision }: Board): Promise<void> => {
    await client.deleteBoard({ name, revision });
    toast(t.deleted(name));
    navigate("/explore/boards", {}, { replace: true });
  };
  const parents = [
    { label: t.explore, to: "/explore" },
    { label: t.boards, to: "/explore/boards" },
  ];
  const actions = board && (
    <>
      <Checkbox
        label={t.compare}
        checked={isCompared}
        onChecked={(on) => setParams({ compare: on ? "1d" : null })}
      />
      {mayAdminister && (
        <>
          <Button icon="edit" onClick={() => setDialog({ kind: "edit", board })}>
            {t.edit}
          </Button>
          <Button icon="remove" onClick={() => setDialog({ kind: "delete", board })}>
            {t.delete}
          </Button>
        </>
      )}
    </>
  );
  return (
    <>
      <PageHeader title={name} parents={parents} actions={actions} />
      <Loaded query={list}>
        {() =>
          board === undefined ? (
            <EmptyState
              title={t.notFound}
              action={<ButtonLink to="/explore/boards">{t.allBoards}</ButtonLink>}
            >
              {t.notFoundHint}
            </EmptyState>
          ) : board.charts.length === 0 ? (
            <EmptyState
              icon="pin"
              title={t.noCharts}
              action={mayAdminister && <ButtonLink to="/explore">{t.findChart}</ButtonLink>}
            >
              {mayAdminister ? t.howToPin : t.adminsPin}
            </EmptyState>
          ) : (
            <div class="ui-grid board-charts">
              {board.charts.map(({ title, query }, index) => (
                <PromqlChart
                  key={`${index} ${query}`}
                  title={title || query}
                  query={query}
                  unitOf={(series) => unitOfResult(query, series)}
                  heightPx={200}
                  compareOffsetMs={isCompared ? DAY_MS : undefined}
                />
              ))}
            </div>
          )
        }
      </Loaded>
      {dialog?.kind === "edit" && (
        <EditBoardDialog
          board={dialog.board}
          onRenamed={(newName) => navigate(boardPath(newName), {}, { replace: true })}
          onClose={close}
        />
      )}
      {dialog?.kind === "delete" && (
        <ConfirmDialog
          title={t.deleteBoard}
          confirmLabel={t.deleteBoard}
          isDangerous
          onConfirm={() => remove(dialog.board)}
          onClose={close}
        >
          <p>{t.deleteEffect(name, dialog.board.charts.length)}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
