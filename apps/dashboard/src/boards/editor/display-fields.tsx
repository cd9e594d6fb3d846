import { create } from "@bufbuild/protobuf";
import {
  type BoardDisplay,
  BoardDisplaySchema,
  BoardMappingSchema,
  type BoardPanel,
  BoardTimingSchema,
} from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../../i18n/language.ts";
import { Button } from "../../ui/button.tsx";
import { SelectField, TextField } from "../../ui/fields.tsx";
import { RELATIVE_TIME_PATTERN, STEP_PATTERN, TITLE_LENGTH_MAX } from "../board.ts";
import { messages as boardMessages } from "../messages.ts";
import { ItemList, NumberField, optionsOf } from "./editor-fields.tsx";
import { messages } from "./messages.ts";

export interface FieldsProps {
  readonly panel: BoardPanel;
  readonly change: (fields: Partial<BoardPanel>) => void;
}

const DECIMALS = Array.from({ length: 21 }, (_, count) => ({ value: `${count}`, label: `${count}` }));
const TIMES = [
  ["range", "5m, now/d", RELATIVE_TIME_PATTERN],
  ["shift", "1w", RELATIVE_TIME_PATTERN],
  ["stepMin", "1m", STEP_PATTERN],
] as const;

/** Returns the names of a panel's times that the broker would refuse. */
export function invalidTimes({ timing }: BoardPanel): string[] {
  return TIMES.flatMap(([name, , pattern]) => (timing?.[name] && !pattern.test(timing[name]) ? name : []));
}

/** The less common settings of a panel: its own times, how it writes numbers, and what an import has added. */
export function DisplayFields({ panel, change }: FieldsProps): VNode {
  const t = useMessages(messages);
  const { automatic, tones } = useMessages(boardMessages);
  const { timing = create(BoardTimingSchema), display = create(BoardDisplaySchema), queries } = panel;
  const set = (fields: Partial<BoardDisplay>): void => change({ display: { ...display, ...fields } });
  return (
    <>
      <div class="board-fields">
        {TIMES.map(([name, example]) => (
          <TextField
            key={name}
            label={t[name]}
            placeholder={example}
            maxLength={TITLE_LENGTH_MAX}
            error={invalidTimes(panel).includes(name) ? t.invalidTime(example) : undefined}
            value={timing[name] ?? ""}
            onValue={(text) => change({ timing: { ...timing, [name]: text.trim() || undefined } })}
          />
        ))}
        <SelectField
          label={t.decimals}
          value={`${display.decimals ?? ""}`}
          options={[{ value: "", label: automatic }, ...DECIMALS]}
          onValue={(count) => set({ decimals: count === "" ? undefined : Number(count) })}
        />
        {(["prefix", "suffix"] as const).map((name) => (
          <TextField
            key={name}
            label={t[name]}
            maxLength={TITLE_LENGTH_MAX}
            value={display[name] ?? ""}
            onValue={(text) => set({ [name]: text || undefined })}
          />
        ))}
      </div>
      {panel.type !== "timeseries" && (
        <ItemList
          label={t.mappings}
          addLabel={t.addMapping}
          blank={create(BoardMappingSchema)}
          items={display.mappings}
          onItems={(mappings) => set({ mappings })}
        >
          {(mapping, edit) => (
            <>
              <NumberField
                label={t.from}
                placeholder="−∞"
                value={mapping.from}
                onValue={(from) => edit({ from })}
              />
              <NumberField label={t.to} placeholder="∞" value={mapping.to} onValue={(to) => edit({ to })} />
              <TextField
                label={t.text}
                maxLength={TITLE_LENGTH_MAX}
                value={mapping.text}
                onValue={(text) => edit({ text })}
              />
              <SelectField
                label={t.tone}
                value={mapping.tone}
                options={optionsOf({ "": automatic, ...tones })}
                onValue={(tone) => edit({ tone })}
              />
            </>
          )}
        </ItemList>
      )}
      {queries.some((query) => query.display !== undefined) && (
        <Button
          onClick={() => change({ queries: queries.map((query) => ({ ...query, display: undefined })) })}
        >
          {t.removeOverrides}
        </Button>
      )}
      {panel.differences.length > 0 && (
        <Button onClick={() => change({ differences: [] })}>{t.removeNote}</Button>
      )}
    </>
  );
}
