import type { BoardPanel } from "@mon/proto";
import type { ComponentChildren, VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useMessages } from "../../i18n/language.ts";
import { useFormat } from "../../i18n/use-format.ts";
import { useRetentionNote } from "../../time/retention-notice.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Loaded, PartialResult } from "../../ui/states.tsx";
import { messages } from "../messages.ts";
import { type Bindings, interpolateText } from "../variables/interpolation.ts";
import { displayOf } from "./display.ts";
import { Figure, Gauges, Stats } from "./figures.tsx";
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
    const queries = stored.queries.map((query) => ({
      ...query,
      legend: text(query.legend),
      ...(query.display?.text && { display: { ...query.display, text: text(query.display.text) } }),
    }));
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
      {panel.differences.length > 0 && (
        <button
          type="button"
          class="board-note is-warning"
          title={panel.differences.join("\n")}
          aria-haspopup="dialog"
          onClick={() => setShowsDetails(true)}
        >
          <Icon name="warning" /> {t.differs}
        </button>
      )}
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
  const format = useFormat();
  const asOfMs = Math.min(...data.results.flatMap((result) => result.asOfMs ?? []));
  const content = (): VNode => {
    if (panel.type === "timeseries") return <PanelChart {...{ panel, data, series, earlier }} />;
    const display = displayOf(panel, 0);
    if (series.length === 0 && display.missing?.text)
      return (
        <p class="board-stat">
          <Figure value={undefined} unit="none" display={display} />
        </p>
      );
    if (series.length === 0) return <p class="board-blank muted">{t.noSeries}</p>;
    const Content = panel.type === "table" ? PanelTable : panel.type === "gauge" ? Gauges : Stats;
    return <Content panel={panel} series={series} />;
  };
  return (
    <>
      {content()}
      {Number.isFinite(asOfMs) && (
        <p class="board-note is-warning">{t.asOf(format.timeWithin(asOfMs, data.interval))}</p>
      )}
      {(panel.timing?.range || panel.timing?.shift) && <OwnRange interval={data.interval} />}
      <PartialResult
        warnings={[...new Set([...data.results, ...data.earlier].flatMap(({ warnings }) => warnings))]}
      />
    </>
  );
}

function OwnRange({ interval }: Pick<PanelData, "interval">): VNode {
  const format = useFormat();
  const note = useRetentionNote(interval);
  return (
    <p class="board-note">
      {format.interval(interval)}
      {note && <span title={note.detail}> · {note.title}</span>}
    </p>
  );
}
