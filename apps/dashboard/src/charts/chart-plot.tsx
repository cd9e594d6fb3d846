import type { VNode } from "preact";
import { useEffect, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { type Interval, rangeFromInterval } from "../time/time-range.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { Button, ButtonLink, IconButton } from "../ui/button.tsx";
import { nearestIndex } from "./chart-data.ts";
import { ChartTooltip } from "./chart-tooltip.tsx";
import { messages } from "./messages.ts";
import type { PlotModel } from "./plot-options.ts";
import { usePlot } from "./use-plot.ts";

interface ChartPlotProps {
  readonly title: string;
  readonly model: PlotModel;
  readonly heightPx: number;
  /** The index of the line that the legend points at. */
  readonly highlighted: number | null;
}

/** An interval that is being selected from `anchorMs` to `headMs`. Its actions are offered once it is complete. */
interface Selection {
  readonly anchorMs: number;
  readonly headMs: number;
  readonly isComplete: boolean;
}

/** A shorter drag is a click. */
const DRAG_PX_MIN = 6;
/** An arrow key crosses the chart in about this many presses. */
const KEY_STEPS = 60;

/** The drawing of a chart, with its tooltip and the selection of an interval by mouse, touch or keyboard. */
export function ChartPlot({ title, model, heightPx, highlighted }: ChartPlotProps): VNode {
  const t = useMessages(messages);
  const helpId = useId();
  const { host, plot } = usePlot(model, heightPx);
  const surface = useRef<HTMLDivElement>(null);
  const [cursor, setCursor] = useState<{ index: number; x: number; y: number; isByKey: boolean } | null>(
    null,
  );
  const [selection, setSelection] = useState<Selection | null>(null);
  const { timesMs, interval } = model;
  useEffect(
    () => plot.current?.setSeries(highlighted === null ? null : highlighted + 1, { focus: true }),
    [highlighted],
  );

  const area = (): DOMRect => plot.current?.over.getBoundingClientRect() ?? new DOMRect();
  const spanMs = interval.endMs - interval.startMs;
  const clamp = (share: number): number => Math.min(1, Math.max(0, share));
  const timeAt = (x: number): number => interval.startMs + clamp((x - area().left) / area().width) * spanMs;
  const offsetOf = (atMs: number): number => clamp((atMs - interval.startMs) / spanMs) * area().width;

  const press = (event: PointerEvent): void => {
    if (event.button !== 0 || plot.current === null) return;
    surface.current?.setPointerCapture(event.pointerId);
    const atMs = timeAt(event.clientX);
    setSelection({ anchorMs: atMs, headMs: atMs, isComplete: false });
  };
  const move = ({ clientX: x, clientY: y, buttons }: PointerEvent): void => {
    if (plot.current === null) return;
    setCursor({ index: nearestIndex(timesMs, timeAt(x)), x, y, isByKey: false });
    if (buttons === 1)
      setSelection((last) => (last?.isComplete === false ? { ...last, headMs: timeAt(x) } : last));
  };
  const release = ({ clientX }: PointerEvent): void => {
    const headMs = timeAt(clientX);
    setSelection((last) =>
      last !== null && Math.abs(offsetOf(headMs) - offsetOf(last.anchorMs)) >= DRAG_PX_MIN
        ? { ...last, headMs, isComplete: true }
        : null,
    );
  };
  const leave = (): void => {
    setCursor(null);
    plot.current?.setCursor({ left: -10, top: -10 });
  };
  const type = (event: KeyboardEvent): void => {
    const last = timesMs.length - 1;
    const from = Math.min(last, cursor?.index ?? last);
    const stride = Math.ceil(timesMs.length / KEY_STEPS);
    const target = { ArrowLeft: from - stride, ArrowRight: from + stride, Home: 0, End: last }[event.key];
    if (event.altKey || event.metaKey) return;
    if (target !== undefined) {
      const index = Math.min(last, Math.max(0, target));
      const headMs = timesMs[index]!;
      plot.current?.setCursor({ left: offsetOf(headMs), top: 0 });
      setCursor({ index, x: area().left + offsetOf(headMs), y: area().top, isByKey: true });
      setSelection(
        event.shiftKey
          ? { anchorMs: selection?.anchorMs ?? timesMs[from]!, headMs, isComplete: false }
          : null,
      );
    } else if (event.key === "Enter") {
      const whole = { anchorMs: interval.startMs, headMs: interval.endMs };
      setSelection({
        ...(selection !== null && selection.anchorMs !== selection.headMs ? selection : whole),
        isComplete: true,
      });
    } else if (event.key === "Escape" && selection !== null) setSelection(null);
    else return;
    event.preventDefault();
  };

  const selected = selection && {
    startMs: Math.min(selection.anchorMs, selection.headMs),
    endMs: Math.max(selection.anchorMs, selection.headMs),
  };
  const origin = { left: plot.current?.over.offsetLeft ?? 0, top: plot.current?.over.offsetTop ?? 0 };
  return (
    <div class="ui-chart-plot">
      <div
        ref={surface}
        role="application"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: it handles the arrow keys
        tabIndex={0}
        aria-label={t.plot(title)}
        aria-describedby={helpId}
        onPointerDown={press}
        onPointerMove={move}
        onPointerUp={release}
        onPointerCancel={() => setSelection(null)}
        onPointerLeave={leave}
        onBlur={leave}
        onKeyDown={type}
      >
        <div ref={host} aria-hidden="true" style={{ height: `${heightPx}px` }} />
      </div>
      <p id={helpId} class="ui-chart-keys">
        {t.keys}
      </p>
      {selected !== null && selected.endMs > selected.startMs && (
        <div
          class="ui-chart-selection"
          style={{
            left: `${origin.left + offsetOf(selected.startMs)}px`,
            width: `${offsetOf(selected.endMs) - offsetOf(selected.startMs)}px`,
            top: `${origin.top}px`,
            height: `${area().height}px`,
          }}
        />
      )}
      <div aria-live={cursor?.isByKey ? "polite" : "off"}>
        {cursor !== null && !selection?.isComplete && <ChartTooltip model={model} {...cursor} />}
      </div>
      {selected !== null && selection?.isComplete && (
        <SelectionMenu
          interval={selected}
          label={model.format.interval(selected)}
          onClose={(returnsFocus) => {
            setSelection(null);
            if (returnsFocus) surface.current?.focus();
          }}
        />
      )}
    </div>
  );
}

interface SelectionMenuProps {
  readonly interval: Interval;
  readonly label: string;
  readonly onClose: (returnsFocus: boolean) => void;
}

function SelectionMenu({ interval, label, onClose }: SelectionMenuProps): VNode {
  const t = useMessages(messages);
  const { setRange } = useTimeRange();
  const menu = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    menu.current?.querySelector("button")?.focus({ preventScroll: true });
    const dismiss = ({ target }: Event): void => {
      if (target instanceof Node && !menu.current?.parentElement?.contains(target)) onClose(false);
    };
    document.addEventListener("pointerdown", dismiss);
    return () => document.removeEventListener("pointerdown", dismiss);
  }, []);
  const { from: start, to: end } = rangeFromInterval(interval);
  const zoom = (): void => {
    onClose(true);
    setRange(interval);
  };
  return (
    <div
      ref={menu}
      class="ui-chart-menu"
      role="dialog"
      aria-label={t.selection}
      onKeyDown={({ key }) => key === "Escape" && onClose(true)}
    >
      <span class="muted">{label}</span>
      <div class="ui-row">
        <Button isSmall icon="zoomIn" onClick={zoom}>
          {t.zoom}
        </Button>
        <ButtonLink
          isSmall
          icon="changes"
          to="/changes"
          params={{ start, end }}
          onClick={() => onClose(false)}
        >
          {t.whatChanged}
        </ButtonLink>
        <IconButton isSmall icon="close" label={t.clearSelection} onClick={() => onClose(true)} />
      </div>
    </div>
  );
}
