import type { VNode } from "preact";
import { Icon } from "../ui/icon.tsx";
import type { Health } from "./health.ts";

/** How things are, at the top of the page: a sentence, and with several things wrong one for each, the worst in large type. */
export function HealthLines({
  health: [first, ...others],
}: {
  health: readonly [Health, ...Health[]];
}): VNode {
  return (
    <div class="healths">
      <HealthLine health={first} isFirst={true} />
      {others.map((health) => (
        <HealthLine key={health.verdict} health={health} isFirst={false} />
      ))}
    </div>
  );
}

function HealthLine({ health, isFirst }: { health: Health; isFirst: boolean }): VNode {
  const { level, verdict, detail, remedy } = health;
  return (
    <p class={`health ${level}${isFirst ? "" : " more"}`}>
      <span class="badge">
        <Icon name={level} />
      </span>
      <span>
        {/* Only a change of verdict is read out, not every change of a figure. */}
        <strong role="status">{verdict}</strong>
        {detail === "" ? "." : `: ${detail}`}
        {remedy !== undefined && <small>{withCode(remedy)}</small>}
      </span>
    </p>
  );
}

/** Sets apart what stands in backticks. */
function withCode(text: string): (string | VNode)[] {
  return text.split("`").map((part, index) => (index % 2 === 0 ? part : <code key={part}>{part}</code>));
}
