import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { Badge, Status, type Tone } from "../ui/badge.tsx";
import { type AlertLabels, type AlertRow, type RowState, type Severity, severityOf } from "./alert-row.ts";
import { messages } from "./messages.ts";

export const SEVERITY_TONES: Readonly<Record<Severity, Tone>> = {
  critical: "bad",
  warning: "warning",
  info: "waiting",
};

/** The state of an alert. A firing one has the colour of its severity. */
export function AlertStatus({ state, labels }: { state: RowState; labels: AlertLabels }): VNode {
  const label = useMessages(messages).states[state];
  if (state === "silenced") return <Status tone="neutral" icon="silenced" label={label} />;
  if (state === "pending") return <Status tone="neutral" icon="waiting" label={label} />;
  if (state === "resolved") return <Status tone="good" label={label} />;
  return <Status tone={SEVERITY_TONES[severityOf(labels)]} icon="alerts" label={label} />;
}

/** The label `severity`. Only the three usual words are translated. */
export function SeverityBadge({ labels }: { labels: AlertLabels }): VNode | null {
  const t = useMessages(messages);
  const severity = severityOf(labels);
  if (!labels.severity) return null;
  return (
    <Badge tone={labels.severity === "none" ? "neutral" : SEVERITY_TONES[severity]}>
      {labels.severity === severity ? t.severities[severity] : labels.severity}
    </Badge>
  );
}

/** Marks an alert that is acknowledged or inhibited. */
export function AlertMarks({
  acknowledgement,
  inhibited,
}: Pick<AlertRow, "acknowledgement" | "inhibited">): VNode {
  const t = useMessages(messages);
  return (
    <>
      {acknowledgement && <Badge icon="chosen">{t.acknowledgement.done}</Badge>}
      {inhibited && <Badge icon="silenced">{t.route.inhibited}</Badge>}
    </>
  );
}
