import { type Finding, FindingSeverity } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { Notice } from "../ui/states.tsx";
import { messages } from "./messages.ts";

/** A finding of the broker. Brokers write English, so other languages have a title for each kind, above the broker's text. */
export function FindingNotice({
  finding,
  isWarning = false,
}: {
  finding: Finding;
  isWarning?: boolean;
}): VNode {
  const { kind, severity, summary, meaning, remedy } = finding;
  const title = useMessages(messages).findingTitles[kind];
  const isMild = severity !== FindingSeverity.WARNING && !isWarning;
  const tone = severity === FindingSeverity.CRITICAL ? "bad" : isMild ? "neutral" : "warning";
  return (
    <Notice tone={tone} title={title ?? summary}>
      <span lang="en">{[title && summary, meaning, remedy].filter(Boolean).join("; ")}</span>
    </Notice>
  );
}
