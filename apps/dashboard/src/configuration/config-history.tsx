import type { ConfigVersion } from "@mon/proto";
import type { VNode } from "preact";
import { Ago } from "../common/ago.tsx";
import { usePageTools } from "../shell/page-context.ts";
import { changeText } from "./config-notice.ts";

interface ConfigHistoryProps {
  /** The newest first. */
  readonly versions: readonly ConfigVersion[];
  readonly onRollBack: (version: number) => void;
}

/** The versions of the configuration: who made each, when and why, and its difference from the one before. */
export function ConfigHistory({ versions, onRollBack }: ConfigHistoryProps): VNode {
  const { clock } = usePageTools();
  const rollBack = (version: number): VNode => (
    <button
      type="button"
      class="link"
      aria-label={`Roll back to version ${version}`}
      onClick={() => onRollBack(version)}
    >
      Roll back to this
    </button>
  );
  return (
    <div class="card config-history">
      <h3>History</h3>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and the keyboard must get there */}
      <ul class="config-scroll" tabIndex={0} aria-label="Versions">
        {versions.map(({ version, atMs, author, comment, changes }, index) => (
          <li key={version}>
            <p>
              <strong>Version {version}</strong>
              <span class="muted">
                <Ago atMs={Number(atMs)} nowMs={clock.now()} /> by {author}
              </span>
              {index > 0 && rollBack(version)}
            </p>
            {comment !== "" && <p>{comment}</p>}
            {changes.map((change) => (
              <code key={change.key}>{changeText(change)}</code>
            ))}
          </li>
        ))}
        <li>
          <p>
            <strong>Version 0</strong>
            <span class="muted">flags, variables and files alone</span>
            {versions.length > 0 && rollBack(0)}
          </p>
        </li>
      </ul>
    </div>
  );
}
