import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { Status } from "../ui/badge.tsx";
import { type Condition, toneOf } from "./fleet.ts";
import { messages } from "./messages.ts";

/** The symbol and the name of a condition, optionally with its number of hosts. */
export function ConditionStatus({ condition, count }: { condition: Condition; count?: number }): VNode {
  const name = useMessages(messages).states[condition];
  return (
    <Status
      tone={toneOf(condition)}
      {...(condition === "maintenance" && { icon: condition })}
      label={count === undefined ? name : `${name} ${count.toLocaleString("en")}`}
    />
  );
}
