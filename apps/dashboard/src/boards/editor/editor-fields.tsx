import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useMessages } from "../../i18n/language.ts";
import { Button, IconButton } from "../../ui/button.tsx";
import { type Option, TextField } from "../../ui/fields.tsx";
import { PANEL_ITEMS_MAX } from "../board.ts";
import { moved, replaced } from "./layout-edits.ts";
import { messages } from "./messages.ts";

export function optionsOf(labels: Readonly<Record<string, string>>): Option<string>[] {
  return Object.entries(labels).map(([value, label]) => ({ value, label }));
}

interface ValueProps<Value> {
  readonly label: string;
  readonly placeholder?: string;
  readonly value: Value;
  readonly onValue: (value: Value) => void;
}

/** A field for an optional number. It keeps the typed text, such as `0.`, while that stands for the value. Invalid text is NaN. */
export function NumberField({ value, onValue, ...field }: ValueProps<number | undefined>): VNode {
  const t = useMessages(messages);
  const [typed, setTyped] = useState("");
  const parse = (text: string): number | undefined => (text.trim() === "" ? undefined : Number(text));
  return (
    <TextField
      {...field}
      error={Number.isFinite(value ?? 0) ? undefined : t.notANumber}
      value={Object.is(parse(typed), value) ? typed : Number.isNaN(value) ? "" : `${value ?? ""}`}
      onValue={(text) => {
        setTyped(text);
        onValue(parse(text));
      }}
    />
  );
}

/** A field for strings that are separated by commas. `\,` is a comma within a string. */
export function StringsField({ value, onValue, ...field }: ValueProps<string[]>): VNode {
  const [typed, setTyped] = useState("");
  const parse = (text: string): string[] =>
    (text.match(/(?:\\,|[^,])+/g) ?? []).map((item) => item.replaceAll("\\,", ",").trim()).filter(Boolean);
  const write = (items: string[]): string => items.map((item) => item.replaceAll(",", "\\,")).join(", ");
  return (
    <TextField
      {...field}
      value={write(parse(typed)) === write(value) ? typed : write(value)}
      onValue={(text) => {
        setTyped(text);
        onValue(parse(text));
      }}
    />
  );
}

interface ItemToolsProps<Item> {
  readonly items: readonly Item[];
  readonly index: number;
  readonly onItems: (items: Item[]) => void;
  /** Further buttons. */
  readonly children?: ComponentChildren;
}

/** Buttons that move or remove an item. They must be a child of the item's element, whose siblings are the other items. */
export function ItemTools<Item>({ items, index, onItems, children }: ItemToolsProps<Item>): VNode {
  const t = useMessages(messages);
  const root = useRef<HTMLDivElement>(null);
  const lastMove = useRef(0);
  // The focus follows the item, so that repeated presses keep moving it.
  useLayoutEffect(() => {
    const step = lastMove.current;
    lastMove.current = 0;
    if (step !== 0)
      root.current?.parentElement?.parentElement?.children[index + step]
        ?.querySelector<HTMLElement>(`[data-step="${step}"]`)
        ?.focus();
  });
  const mover = (step: 1 | -1): VNode => {
    const isAtEnd = items[index + step] === undefined;
    const move = (): void => {
      if (isAtEnd) return;
      lastMove.current = step;
      onItems(moved(items, index, index + step));
    };
    return (
      <IconButton
        isSmall
        icon={step < 0 ? "ascending" : "descending"}
        label={step < 0 ? t.moveUp : t.moveDown}
        data-step={step}
        aria-disabled={isAtEnd}
        onClick={move}
      />
    );
  };
  return (
    <div class="board-tools" ref={root}>
      {children}
      {mover(-1)}
      {mover(1)}
      <IconButton isSmall icon="remove" label={t.remove} onClick={() => onItems(replaced(items, index))} />
    </div>
  );
}

interface ItemListProps<Item> extends Pick<ItemToolsProps<Item>, "items" | "onItems"> {
  readonly label: string;
  readonly addLabel: string;
  readonly blank: Item;
  readonly itemsMax?: number;
  readonly children: (item: Item, change: (fields: Partial<Item>) => void) => ComponentChildren;
}

/** The fields of each item of a list, with buttons to add, move and remove items. */
export function ItemList<Item>({
  label,
  addLabel,
  blank,
  items,
  itemsMax = PANEL_ITEMS_MAX,
  onItems,
  children,
}: ItemListProps<Item>): VNode {
  return (
    <div class="board-list-field" role="group" aria-label={label}>
      <h3>{label}</h3>
      <ol class="board-items">
        {items.map((item, index) => (
          <li key={index}>
            <div class="board-fields">
              {children(item, (fields) => onItems(replaced(items, index, { ...item, ...fields })))}
            </div>
            <ItemTools {...{ items, index, onItems }} />
          </li>
        ))}
      </ol>
      <Button
        isSmall
        icon="add"
        disabled={items.length >= itemsMax}
        onClick={() => onItems([...items, blank])}
      >
        {addLabel}
      </Button>
    </div>
  );
}
