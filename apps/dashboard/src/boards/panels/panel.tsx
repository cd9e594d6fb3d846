import type { BoardPanel } from "@mon/proto";
import type { ComponentChildren, VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useMessages } from "../../i18n/language.ts";
import { Loaded, PartialResult } from "../../ui/states.tsx";
import { messages } from "../messages.ts";
import { type Bindings, interpolateText } from "../variables/interpolation.ts";
import { Gauges, Stats } from "./figures.tsx";
import { PanelChart } from "./panel-chart.tsx";
import { PanelDetails } from "./panel-details.tsx";
import { panelSeries } from "./panel-series.ts";
import { PanelTable } from "./panel-table.tsx";
import { type PanelData, usePanelData } from "./use-panel-data.ts";
import { useVisibility } from "./use-visibility.ts";

interface PanelProps {
  readonly panel: BoardPanel;
  readonly bindings: Bindings;
  /** The editor's buttons. */
  readonly tools?: ComponentChildren;
}

/** A panel with its place in the grid. Its title opens its description and its queries. */
export function Panel({ panel: stored, bindings, tools }: PanelProps): VNode {
  const t = useMessages(messages);
  const [ref, isVisible] = useVisibility<HTMLElement>();
  const [showsDetails, setShowsDetails] = useState(false);
  const panel = useMemo(() => {
    const text = (template: string): string => interpolateText(template, bindings, t.all);
    const queries = stored.queries.map((query) => ({ ...query, legend: text(query.legend) }));
    return {
      ...stored,
      title: text(stored.title || stored.queries[0]!.expr),
      description: text(stored.description),
      queries,
    };
  }, [stored, bindings, t]);
  const query = usePanelData(panel, bindings, isVisible);
  const { type, title, description, width, height } = panel;
  const isSmall = width <= 6 && (type === "stat" || type === "gauge");
  return (
    <section
      ref={ref}
      class={`ui-card board-panel is-${type}${isSmall ? " is-small" : ""}`}
      style={{ "--width": `${width}`, "--height": `${height}` }}
      aria-label={title}
      aria-busy={query.isLoading}
    >
      <h3>
        <button
          type="button"
          title={`${title}\n${description}`.trim()}
          aria-haspopup="dialog"
          onClick={() => setShowsDetails(true)}
        >
          {title}
        </button>
      </h3>
      <div class="board-panel-body">
        {(isVisible || query.data !== undefined) && (
          <Loaded query={query}>{(data) => <PanelContent panel={panel} data={data} />}</Loaded>
        )}
      </div>
      {tools}
      {showsDetails && (
        <PanelDetails panel={panel} bindings={bindings} onClose={() => setShowsDetails(false)} />
      )}
    </section>
  );
}

function PanelContent({ panel, data }: { panel: BoardPanel; data: PanelData }): VNode {
  const t = useMessages(messages);
  const { series, earlier } = useMemo(() => {
    const now = data.results.map((result) => result.series);
    const before = data.earlier.map((result) => result.series);
    return { series: panelSeries(panel, now, before), earlier: panelSeries(panel, before, now) };
  }, [panel, data]);
  const content = (): VNode => {
    if (panel.type === "timeseries") return <PanelChart {...{ panel, data, series, earlier }} />;
    if (series.length === 0) return <p class="board-blank muted">{t.noSeries}</p>;
    const Content = panel.type === "table" ? PanelTable : panel.type === "gauge" ? Gauges : Stats;
    return <Content panel={panel} series={series} />;
  };
  return (
    <>
      {content()}
      <PartialResult
        warnings={[...new Set([...data.results, ...data.earlier].flatMap(({ warnings }) => warnings))]}
      />
    </>
  );
}
