import type { ComponentProps, VNode } from "preact";
import { Icon, type IconName } from "./icon.tsx";
import { Link, type LinkProps } from "./link.tsx";

interface Appearance {
  /** A view has at most one primary button. A quiet button has no border. */
  readonly variant?: "default" | "primary" | "danger" | "quiet";
  readonly icon?: IconName;
  readonly isSmall?: boolean;
}

type NativeProps = Omit<ComponentProps<"button">, "class" | "icon" | "ref">;

function classOf(variant: Appearance["variant"] = "default", isSmall = false): string {
  return `ui-button is-${variant}${isSmall ? " is-small" : ""}`;
}

export function Button({ variant, icon, isSmall, children, ...rest }: Appearance & NativeProps): VNode {
  return (
    <button type="button" class={classOf(variant, isSmall)} {...rest}>
      {icon !== undefined && <Icon name={icon} />}
      {children}
    </button>
  );
}

/** A button that shows only an icon. Its label is its accessible name and its tooltip. */
export function IconButton({
  icon,
  label,
  variant = "quiet",
  isSmall,
  ...rest
}: Appearance & NativeProps & { icon: IconName; label: string }): VNode {
  return (
    <button
      type="button"
      class={`${classOf(variant, isSmall)} is-icon`}
      aria-label={label}
      title={label}
      {...rest}
    >
      <Icon name={icon} />
    </button>
  );
}

/** A link within the page that looks like a button. */
export function ButtonLink({ variant, icon, isSmall, children, ...rest }: Appearance & LinkProps): VNode {
  return (
    <Link class={classOf(variant, isSmall)} {...rest}>
      {icon !== undefined && <Icon name={icon} />}
      {children}
    </Link>
  );
}
