/**
 * Extensions are the members of boards that release 0.3 does not know. It ignores them in a file or a backup. In a cluster its state
 * would then differ from that of the other members, so they are not stored until all are upgraded.
 */
import type { BoardsChange } from "./boards-command.ts";
import type { ConvertedDashboard } from "./grafana/dashboard.ts";
import { type BoardPanel, layoutLimits, panelsOf } from "./layout.ts";

const titleMark = " (differs from the original)";

/** Whether a change has extensions. */
export function isExtended(change: BoardsChange): boolean {
  if (change.type === "delete") return false;
  if (change.type === "update" && change.keepsHistory) return true;
  const { layout } = change.content;
  return (
    layout !== undefined &&
    panelsOf(layout).some((panel) => JSON.stringify(panel) !== JSON.stringify(basicPanel(panel)))
  );
}

/** Removes the extensions from an import. A panel that then has another meaning says so in its title. */
export function withoutExtensions(converted: ConvertedDashboard): ConvertedDashboard {
  const { layout, omissions } = converted;
  const places = panelsOf(layout)
    .filter(needsExtensions)
    .map(({ title }) => title);
  const marked = (panel: BoardPanel): BoardPanel =>
    needsExtensions(panel)
      ? { ...panel, title: panel.title.slice(0, layoutLimits.titleCharacters - titleMark.length) + titleMark }
      : panel;
  const rows = layout.rows.map((row) => ({ ...row, panels: row.panels.map(marked).map(basicPanel) }));
  const detail = "settings that need 0.4 on all brokers (import again after the upgrade)";
  return {
    ...converted,
    layout: { ...layout, rows },
    omissions: places.length === 0 ? omissions : [{ kind: "option", detail, places }, ...omissions],
  };
}

function basicPanel({ calculation, timing, display, differences, ...panel }: BoardPanel): BoardPanel {
  return { ...panel, queries: panel.queries.map(({ display: _, ...query }) => query) };
}

function needsExtensions({
  calculation = "lastNotNull",
  timing,
  display,
  differences,
  queries,
}: BoardPanel): boolean {
  const displays = [display, ...queries.map((query) => query.display)];
  // Another scale shows the same quantity.
  const settings = displays.flatMap((each) => Object.values({ ...each, scale: undefined }));
  return (
    calculation !== "lastNotNull" || [timing, differences, ...settings].some((each) => each !== undefined)
  );
}
