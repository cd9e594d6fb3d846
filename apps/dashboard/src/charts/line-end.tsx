import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { type ChartLine, endOf } from "./chart-data.ts";
import { messages } from "./messages.ts";

/** Says when a line ended, so that its last value is not mistaken for a current one. */
export function LineEnd({ line, timesMs }: { line: ChartLine; timesMs: readonly number[] }): VNode | null {
  const t = useMessages(messages);
  const format = useFormat();
  const atMs = endOf(line, timesMs);
  if (atMs === undefined) return null;
  return (
    <span class="ui-chart-end is-warning">
      {t.until(format.timeWithin(atMs, { startMs: atMs, endMs: timesMs.at(-1)! }))}
    </span>
  );
}
