import type { BoardPanel } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../../i18n/language.ts";
import { ButtonLink } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { Notice } from "../../ui/states.tsx";
import { messages } from "../messages.ts";
import { type Bindings, interpolateQuery } from "../variables/interpolation.ts";

/** The description of a panel, and its queries with links to Explore. */
export function PanelDetails({
  panel,
  bindings,
  onClose,
}: {
  panel: BoardPanel;
  bindings: Bindings;
  onClose: () => void;
}): VNode {
  const t = useMessages(messages);
  const written = (expr: string): string => {
    try {
      return interpolateQuery(expr, bindings);
    } catch {
      // The panel shows this error.
      return expr;
    }
  };
  return (
    <Dialog title={panel.title} isWide onClose={onClose}>
      {panel.differences.length > 0 && (
        <Notice tone="warning" title={t.differs}>
          {t.notImported} {panel.differences.join("; ")}
        </Notice>
      )}
      {panel.description !== "" && <p class="board-description">{panel.description}</p>}
      <ul class="board-items" aria-label={t.queries}>
        {panel.queries.map(({ expr, legend, filter, unit }, index) => (
          <li key={index}>
            <div>
              {legend}
              <code class="board-query">{written(expr)}</code>
            </div>
            <ButtonLink
              isSmall
              icon="explore"
              to="/explore"
              params={{ expr: written(expr), series: filter, unit: unit || panel.unit, title: panel.title }}
            >
              {t.explore}
            </ButtonLink>
          </li>
        ))}
      </ul>
    </Dialog>
  );
}
