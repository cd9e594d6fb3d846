import { Code, type ConnectError } from "@connectrpc/connect";
import type { ComponentChildren, VNode } from "preact";
import type { Query } from "../api/use-query.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useBrokerStatus } from "../shell/broker-state.tsx";
import type { Tone } from "./badge.tsx";
import { Button } from "./button.tsx";
import { localGapWarning } from "./gap-warning.ts";
import { Icon, type IconName } from "./icon.tsx";
import { messages } from "./messages.ts";

interface MessageProps {
  readonly title?: string;
  readonly action?: ComponentChildren;
  readonly children?: ComponentChildren;
}

/** Says that there is nothing to show, why, and what to do next. */
export function EmptyState({ icon, title, action, children }: MessageProps & { icon?: IconName }): VNode {
  const t = useMessages(messages);
  return (
    <div class="ui-empty">
      {icon !== undefined && <Icon name={icon} />}
      <strong>{title ?? t.nothing}</strong>
      {children && <p>{children}</p>}
      {action}
    </div>
  );
}

/** A placeholder for content that is loading. It appears after a moment, so that fast responses do not flicker. */
export function Loading({ label }: { label?: string }): VNode {
  const t = useMessages(messages);
  return (
    <div class="ui-loading" role="status">
      <span class="ui-spinner" />
      {label ?? t.loading}
    </div>
  );
}

/** A message within a view, on a coloured background. */
export function Notice({ tone = "neutral", title, action, children }: MessageProps & { tone?: Tone }): VNode {
  return (
    <div class={`ui-notice is-${tone}`} role={tone === "bad" ? "alert" : "status"}>
      <Icon name={tone === "neutral" || tone === "waiting" ? "info" : tone} />
      <div>
        {title !== undefined && <strong>{title}</strong>}
        {children && <div>{children}</div>}
      </div>
      {action}
    </div>
  );
}

/** Says that a request failed, with the broker's reason. */
export function ErrorState({
  error,
  onRetry,
}: {
  error: ConnectError;
  onRetry?: (() => void) | undefined;
}): VNode {
  const t = useMessages(messages);
  const retry = onRetry && (
    <Button isSmall onClick={onRetry}>
      {t.retry}
    </Button>
  );
  return (
    <Notice tone="bad" title={t.failed} action={retry}>
      {error.rawMessage}
    </Notice>
  );
}

/** Says that a change failed, or that its outcome is unknown because no response arrived. */
export function ActionError({ error }: { error: ConnectError }): VNode {
  const t = useMessages(messages);
  // Browsers report a network failure as a TypeError.
  const isUnconfirmed = error.code === Code.DeadlineExceeded || error.cause instanceof TypeError;
  return (
    <Notice tone="bad" title={isUnconfirmed ? t.unconfirmed : t.actionFailed}>
      {isUnconfirmed ? t.unconfirmedHint(error.rawMessage) : error.rawMessage}
    </Notice>
  );
}

/** Says that the data beside it is older than it should be, unless the banner already says that the broker does not respond. */
export function RefreshError({ error }: { error: ConnectError }): VNode | null {
  const t = useMessages(messages);
  const { failing } = useBrokerStatus();
  if (failing) return null;
  return (
    <Notice tone="warning" title={t.refreshFailed}>
      {error.rawMessage}
    </Notice>
  );
}

/** Says that a result is partial and why. It shows nothing without warnings. */
export function PartialResult({ warnings }: { warnings: readonly string[] }): VNode | null {
  const t = useMessages(messages);
  const format = useFormat();
  if (warnings.length === 0) return null;
  return (
    <Notice tone="warning" title={t.partial}>
      {warnings.map((warning) => localGapWarning(warning, t, (atMs) => format.dateTime(atMs))).join("; ")}
    </Notice>
  );
}

/** Renders the data of a query, or that it is loading or has failed. */
export function Loaded<T>({
  query,
  children,
}: {
  query: Query<T>;
  children: (data: T) => ComponentChildren;
}): VNode {
  const { data, error, reload } = query;
  if (data === undefined)
    return error === undefined ? <Loading /> : <ErrorState error={error} onRetry={reload} />;
  return (
    <>
      {error !== undefined && <RefreshError error={error} />}
      {children(data)}
    </>
  );
}
