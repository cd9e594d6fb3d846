import type { VNode } from "preact";
import { useFormat } from "../i18n/use-format.ts";
import { useNow } from "./use-now.ts";
import { useTimeRange } from "./use-time-range.ts";

/** A date and time in the page's zone. */
export function Time({ atMs, hasSeconds = false }: { atMs: number; hasSeconds?: boolean }): VNode {
  const format = useFormat();
  const { zone } = useTimeRange();
  return (
    <time dateTime={new Date(atMs).toISOString()} title={`${format.timestamp(atMs)} ${zone}`}>
      {format.dateTime(atMs, hasSeconds)}
    </time>
  );
}

/** How long ago something happened. The text keeps itself up to date, and its tooltip has the timestamp. */
export function Age({ atMs }: { atMs: number }): VNode {
  const format = useFormat();
  const { zone } = useTimeRange();
  useNow(5_000);
  return (
    <time dateTime={new Date(atMs).toISOString()} title={`${format.timestamp(atMs)} ${zone}`}>
      {format.age(atMs)}
    </time>
  );
}
