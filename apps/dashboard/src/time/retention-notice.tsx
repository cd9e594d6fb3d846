import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useBrokerStatus } from "../shell/broker-state.tsx";
import { Notice } from "../ui/states.tsx";
import { messages } from "./messages.ts";
import type { Interval } from "./time-range.ts";
import { useTimeRange } from "./use-time-range.ts";

/** A range that is as long as the retention begins slightly before it by the time that it is shown. */
const TOLERANCE_MS = 120_000;

/** Returns what to say about an interval that begins before the retention, or undefined if it does not. */
export function useRetentionNote({ startMs }: Interval): { title: string; detail: string } | undefined {
  const t = useMessages(messages);
  const format = useFormat();
  const { status } = useBrokerStatus();
  const retentionMs = Number(status?.store?.retentionMs ?? 0);
  const oldestMs = Number(status?.timeMs) - retentionMs;
  if (retentionMs === 0 || startMs >= oldestMs - TOLERANCE_MS) return undefined;
  return {
    title: t.beyondRetention(format.duration(retentionMs)),
    detail: t.notKept(format.dateTime(oldestMs)),
  };
}

/** Says that the page's time range begins before the retention. */
export function RetentionNotice(): VNode | null {
  const note = useRetentionNote(useTimeRange().interval());
  return note === undefined ? null : <Notice title={note.title}>{note.detail}</Notice>;
}
