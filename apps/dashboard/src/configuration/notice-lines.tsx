import type { VNode } from "preact";
import { Notice } from "../ui/states.tsx";
import type { ConfigNotice } from "./config-notice.ts";

/** The outcome of a change or of its dry run, with a line for each key, warning and problem. */
export function NoticeLines({ level, title, lines }: ConfigNotice): VNode {
  return (
    <Notice tone={level} title={title}>
      <ul class="settings-lines">
        {lines.map((line) => (
          <li key={line}>{line}</li>
        ))}
      </ul>
    </Notice>
  );
}
