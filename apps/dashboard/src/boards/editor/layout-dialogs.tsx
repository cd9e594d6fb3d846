import { create } from "@bufbuild/protobuf";
import { type BoardLayout, BoardRowSchema, type BoardVariable, BoardVariableSchema } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useMessages } from "../../i18n/language.ts";
import { ConfirmDialog } from "../../ui/dialog.tsx";
import { Checkbox, SelectField, TextArea, TextField } from "../../ui/fields.tsx";
import { NAME_LENGTH_MAX, TITLE_LENGTH_MAX } from "../board.ts";
import { messages as boardMessages } from "../messages.ts";
import { ItemList, optionsOf, StringsField } from "./editor-fields.tsx";
import { messages } from "./messages.ts";

interface LayoutDialogProps {
  readonly layout: BoardLayout;
  readonly onApply: (layout: BoardLayout) => void;
  readonly onClose: () => void;
}

const ROWS_MAX = 100;

/** Adds, renames, reorders and removes the rows of the draft. */
export function RowsDialog({ layout, onApply, onClose }: LayoutDialogProps): VNode {
  const t = useMessages(messages);
  const { panelCount } = useMessages(boardMessages);
  const [rows, setRows] = useState(layout.rows);
  const count = (all: typeof rows): number => all.flatMap(({ panels }) => panels).length;
  const removed = count(layout.rows) - count(rows);
  return (
    <ConfirmDialog
      title={t.editRows}
      isWide
      confirmLabel={t.apply}
      hasChanges={rows !== layout.rows}
      onConfirm={async () => onApply({ ...layout, rows })}
      onClose={onClose}
    >
      <ItemList
        label={t.rows}
        addLabel={t.addRow}
        blank={create(BoardRowSchema)}
        items={rows}
        itemsMax={ROWS_MAX}
        onItems={setRows}
      >
        {(row, set) => (
          <>
            <TextField
              label={t.title}
              isLabelHidden
              placeholder={t.noHeading}
              maxLength={TITLE_LENGTH_MAX}
              value={row.title}
              onValue={(title) => set({ title })}
            />
            <div class="ui-row">
              <Checkbox
                label={t.collapsed}
                checked={row.collapsed}
                onChecked={(collapsed) => set({ collapsed })}
              />
              <span class="muted">{panelCount(row.panels.length)}</span>
            </div>
          </>
        )}
      </ItemList>
      <p role="status">{removed > 0 && t.removes(panelCount(removed))}</p>
    </ConfirmDialog>
  );
}

/** Edits the variables of the draft. */
export function VariablesDialog({ layout, onApply, onClose }: LayoutDialogProps): VNode {
  const t = useMessages(messages);
  const shared = useMessages(boardMessages);
  const [variables, setVariables] = useState(layout.variables);
  const hasValidName = ({ name }: BoardVariable): boolean =>
    /^(?!__|\d+$)\w+$/.test(name) && variables.filter((other) => other.name === name).length === 1;
  return (
    <ConfirmDialog
      title={t.editVariables}
      isWide
      confirmLabel={t.apply}
      hasChanges={variables !== layout.variables}
      canConfirm={variables.every(hasValidName)}
      onConfirm={async () => onApply({ ...layout, variables })}
      onClose={onClose}
    >
      <p class="muted">{t.variablesHint}</p>
      <ItemList
        label={shared.variables}
        addLabel={t.addVariable}
        blank={create(BoardVariableSchema, { source: "label" })}
        items={variables}
        onItems={setVariables}
      >
        {(variable, set) => (
          <>
            <TextField
              label={shared.name}
              placeholder="host"
              maxLength={NAME_LENGTH_MAX}
              error={variable.name === "" || hasValidName(variable) ? undefined : t.invalidName}
              value={variable.name}
              onValue={(name) => set({ name })}
            />
            <TextField
              label={t.title}
              maxLength={TITLE_LENGTH_MAX}
              value={variable.title}
              onValue={(title) => set({ title })}
            />
            <SelectField
              label={t.source}
              value={variable.source}
              options={optionsOf(t.sources)}
              onValue={(source) => set({ source })}
            />
            {variable.source === "label" && (
              <TextField
                label={t.label}
                placeholder="instance"
                required
                value={variable.label}
                onValue={(label) => set({ label: label.trim() })}
              />
            )}
            {variable.source === "list" ? (
              <StringsField
                label={t.values}
                placeholder="1m, 5m, 1h"
                value={variable.values}
                onValue={(values) => set({ values })}
              />
            ) : (
              <>
                <TextArea
                  label={variable.source === "label" ? t.selector : "PromQL"}
                  rows={1}
                  spellcheck={false}
                  placeholder={'up{job="node"}'}
                  required={variable.source === "query"}
                  value={variable.query}
                  onValue={(query) => set({ query })}
                />
                <TextField
                  label={t.pattern}
                  value={variable.pattern}
                  onValue={(pattern) => set({ pattern })}
                />
              </>
            )}
            <StringsField
              label={t.defaults}
              value={variable.defaults}
              onValue={(defaults) => set({ defaults })}
            />
            {variable.offersAll && (
              <TextField
                label={t.allPattern}
                placeholder={shared.automatic}
                value={variable.allPattern}
                onValue={(allPattern) => set({ allPattern })}
              />
            )}
            <div class="ui-row board-flags">
              {(["multiple", "offersAll", "hidden"] as const).map((flag) => (
                <Checkbox
                  key={flag}
                  label={t[flag]}
                  checked={variable[flag]}
                  onChecked={(isOn) => set({ [flag]: isOn })}
                />
              ))}
            </div>
          </>
        )}
      </ItemList>
    </ConfirmDialog>
  );
}
