import { create } from "@bufbuild/protobuf";
import { type Board, type BoardLayout, type BoardPanel, BoardPanelSchema, BoardRowSchema } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useMessages } from "../../i18n/language.ts";
import { Button, IconButton } from "../../ui/button.tsx";
import { ConfirmDialog } from "../../ui/dialog.tsx";
import { PageHeader } from "../../ui/page-header.tsx";
import { Loading } from "../../ui/states.tsx";
import { Row } from "../board-row.tsx";
import { messages as boardMessages } from "../messages.ts";
import { useVariables } from "../variables/use-variables.ts";
import { VariableBar } from "../variables/variable-bar.tsx";
import { ItemTools } from "./editor-fields.tsx";
import { RowsDialog, VariablesDialog } from "./layout-dialogs.tsx";
import { type PanelPlace, replaced, withPanel, withPanels } from "./layout-edits.ts";
import { messages } from "./messages.ts";
import { PanelDialog } from "./panel-dialog.tsx";
import { SaveDialog } from "./save-dialog.tsx";
import { type Draft, isChanged } from "./use-draft.ts";

interface BoardEditorProps {
  readonly draft: Draft;
  readonly onChange: (draft: Draft) => void;
  /** Called with the stored board after saving, and without one if the draft is discarded. */
  readonly onFinish: (stored?: Board) => void;
}

const NEW_PANEL = create(BoardPanelSchema, {
  type: "timeseries",
  width: 12,
  height: 7,
  reducer: "last",
  queries: [{}],
});

/** A board with the controls that change it. Nothing is stored until the user saves. */
export function BoardEditor({ draft, onChange, onFinish }: BoardEditorProps): VNode {
  const t = useMessages(messages);
  const shared = useMessages(boardMessages);
  const [dialog, setDialog] = useState<"rows" | "variables" | "save" | "discard" | PanelPlace>();
  const { base, layout } = draft;
  const resolved = useVariables(layout.variables);
  const rows = layout.rows.length > 0 ? layout.rows : [create(BoardRowSchema)];
  const apply = (next: BoardLayout): void => onChange({ base, layout: next });
  const close = (): void => setDialog(undefined);

  const tools = ({ row, index }: PanelPlace): VNode => {
    const { panels } = rows[row]!;
    const setPanels = (next: BoardPanel[]): void => apply(withPanels(layout, row, () => next));
    return (
      <ItemTools items={panels} index={index} onItems={setPanels}>
        <IconButton isSmall icon="edit" label={t.editPanel} onClick={() => setDialog({ row, index })} />
        <IconButton
          isSmall
          icon="copy"
          label={t.duplicate}
          onClick={() => setPanels(replaced(panels, index, panels[index]!, panels[index]!))}
        />
      </ItemTools>
    );
  };
  const actions = (
    <>
      <Button onClick={() => setDialog("rows")}>{t.rows}</Button>
      <Button onClick={() => setDialog("variables")}>{shared.variables}</Button>
      <Button onClick={() => (isChanged(draft) ? setDialog("discard") : onFinish())}>{t.discard}</Button>
      <Button variant="primary" onClick={() => setDialog("save")}>
        {t.save}
      </Button>
    </>
  );
  return (
    <>
      <PageHeader
        title={base.name}
        parents={[{ label: shared.boards, to: "/boards" }]}
        description={isChanged(draft) ? t.unsaved : t.editing}
        actions={actions}
      />
      {resolved === undefined ? (
        <Loading />
      ) : (
        <>
          <VariableBar variables={layout.variables} resolved={resolved} />
          {rows.map((each, row) => (
            <Row
              key={`${row} ${each.title}`}
              row={each}
              bindings={resolved}
              toolsOf={(index) => tools({ row, index })}
            >
              <Button icon="add" onClick={() => setDialog({ row, index: each.panels.length })}>
                {t.addPanel}
              </Button>
            </Row>
          ))}
          {typeof dialog === "object" && (
            <PanelDialog
              panel={rows[dialog.row]!.panels[dialog.index] ?? NEW_PANEL}
              row={dialog.row}
              rows={rows}
              bindings={resolved}
              onApply={(panel, row) => apply(withPanel(layout, dialog, panel, row))}
              onClose={close}
            />
          )}
        </>
      )}
      {dialog === "rows" && <RowsDialog layout={layout} onApply={apply} onClose={close} />}
      {dialog === "variables" && <VariablesDialog layout={layout} onApply={apply} onClose={close} />}
      {dialog === "save" && <SaveDialog draft={draft} onSaved={onFinish} onClose={close} />}
      {dialog === "discard" && (
        <ConfirmDialog
          title={t.discardChanges}
          confirmLabel={t.discardChanges}
          isDangerous
          onConfirm={async () => onFinish()}
          onClose={close}
        >
          <p>{t.discardEffect}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
