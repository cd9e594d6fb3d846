import { create } from "@bufbuild/protobuf";
import {
  type BoardPanel,
  BoardQuerySchema,
  type BoardRow,
  BoardThresholdSchema,
  BoardValueTextSchema,
} from "@mon/proto";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useMessages } from "../../i18n/language.ts";
import { ConfirmDialog } from "../../ui/dialog.tsx";
import { SelectField, TextArea, TextField } from "../../ui/fields.tsx";
import { DESCRIPTION_LENGTH_MAX, TITLE_LENGTH_MAX } from "../board.ts";
import { messages as boardMessages } from "../messages.ts";
import { Panel } from "../panels/panel.tsx";
import type { Bindings } from "../variables/interpolation.ts";
import { DisplayFields, type FieldsProps, invalidTimes } from "./display-fields.tsx";
import { ItemList, NumberField, optionsOf, StringsField } from "./editor-fields.tsx";
import { messages } from "./messages.ts";

interface PanelDialogProps {
  readonly panel: BoardPanel;
  readonly row: number;
  readonly rows: readonly BoardRow[];
  readonly bindings: Bindings;
  readonly onApply: (panel: BoardPanel, row: number) => void;
  readonly onClose: () => void;
}

const PREVIEW_DELAY_MS = 500;
const SIZES = Array.from({ length: 24 }, (_, index) => ({ value: `${index + 1}`, label: `${index + 1}` }));

/** Returns a panel without its empty queries, or undefined if it cannot be stored. */
function completed(panel: BoardPanel): BoardPanel | undefined {
  const queries = panel.queries.filter(({ expr }) => expr.trim() !== "");
  const numbers = [
    panel.min,
    panel.max,
    ...(panel.display?.mappings ?? []).flatMap(({ from, to }) => [from, to]),
    ...[...panel.thresholds, ...panel.valueTexts].map(({ value }) => value),
  ];
  return queries.length > 0 &&
    invalidTimes(panel).length === 0 &&
    numbers.every((value) => Number.isFinite(value ?? 0))
    ? { ...panel, title: panel.title.trim(), queries }
    : undefined;
}

/** Edits a panel of the draft, with a preview. */
export function PanelDialog({ rows, bindings, onApply, onClose, ...initial }: PanelDialogProps): VNode {
  const t = useMessages(messages);
  const [opened] = useState(initial);
  const [panel, setPanel] = useState(initial.panel);
  const [row, setRow] = useState(initial.row);
  const result = completed(panel);
  const previewOf = () => result && { ...result, height: 7 };
  const [preview, setPreview] = useState(previewOf);
  useEffect(() => {
    const timer = setTimeout(() => setPreview(previewOf()), PREVIEW_DELAY_MS);
    return () => clearTimeout(timer);
  }, [panel]);
  const change: FieldsProps["change"] = (fields) => setPanel((old) => ({ ...old, ...fields }));
  return (
    <ConfirmDialog
      title={t.editPanel}
      isWide
      confirmLabel={t.apply}
      hasChanges={panel !== opened.panel || row !== opened.row}
      canConfirm={result !== undefined}
      onConfirm={async () => onApply(result!, row)}
      onClose={onClose}
    >
      <div class="board-panel-editor">
        <div class="ui-stack">
          <div class="board-fields">
            <TextField
              label={t.title}
              maxLength={TITLE_LENGTH_MAX}
              value={panel.title}
              onValue={(title) => change({ title })}
            />
            <SelectField
              label={t.type}
              value={panel.type}
              options={optionsOf(t.types)}
              onValue={(type) => change({ type })}
            />
          </div>
          {preview === undefined ? (
            <p class="ui-card board-no-preview muted">{t.noPreview}</p>
          ) : (
            <Panel panel={preview} bindings={bindings} />
          )}
          <QueryFields panel={panel} change={change} />
        </div>
        <div class="ui-stack">
          <ValueFields panel={panel} change={change} />
          <DisplayFields panel={panel} change={change} />
          <div class="board-fields">
            <SelectField
              label={t.width}
              value={`${panel.width}`}
              options={SIZES}
              onValue={(width) => change({ width: Number(width) })}
            />
            <SelectField
              label={t.height}
              value={`${panel.height}`}
              options={SIZES.slice(1)}
              onValue={(height) => change({ height: Number(height) })}
            />
          </div>
          {rows.length > 1 && (
            <SelectField
              label={t.row}
              value={`${row}`}
              options={rows.map(({ title }, index) => ({
                value: `${index}`,
                label: title || `${t.row} ${index + 1}`,
              }))}
              onValue={(index) => setRow(Number(index))}
            />
          )}
          <TextArea
            label={t.description}
            maxLength={DESCRIPTION_LENGTH_MAX}
            value={panel.description}
            onValue={(description) => change({ description })}
          />
        </div>
      </div>
    </ConfirmDialog>
  );
}

function QueryFields({ panel, change }: FieldsProps): VNode {
  const t = useMessages(messages);
  const { queries: label } = useMessages(boardMessages);
  return (
    <ItemList
      label={label}
      addLabel={t.addQuery}
      blank={create(BoardQuerySchema)}
      items={panel.queries}
      onItems={(queries) => change({ queries })}
    >
      {(query, set) => (
        <>
          <TextArea
            label="PromQL"
            rows={2}
            spellcheck={false}
            placeholder={'rate(http_requests_total{instance="$host"}[$__rate_interval])'}
            value={query.expr}
            onValue={(expr) => set({ expr })}
          />
          <TextField
            label={t.legend}
            placeholder="{{instance}}"
            maxLength={TITLE_LENGTH_MAX}
            value={query.legend}
            onValue={(legend) => set({ legend })}
          />
          <TextField
            label={t.filter}
            maxLength={TITLE_LENGTH_MAX}
            value={query.filter}
            onValue={(filter) => set({ filter })}
          />
          <SelectField
            label={t.queryUnit}
            value={query.unit}
            options={optionsOf({ "": t.panelUnit, ...t.units })}
            onValue={(unit) => set({ unit })}
          />
        </>
      )}
    </ItemList>
  );
}

function ValueFields({ panel, change }: FieldsProps): VNode {
  const t = useMessages(messages);
  const { automatic, all, tones, value: valueLabel } = useMessages(boardMessages);
  const isChart = panel.type === "timeseries";
  return (
    <>
      <div class="board-fields">
        <SelectField
          label={t.unit}
          value={panel.unit}
          options={optionsOf({ "": automatic, ...t.units })}
          onValue={(unit) => change({ unit })}
        />
        {!isChart && (
          <SelectField
            label={t.reducer}
            value={panel.calculation ?? panel.reducer}
            options={optionsOf({
              ...t.reducers,
              ...(panel.calculation && { [panel.calculation]: panel.calculation }),
              ...t.calculations,
            })}
            onValue={(name) =>
              change(
                name in t.reducers
                  ? { reducer: name, calculation: undefined }
                  : { reducer: "last", calculation: name },
              )
            }
          />
        )}
      </div>
      {(isChart || panel.type === "gauge") && (
        <div class="board-fields">
          {isChart ? (
            <SelectField
              label={t.min}
              value={panel.min === 0 ? "zero" : ""}
              options={optionsOf({ "": automatic, zero: "0" })}
              onValue={(choice) => change({ min: choice === "" ? undefined : 0 })}
            />
          ) : (
            <NumberField label={t.min} placeholder="0" value={panel.min} onValue={(min) => change({ min })} />
          )}
          <NumberField
            label={t.max}
            placeholder={automatic}
            value={panel.max}
            onValue={(max) => change({ max })}
          />
        </div>
      )}
      {panel.type === "table" && (
        <StringsField
          label={t.labels}
          placeholder={all}
          value={panel.labels}
          onValue={(labels) => change({ labels })}
        />
      )}
      <ItemList
        label={t.thresholds}
        addLabel={t.addThreshold}
        blank={create(BoardThresholdSchema, { tone: "bad" })}
        items={panel.thresholds}
        onItems={(thresholds) => change({ thresholds })}
      >
        {(threshold, set) => (
          <>
            <NumberField
              label={t.from}
              placeholder="−∞"
              value={threshold.value}
              onValue={(value) => set({ value })}
            />
            <SelectField
              label={t.tone}
              value={threshold.tone}
              options={optionsOf(tones)}
              onValue={(tone) => set({ tone })}
            />
          </>
        )}
      </ItemList>
      {!isChart && (
        <ItemList
          label={t.valueTexts}
          addLabel={t.addValueText}
          blank={create(BoardValueTextSchema)}
          items={panel.valueTexts}
          onItems={(valueTexts) => change({ valueTexts })}
        >
          {(item, set) => (
            <>
              <NumberField
                label={valueLabel}
                value={item.value}
                onValue={(value) => set({ value: value ?? Number.NaN })}
              />
              <TextField
                label={t.text}
                maxLength={TITLE_LENGTH_MAX}
                value={item.text}
                onValue={(text) => set({ text })}
              />
            </>
          )}
        </ItemList>
      )}
    </>
  );
}
