import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { Age } from "../time/time.tsx";
import { messages } from "./messages.ts";

/** Who last changed something, and when. It shows nothing if that is not known. */
export function LastChange({
  of: { changedBy, changedAtMs },
}: {
  of: { changedBy: string; changedAtMs: bigint };
}): VNode | null {
  const t = useMessages(messages);
  if (changedBy === "") return null;
  return (
    <small class="muted ui-last-change">
      {t.changedBy(changedBy)} · <Age atMs={Number(changedAtMs)} />
    </small>
  );
}
