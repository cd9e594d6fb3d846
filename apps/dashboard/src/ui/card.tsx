import type { ComponentChildren, VNode } from "preact";
import { useId } from "preact/hooks";

interface CardProps {
  /** With a title, the card is a region of that name. */
  readonly title?: string;
  readonly description?: ComponentChildren;
  readonly actions?: ComponentChildren;
  /** Whether the content reaches the edges, as a table does. */
  readonly isFlush?: boolean;
  readonly class?: string;
  readonly children: ComponentChildren;
}

export function Card({
  title,
  description,
  actions,
  isFlush = false,
  class: extra = "",
  children,
}: CardProps): VNode {
  const titleId = useId();
  return (
    <section class={`ui-card ${extra}`} aria-labelledby={title === undefined ? undefined : titleId}>
      {title !== undefined && (
        <div class="ui-card-head">
          <div>
            <h2 id={titleId}>{title}</h2>
            {description && <p class="muted">{description}</p>}
          </div>
          {actions && <div class="ui-row">{actions}</div>}
        </div>
      )}
      <div class={isFlush ? "ui-card-body is-flush" : "ui-card-body"}>{children}</div>
    </section>
  );
}

/** Names with their values, in as many columns as fit. */
export function Properties({
  items,
}: {
  items: readonly (readonly [name: string, value: ComponentChildren])[];
}): VNode {
  return (
    <dl class="ui-properties">
      {items.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
