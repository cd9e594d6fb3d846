import { toJson } from "@bufbuild/protobuf";
import { type Board, type BoardLayout, BoardLayoutSchema, BoardService } from "@mon/proto";
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useClient, useRpc } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { usePermissions } from "../shell/permissions.ts";
import { useRoute } from "../shell/router.ts";
import { Button, ButtonLink } from "../ui/button.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { download } from "../ui/download.ts";
import { Checkbox } from "../ui/fields.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { EmptyState, Loaded, Loading } from "../ui/states.tsx";
import { useToast } from "../ui/toast.tsx";
import { boardPath } from "./board.ts";
import { Row } from "./board-row.tsx";
import { BoardEditor } from "./editor/board-editor.tsx";
import { draftOf, useDraft } from "./editor/use-draft.ts";
import { HistoryDialog } from "./history-dialog.tsx";
import { messages } from "./messages.ts";
import { useVariables } from "./variables/use-variables.ts";
import { VariableBar } from "./variables/variable-bar.tsx";

const REFRESH_MS = 30_000;

/** One board over the page's time range, or its editor. */
export function BoardPage({ name }: { name: string }): VNode {
  const t = useMessages(messages);
  const toast = useToast();
  const { params, setParams, navigate } = useRoute();
  const { mayOperate } = usePermissions();
  const client = useClient(BoardService);
  const query = useRpc(BoardService.method.getBoard, { name }, { intervalMs: REFRESH_MS });
  const [draft, setDraft] = useDraft(name);
  const [saved, setSaved] = useState<Board>();
  // The dialog keeps the revision that the user saw when it opened, so that another user's later change is not deleted unseen.
  const [deleting, setDeleting] = useState<Board | null>(null);
  const [showsHistory, setShowsHistory] = useState(false);
  const loaded = query.data?.board;
  const newest =
    loaded !== undefined && saved !== undefined && saved.revision > loaded.revision ? saved : loaded;
  // A refresh that finds the same revision must not redraw the charts.
  const board = useMemo(() => newest, [newest?.revision]);

  const finishEditing = (stored?: Board): void => {
    setDraft(undefined);
    query.reload();
    if (stored === undefined || stored.name === name) setSaved(stored);
    else
      navigate(
        boardPath(stored.name),
        Object.fromEntries([...params.keys()].map((key) => [key, params.getAll(key)])),
        { replace: true },
      );
  };
  if (draft !== undefined && mayOperate)
    return <BoardEditor draft={draft} onChange={setDraft} onFinish={finishEditing} />;

  const remove = async ({ revision }: Board): Promise<void> => {
    await client.deleteBoard({ name, revision }).finally(query.reload);
    toast(t.deleted(name));
    navigate("/boards", {}, { replace: true });
  };
  const actions = board && (
    <>
      <Checkbox
        label={t.compare}
        checked={params.get("compare") === "1d"}
        onChecked={(on) => setParams({ compare: on ? "1d" : null })}
      />
      <Button icon="download" onClick={() => exportBoard(board)}>
        {t.export}
      </Button>
      {mayOperate && (
        <>
          <Button onClick={() => setShowsHistory(true)}>{t.history}</Button>
          <Button icon="edit" onClick={() => setDraft(draftOf(board))}>
            {t.edit}
          </Button>
          <Button icon="remove" onClick={() => setDeleting(board)}>
            {t.delete}
          </Button>
        </>
      )}
    </>
  );
  const content = (): VNode => {
    if (board?.layout === undefined)
      return (
        <EmptyState title={t.notFound} action={<ButtonLink to="/boards">{t.allBoards}</ButtonLink>}>
          {t.notFoundHint}
        </EmptyState>
      );
    if (board.charts.length === 0)
      return (
        <EmptyState icon="boards" title={t.noPanels}>
          {mayOperate ? t.howToFill : t.whoEdits}
        </EmptyState>
      );
    return <BoardContent layout={board.layout} />;
  };
  return (
    <>
      <PageHeader title={name} parents={[{ label: t.boards, to: "/boards" }]} actions={actions} />
      <Loaded query={query}>{content}</Loaded>
      {showsHistory && (
        <HistoryDialog name={name} onRestored={finishEditing} onClose={() => setShowsHistory(false)} />
      )}
      {deleting !== null && (
        <ConfirmDialog
          title={t.deleteBoard}
          confirmLabel={t.deleteBoard}
          isDangerous
          onConfirm={() => remove(deleting)}
          onClose={() => setDeleting(null)}
        >
          <p>{t.deleteEffect(name, deleting.charts.length)}</p>
        </ConfirmDialog>
      )}
    </>
  );
}

function exportBoard({ name, layout }: Board): void {
  const exported = { name, layout: toJson(BoardLayoutSchema, layout!, { alwaysEmitImplicit: true }) };
  download(`${name}.json`, "application/json", JSON.stringify(exported, undefined, 2));
}

function BoardContent({ layout: { rows, variables } }: { layout: BoardLayout }): VNode {
  const resolved = useVariables(variables);
  if (resolved === undefined) return <Loading />;
  return (
    <>
      <VariableBar variables={variables} resolved={resolved} />
      {rows.map((row, index) => (
        <Row key={`${index} ${row.title}`} row={row} bindings={resolved} />
      ))}
    </>
  );
}
