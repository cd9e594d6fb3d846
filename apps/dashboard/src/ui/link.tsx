import type { ComponentChildren, ComponentProps, VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import type { Params } from "../shell/route.ts";
import { useRoute } from "../shell/router.ts";
import { Icon } from "./icon.tsx";
import { messages } from "./messages.ts";

/** A place within the page. */
export interface Destination {
  /** The path. Build it with `pathOf` if it contains data. */
  readonly to: string;
  readonly params?: Params | undefined;
}

export type LinkProps = Destination &
  Pick<
    ComponentProps<"a">,
    "children" | "class" | "title" | "aria-current" | "aria-label" | "onClick" | "tabIndex"
  >;

/** A link within the page, which keeps the time range and zone. */
export function Link({ to, params, ...rest }: LinkProps): VNode {
  return <a href={useRoute().href(to, params)} {...rest} />;
}

/** A link to an address from a label or an annotation. Anything but http and https could run code, and stays text. */
export function SafeLink({ href, children = href }: { href: string; children?: ComponentChildren }): VNode {
  const t = useMessages(messages);
  if (!/^https?:\/\//i.test(href)) return <span>{children}</span>;
  return (
    <a class="ui-external" href={href} target="_blank" rel="noopener noreferrer">
      {children}
      <Icon name="external" />
      <span class="hidden">{t.newTab}</span>
    </a>
  );
}
