import type { VNode } from "preact";
import { useMessages } from "../../i18n/language.ts";
import type { Unit } from "../../i18n/unit.ts";
import { usePermissions } from "../../shell/permissions.ts";
import { ButtonLink } from "../../ui/button.tsx";
import { messages } from "./messages.ts";

/** Opens the rule editor with the query of a chart. @param filter - the text by which the chart's series are filtered */
export function CreateRuleButton({
  query,
  unit,
  filter,
}: {
  query: string;
  unit: Unit;
  filter: string;
}): VNode | null {
  const t = useMessages(messages);
  if (!usePermissions().mayOperate) return null;
  return (
    <ButtonLink
      icon="alerts"
      to="/alerts/rules/new"
      params={{ expr: query, unit, filtered: filter === "" ? null : "yes" }}
    >
      {t.fromChart}
    </ButtonLink>
  );
}
