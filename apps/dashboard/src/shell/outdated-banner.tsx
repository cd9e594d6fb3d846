import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Button } from "../ui/button.tsx";
import { Icon } from "../ui/icon.tsx";
import { useBrokerStatus } from "./broker-state.tsx";
import { messages } from "./messages.ts";

/** Says that the broker does not respond, and since when the page is out of date. */
export function OutdatedBanner(): VNode | null {
  const t = useMessages(messages);
  const format = useFormat();
  const { answeredAtMs, silenceMs, isOutdated, failing, refusal, isRefusedByProxy } = useBrokerStatus();
  if (isRefusedByProxy) {
    return (
      <div class="shell-banner">
        <Icon name="warning" />
        <strong role="alert">{t.proxyRefuses}</strong>
        <Button isSmall onClick={() => location.reload()}>
          {t.reload}
        </Button>
      </div>
    );
  }
  if (refusal !== null || !(answeredAtMs === null ? failing : isOutdated)) return null;
  return (
    <div class="shell-banner">
      <Icon name="warning" />
      <span>
        <strong role="alert">{answeredAtMs === null ? t.unreachable : t.stale}</strong>{" "}
        {answeredAtMs === null
          ? t.unreachableDetail
          : t.staleDetail(format.duration(silenceMs ?? 0), format.time(answeredAtMs, true))}
      </span>
    </div>
  );
}
