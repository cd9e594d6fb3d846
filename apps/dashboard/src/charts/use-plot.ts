import type { RefObject } from "preact";
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { usePageTools } from "../shell/page-context.ts";
import { type PlotModel, plotOptions } from "./plot-options.ts";
import { useWidth } from "./use-width.ts";

/** Draws a model with uPlot into the element that gets the `host` ref, and follows its width. */
export function usePlot(
  model: PlotModel,
  heightPx: number,
): { host: RefObject<HTMLDivElement | null>; plot: RefObject<uPlot | null> } {
  const { theme } = usePageTools();
  const [host, widthPx] = useWidth<HTMLDivElement>();
  const plot = useRef<uPlot | null>(null);
  const latest = useRef(model);
  latest.current = model;
  const { timesMs, lines, format, interval } = model;
  // uPlot reads its data and never writes to it.
  const data = (): uPlot.AlignedData =>
    [timesMs, ...lines.map(({ values }) => values)] as unknown as uPlot.AlignedData;

  // The plot is rebuilt only when its options change. Data and size are updated in place.
  const shape = JSON.stringify([
    theme,
    model.unit,
    model.notation,
    model.isStepped,
    lines.map(({ style }) => style),
    widthPx > 0,
  ]);
  useEffect(() => {
    if (host.current === null || widthPx === 0) return;
    const built = new uPlot(plotOptions(latest, widthPx, heightPx), data(), host.current);
    plot.current = built;
    return () => {
      plot.current = null;
      built.destroy();
    };
  }, [shape, format]);
  const marks = JSON.stringify([interval, model.thresholds, model.bands, model.axisMax]);
  useEffect(() => plot.current?.setData(data()), [timesMs, lines, marks]);
  useEffect(() => plot.current?.setSize({ width: widthPx, height: heightPx }), [widthPx, heightPx]);
  return { host, plot };
}
