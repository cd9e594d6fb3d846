import { type Context, createContext } from "preact";
import { useContext, useMemo } from "preact/hooks";
import type { BrokerClock } from "../api/broker-clock.ts";
import type { Router } from "../shell/router.ts";
import {
  DEFAULT_RANGE,
  type Interval,
  isLive,
  rangeFromInterval,
  resolveRange,
  type TimeRange,
} from "./time-range.ts";

/** The time range and the time zone of the whole page. */
export interface PageTime extends TimeRange {
  /** The IANA name of the time zone. */
  readonly zone: string;
  /** Whether the range moves with the clock. Only then is its data refreshed. */
  readonly isLive: boolean;
  /** Changes when another range is chosen, but not as time passes. Use it in the key of a query. */
  readonly key: string;
  /** Resolves the range at this moment, by the broker's clock. */
  interval(): Interval;
  /** Chooses another range. Back returns to the previous one. */
  setRange(range: TimeRange | Interval): void;
  setZone(zone: string): void;
}

export const PageTimeContext: Context<PageTime | null> = createContext<PageTime | null>(null);

/** Returns the page's time range and time zone. */
export function useTimeRange(): PageTime {
  const time = useContext(PageTimeContext);
  if (time === null) throw new Error("useTimeRange needs a PageTimeContext around it");
  return time;
}

/** Derives the value of {@link PageTimeContext} from the URL, in which the router keeps `from`, `to` and `tz` valid. */
export function usePageTime({ params, setParams }: Router, clock: BrokerClock): PageTime {
  const [from, to, zone] = [params.get("from")!, params.get("to")!, params.get("tz")!];
  return useMemo(
    () => ({
      from,
      to,
      zone,
      isLive: isLive({ from, to }),
      key: `${from} ${to}`,
      interval() {
        const nowMs = Math.floor(clock.now());
        const interval = resolveRange({ from, to }, nowMs, zone);
        // A range with one relative end can become empty as time passes. The default range is always valid.
        return typeof interval === "string"
          ? (resolveRange(DEFAULT_RANGE, nowMs, zone) as Interval)
          : interval;
      },
      setRange(range) {
        const next = "from" in range ? range : rangeFromInterval(range);
        setParams({ from: next.from, to: next.to }, { push: true });
      },
      setZone: (tz) => setParams({ tz }),
    }),
    [from, to, zone, setParams, clock],
  );
}
