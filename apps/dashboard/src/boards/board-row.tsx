import type { BoardRow } from "@mon/proto";
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { Icon } from "../ui/icon.tsx";
import { messages } from "./messages.ts";
import { Panel } from "./panels/panel.tsx";
import { type Bindings, interpolateText } from "./variables/interpolation.ts";

interface RowProps {
  readonly row: BoardRow;
  readonly bindings: Bindings;
  /** The editor's buttons for a panel. */
  readonly toolsOf?: (panelIndex: number) => ComponentChildren;
  /** Shown after the panels. */
  readonly children?: ComponentChildren;
}

/** A row of panels under its heading. The panels of a collapsed row are not rendered. */
export function Row({ row, bindings, toolsOf, children }: RowProps): VNode {
  const t = useMessages(messages);
  const [isOpen = !row.collapsed, setOpen] = useState<boolean>();
  return (
    <div class="board-row">
      {row.title !== "" && (
        <h2>
          <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            <Icon name={isOpen ? "open" : "right"} />
            {interpolateText(row.title, bindings, t.all)}
            {!isOpen && <span class="muted">{t.panelCount(row.panels.length)}</span>}
          </button>
        </h2>
      )}
      {(isOpen || row.title === "") && (
        <>
          <div class="board-grid">
            {row.panels.map((panel, index) => (
              <Panel key={index} panel={panel} bindings={bindings} tools={toolsOf?.(index)} />
            ))}
          </div>
          {children}
        </>
      )}
    </div>
  );
}
