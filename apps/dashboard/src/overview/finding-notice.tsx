import { type Finding, FindingSeverity } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { Notice } from "../ui/states.tsx";
import { messages } from "./messages.ts";

/** A finding of the broker. Languages other than English have a title for each kind, above the translated texts. */
export function FindingNotice({
  finding,
  isWarning = false,
}: {
  finding: Finding;
  isWarning?: boolean;
}): VNode {
  const t = useMessages(messages);
  const { kind, severity } = finding;
  const { summary, meaning, remedy } = t.findingTexts(finding);
  const title = t.findingTitles[kind];
  const isMild = severity !== FindingSeverity.WARNING && !isWarning;
  const tone = severity === FindingSeverity.CRITICAL ? "bad" : isMild ? "neutral" : "warning";
  return (
    <Notice tone={tone} title={title ?? summary}>
      {[title && summary, meaning, remedy].filter(Boolean).join(t.semicolon)}
    </Notice>
  );
}
