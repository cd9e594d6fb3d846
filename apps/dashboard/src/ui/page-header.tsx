import type { ComponentChildren, VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useTitle } from "../shell/title.ts";
import { type Destination, Link } from "./link.tsx";
import { messages } from "./messages.ts";

interface PageHeaderProps {
  /** The heading, which is also the title of the browser's tab. */
  readonly title: string;
  /** The views above this one, outermost first. */
  readonly parents?: readonly (Destination & { readonly label: string })[];
  /** Shown beside the title, such as a status. */
  readonly badges?: ComponentChildren;
  readonly description?: ComponentChildren;
  readonly actions?: ComponentChildren;
}

/** The top of a view. Every view has exactly one. */
export function PageHeader({ title, parents = [], badges, description, actions }: PageHeaderProps): VNode {
  const t = useMessages(messages);
  useTitle(title);
  return (
    <div class="ui-page-header">
      <div>
        {parents.length > 0 && (
          <nav class="ui-breadcrumbs" aria-label={t.breadcrumbs}>
            {parents.map(({ label, ...destination }) => (
              <Link key={destination.to} {...destination}>
                {label}
              </Link>
            ))}
          </nav>
        )}
        <div class="ui-row">
          <h1 tabIndex={-1}>{title}</h1>
          {badges}
        </div>
        {description && <p class="muted">{description}</p>}
      </div>
      {actions && <div class="ui-row">{actions}</div>}
    </div>
  );
}
