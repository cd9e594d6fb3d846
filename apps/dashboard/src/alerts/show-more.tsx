import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { Button } from "../ui/button.tsx";
import { messages } from "./messages.ts";

const MORE = 100;

/** Shortens a list to its first items, and returns a button that shows more. */
export function useShowMore<Item>(
  items: readonly Item[],
  first: number,
): [shown: readonly Item[], button: VNode | null] {
  const t = useMessages(messages);
  const [count, setCount] = useState(first);
  const rest = items.length - count;
  const button = (
    <div class="alert-more">
      <Button isSmall variant="quiet" onClick={() => setCount(count + MORE)}>
        {t.showMore(Math.min(rest, MORE), rest)}
      </Button>
    </div>
  );
  return [items.slice(0, count), rest > 0 ? button : null];
}
