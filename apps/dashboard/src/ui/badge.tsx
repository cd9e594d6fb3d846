import type { ComponentChildren, VNode } from "preact";
import type { HealthLevel } from "./health-level.ts";
import { Icon, type IconName } from "./icon.tsx";

/** The colour of a badge, status or notice. */
export type Tone = HealthLevel | "neutral";

interface BadgeProps {
  readonly tone?: Tone;
  readonly icon?: IconName;
  readonly children: ComponentChildren;
}

/** A short word on a coloured background. */
export function Badge({ tone = "neutral", icon, children }: BadgeProps): VNode {
  return (
    <span class={`ui-badge is-${tone}`}>
      {icon !== undefined && <Icon name={icon} />}
      {children}
    </span>
  );
}

/** A state as a coloured symbol and a word. With `isCompact`, the word is only a tooltip and text for screen readers. */
export function Status({
  tone,
  label,
  icon,
  isCompact = false,
}: {
  tone: Tone;
  label: string;
  icon?: IconName;
  isCompact?: boolean;
}): VNode {
  return (
    <span class={`ui-status is-${tone}`} title={isCompact ? label : undefined}>
      <span class="ui-status-dot">
        <Icon name={icon ?? tone} />
      </span>
      <span class={isCompact ? "hidden" : undefined}>{label}</span>
    </span>
  );
}

/** Labels as `name=value` chips, always as text. */
export function LabelList({ labels }: { labels: Readonly<Record<string, string>> }): VNode {
  return (
    <ul class="ui-labels">
      {Object.entries(labels).map(([name, value]) => (
        <li key={name} title={`${name}=${value}`}>
          <span class="muted">{name}=</span>
          {value}
        </li>
      ))}
    </ul>
  );
}
