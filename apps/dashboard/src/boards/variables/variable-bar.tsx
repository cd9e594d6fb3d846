import type { BoardVariable } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useMessages } from "../../i18n/language.ts";
import { useRoute } from "../../shell/router.ts";
import { Button } from "../../ui/button.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Popover } from "../../ui/popover.tsx";
import { Notice } from "../../ui/states.tsx";
import { messages } from "../messages.ts";
import { ALL, dependentsOf, paramOf, type ResolvedVariables } from "./resolution.ts";

const OPTIONS_SHOWN_MAX = 100;
const OPTIONS_WITHOUT_SEARCH_MAX = 8;

/** The controls of a board's variables. A choice goes into the URL, and resets the variables that depend on it. */
export function VariableBar({
  variables,
  resolved,
}: {
  variables: readonly BoardVariable[];
  resolved: ResolvedVariables;
}): VNode {
  const t = useMessages(messages);
  const { params, setParams } = useRoute();
  const control = ({ name, title, multiple, offersAll }: BoardVariable): VNode => {
    const { options = [], values = [], isAll } = resolved.get(name) ?? {};
    const inUrl = params.getAll(paramOf(name)).slice(0, multiple ? undefined : 1);
    const chosen = inUrl.length > 0 ? inUrl : isAll ? [ALL] : values;
    const choose = (next: readonly string[]): void => {
      const reset = Object.fromEntries(dependentsOf(name, variables).map((each) => [paramOf(each), null]));
      setParams({ ...reset, [paramOf(name)]: next }, { push: true });
    };
    const button = (
      <>
        <span class="muted">{title || name}</span>
        <span>{chosen.map((value) => labelOf(value, t)).join(", ") || t.noValue}</span>
        <Icon name="open" />
      </>
    );
    return (
      <Popover key={name} label={title || name} button={button}>
        {(close) => (
          <OptionList
            options={[...new Set([...(offersAll ? [ALL] : []), ...options, ...chosen])]}
            chosen={chosen}
            isMultiple={multiple}
            onChoose={(next) => {
              choose(next);
              if (!multiple) close();
            }}
          />
        )}
      </Popover>
    );
  };
  return (
    <>
      <div class="ui-row board-variables" role="group" aria-label={t.variables}>
        {variables.filter(({ hidden }) => !hidden).map(control)}
      </div>
      {[...resolved].map(
        ([name, { problem }]) =>
          problem !== undefined && (
            <Notice key={name} tone="warning" title={t.variableFailed(name)}>
              {problem}
            </Notice>
          ),
      )}
    </>
  );
}

function labelOf(value: string, t: typeof messages.en): string {
  if (value === ALL) return t.all;
  return value === "$__rate_interval" ? t.automatic : value || t.noValue;
}

interface OptionListProps {
  readonly options: readonly string[];
  readonly chosen: readonly string[];
  readonly isMultiple: boolean;
  readonly onChoose: (values: readonly string[]) => void;
}

function OptionList({ options, chosen, isMultiple, onChoose }: OptionListProps): VNode {
  const t = useMessages(messages);
  const [search, setSearch] = useState("");
  const found = options.filter((value) =>
    labelOf(value, t).toLowerCase().includes(search.trim().toLowerCase()),
  );
  const toggle = (value: string, isOn: boolean): void => {
    const others = value === ALL ? [] : chosen.filter((each) => each !== value && each !== ALL);
    onChoose(isOn ? [...others, value] : others);
  };
  return (
    <div class="board-options">
      {options.length > OPTIONS_WITHOUT_SEARCH_MAX && (
        <TextField
          type="search"
          label={t.findValue}
          placeholder={t.findValue}
          isLabelHidden
          value={search}
          onValue={setSearch}
        />
      )}
      {found.slice(0, OPTIONS_SHOWN_MAX).map((value) =>
        isMultiple ? (
          <Checkbox
            key={value}
            label={labelOf(value, t)}
            checked={chosen.includes(value)}
            onChecked={(isOn) => toggle(value, isOn)}
          />
        ) : (
          <Button
            key={value}
            variant="quiet"
            icon="chosen"
            aria-pressed={chosen.includes(value)}
            onClick={() => onChoose([value])}
          >
            {labelOf(value, t)}
          </Button>
        ),
      )}
      {found.length === 0 && <p class="muted">{t.noOptions}</p>}
      {found.length > OPTIONS_SHOWN_MAX && <p class="muted">{t.shown(OPTIONS_SHOWN_MAX, found.length)}</p>}
    </div>
  );
}
