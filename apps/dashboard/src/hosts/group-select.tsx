import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { SelectField } from "../ui/fields.tsx";
import type { Fleet } from "./fleet.ts";
import { messages } from "./messages.ts";

interface GroupSelectProps {
  readonly fleet: Fleet;
  /** Empty for no grouping. */
  readonly label: string;
  readonly onLabel: (label: string) => void;
}

/** Chooses the label by which hosts are grouped. */
export function GroupSelect({ fleet, label, onLabel }: GroupSelectProps): VNode {
  const t = useMessages(messages);
  const options = [...new Set(["", ...fleet.labelCounts.keys(), label])].map((value) => ({
    value,
    label: value === "" ? t.noGrouping : t.groupedBy(value),
  }));
  return <SelectField label={t.groupBy} isLabelHidden value={label} options={options} onValue={onLabel} />;
}
