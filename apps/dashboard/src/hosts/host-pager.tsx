import type { VNode } from "preact";
import { useRef } from "preact/hooks";

interface HostPagerProps {
  /** Where this page begins; empty for the first. */
  readonly after: string;
  /** Where the next one begins; empty on the last. */
  readonly next: string;
  readonly onPage: (after: string) => void;
}

/** Turns the pages of the table; nothing when there is one. */
export function HostPager({ after, next, onPage }: HostPagerProps): VNode | null {
  /** Pages that were turned, by where the next one begins: brokers only know the way forward. */
  const before = useRef(new Map<string, string>());
  if (after === "" && next === "") return null;
  const previous = before.current.get(after);
  return (
    <nav class="pager" aria-label="Pages of hosts">
      <button type="button" disabled={after === ""} onClick={() => onPage(previous ?? "")}>
        {previous === undefined ? "First" : "Previous"}
      </button>
      <button
        type="button"
        disabled={next === ""}
        onClick={() => {
          before.current.set(next, after);
          onPage(next);
        }}
      >
        Next
      </button>
    </nav>
  );
}
