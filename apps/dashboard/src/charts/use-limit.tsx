import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { Button } from "../ui/button.tsx";
import { messages } from "./messages.ts";

/** A click adds this many series, or doubles their number if that is more. */
const MORE = 200;

/** Returns how many series to show, and a note that offers the rest. */
export function useLimit(first: number, total: number): [count: number, note: VNode | null] {
  const t = useMessages(messages);
  const [count, setCount] = useState(first);
  const next = count + Math.max(MORE, count);
  const note = (
    <p class="ui-chart-note">
      {t.omitted(count, total)}{" "}
      <Button isSmall onClick={() => setCount(next)}>
        {next < total ? t.showMore : t.showAll}
      </Button>
    </p>
  );
  return [count, total > count ? note : null];
}
