import type { AlertRule, RuleGroup } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useRuleGroups } from "../shell/broker-state.tsx";
import { pathOf } from "../shell/route.ts";
import { Status } from "../ui/badge.tsx";
import type { Destination } from "../ui/link.tsx";
import { messages } from "./messages.ts";

/** The time over which a rule is replayed: the last day, the last week, or the page's time range. */
export type ReplaySpan = "day" | "week" | "range";

/** The result of a rule's last evaluation. */
export function RuleHealth({ rule: { health, lastError, unmatchedSelectors } }: { rule: AlertRule }): VNode {
  const t = useMessages(messages).rules;
  if (health === "err") return <Status tone="bad" label={t.failing} />;
  if (health !== "ok") return <Status tone="neutral" icon="waiting" label={t.unevaluated} />;
  if (lastError === "" && unmatchedSelectors.length > 0)
    return (
      <span title={t.unmatchedDetail(unmatchedSelectors.join(", "))}>
        <Status tone="warning" label={t.unmatched} />
      </span>
    );
  return lastError === "" ? (
    <Status tone="good" label={t.healthy} />
  ) : (
    <Status tone="warning" label={t.incomplete} />
  );
}

/** Returns a function that gives the page of a rule. With a span, the page replays the rule at once. */
export function useRulePage(): (group: RuleGroup, rule: AlertRule, replay?: ReplaySpan) => Destination {
  const groups = useRuleGroups().data?.groups ?? [];
  return ({ file, name }, rule, replay) => {
    // A group may have several rules with one name, such as a warning and a critical one.
    const namesakes = groups
      .find((group) => group.file === file && group.name === name)
      ?.rules.filter((each) => each.name === rule.name);
    const index =
      namesakes?.findIndex(({ query, forMs }) => query === rule.query && forMs === rule.forMs) ?? 0;
    return {
      to: pathOf("alerts", "rules", file, name, rule.name),
      params: { index: index > 0 ? `${index}` : null, replay },
    };
  };
}
