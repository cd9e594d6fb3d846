import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePageTools } from "../shell/page-context.ts";
import { Button, IconButton } from "../ui/button.tsx";
import { SelectField, TextField } from "../ui/fields.tsx";
import { Icon } from "../ui/icon.tsx";
import { Popover } from "../ui/popover.tsx";
import { messages } from "./messages.ts";
import {
  lastRange,
  namedRange,
  type RangeProblem,
  rangeFromInput,
  relativeMs,
  shifted,
  type TimeRange,
  zoomedOut,
} from "./time-range.ts";
import { useTimeRange } from "./use-time-range.ts";
import { browserZone, offsetName } from "./zone.ts";

const PRESETS = ["5m", "15m", "1h", "3h", "6h", "12h", "24h", "7d", "30d"].map((span) => `now-${span}`);
const NAMED = ["lastNight", "today", "yesterday"] as const;

/** Shows the page's time range and zone, and lets the user change them. */
export function TimePicker(): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const time = useTimeRange();
  const { clock } = usePageTools();
  const { startMs, endMs } = time.interval();
  const endsNow = relativeMs(time.to) === 0;
  let label = format.interval({ startMs, endMs });
  if (endsNow)
    label =
      relativeMs(time.from) === null
        ? t.since(format.dateTime(startMs))
        : t.last(format.duration(endMs - startMs));
  const shift = (direction: -1 | 1): void => time.setRange(shifted(time.interval(), direction, clock.now()));
  return (
    <div class="time-picker">
      <IconButton icon="left" label={t.earlier} onClick={() => shift(-1)} />
      <Popover
        label={t.range}
        button={
          <>
            {time.isLive ? <span class="time-live" title={t.live} /> : <Icon name="waiting" />}
            <span class="hidden">{t.range}: </span>
            <span class="time-label">{label}</span>{" "}
            <span class="time-zone" title={time.zone}>
              {offsetName(time.zone, endMs)}
            </span>
            <Icon name="open" />
          </>
        }
      >
        {(close) => <RangeForm onDone={close} />}
      </Popover>
      <IconButton icon="right" label={t.later} disabled={endsNow} onClick={() => shift(1)} />
      <IconButton
        icon="zoomOut"
        label={t.zoomOut}
        onClick={() => time.setRange(zoomedOut(time.interval(), clock.now()))}
      />
      {!endsNow && (
        <IconButton
          icon="toEnd"
          label={t.backToNow}
          onClick={() => time.setRange(lastRange(endMs - startMs))}
        />
      )}
    </div>
  );
}

function RangeForm({ onDone }: { onDone: () => void }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const time = useTimeRange();
  const { clock } = usePageTools();
  const [typed, setTyped] = useState<Partial<TimeRange>>({});
  const [problem, setProblem] = useState<RangeProblem | null>(null);
  const { startMs, endMs } = time.interval();
  const from = typed.from ?? (relativeMs(time.from) === null ? format.timestamp(startMs) : time.from);
  const to = typed.to ?? (relativeMs(time.to) === null ? format.timestamp(endMs) : time.to);
  const choose = (range: TimeRange): void => {
    time.setRange(range);
    onDone();
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    const range = rangeFromInput({ from, to }, clock.now(), time.zone);
    if (typeof range === "string") setProblem(range);
    else choose(range);
  };
  const edit = (part: Partial<TimeRange>): void => {
    setTyped((before) => ({ ...before, ...part }));
    setProblem(null);
  };
  return (
    <div class="time-form">
      <form class="ui-stack" onSubmit={submit}>
        <TextField
          label={t.from}
          value={from}
          error={problem === "from" ? t.unreadable : undefined}
          onValue={(text) => edit({ from: text })}
          onFocus={(event) => event.currentTarget.select()}
        />
        <TextField
          label={t.to}
          value={to}
          hint={t.examples}
          error={problem === "order" ? t.order : problem === "to" ? t.unreadable : undefined}
          onValue={(text) => edit({ to: text })}
          onFocus={(event) => event.currentTarget.select()}
        />
        <Button type="submit" variant="primary">
          {t.apply}
        </Button>
        <ZoneField />
      </form>
      <ul class="time-presets" aria-label={t.presets}>
        {PRESETS.map((preset) => (
          <li key={preset}>
            <Button
              variant="quiet"
              aria-current={time.to === "now" && relativeMs(time.from) === relativeMs(preset)}
              onClick={() => choose({ from: preset, to: "now" })}
            >
              {t.last(format.duration(relativeMs(preset)!))}
            </Button>
          </li>
        ))}
        {NAMED.map((name) => (
          <li key={name}>
            <Button variant="quiet" onClick={() => choose(namedRange(name, clock.now(), time.zone))}>
              {t[name]}
            </Button>
          </li>
        ))}
      </ul>
    </div>
  );
}

function ZoneField(): VNode {
  const t = useMessages(messages);
  const { zone, setZone } = useTimeRange();
  const options = useMemo(() => {
    const own = browserZone();
    const zones = new Set([own, "UTC", ...Intl.supportedValuesOf("timeZone"), zone]);
    return [...zones].map((value) => ({ value, label: value === own ? t.browserZone(value) : value }));
  }, [zone, t]);
  return <SelectField label={t.zone} value={zone} options={options} onValue={setZone} />;
}
