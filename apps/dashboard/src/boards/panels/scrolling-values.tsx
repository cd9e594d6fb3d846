import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useMessages } from "../../i18n/language.ts";
import { messages } from "../messages.ts";
import { type Cell, countTone } from "./urgency.ts";

interface ScrollingValuesProps {
  readonly cells: readonly Cell[];
  /** Renders the element that scrolls. */
  readonly children: (isTooLong: boolean) => VNode;
}

/** Tells a list whether it fits its panel. If it does not, a note counts its critical values and warnings. */
export function ScrollingValues({ cells, children }: ScrollingValuesProps): VNode {
  const t = useMessages(messages);
  const ref = useRef<HTMLDivElement>(null);
  const [isTooLong, setTooLong] = useState(false);
  const [isTooWide, setTooWide] = useState(false);
  useLayoutEffect(() => {
    const list = ref.current!.firstElementChild!;
    const measure = (): void => {
      // Another order can change the height, so the list does not return to its first order.
      if (list.scrollHeight > list.clientHeight + 1) setTooLong(true);
      setTooWide(list.scrollWidth > list.clientWidth + 1);
    };
    measure();
    const observer = new ResizeObserver(() => requestAnimationFrame(measure));
    observer.observe(list);
    return () => observer.disconnect();
  }, [cells]);
  const counts = (["bad", "warning"] as const)
    .map((tone) => ({ tone, count: countTone(cells, tone) }))
    .filter(({ count }) => count > 0);
  return (
    <div ref={ref} class="board-values">
      {children(isTooLong)}
      {(isTooLong || isTooWide) && counts.length > 0 && (
        <p class={`board-note is-${counts[0]!.tone}`}>
          {counts.map(({ tone, count }) => `${t.tones[tone]}: ${count}`).join(" · ")}
        </p>
      )}
    </div>
  );
}
