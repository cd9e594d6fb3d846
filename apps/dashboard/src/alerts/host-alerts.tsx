import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { Card } from "../ui/card.tsx";
import { Loaded, PartialResult } from "../ui/states.tsx";
import { AlertTable } from "./alert-table.tsx";
import { messages } from "./messages.ts";
import { useSilenceDialog } from "./silence-dialog.tsx";
import { useAlertRows } from "./use-alert-rows.ts";

/** A card with the active alerts of a host, and those that fired in the page's time range. */
export function HostAlerts({ hostId }: { hostId: string }): VNode {
  const t = useMessages(messages);
  const query = useAlertRows(hostId);
  const [onSilence, dialog] = useSilenceDialog();
  return (
    <Card isFlush title={t.tabs.alerts} description={query.data?.rows.length === 0 && t.list.noneDetail}>
      <Loaded query={query}>
        {({ rows, warnings }) => (
          <>
            <PartialResult warnings={warnings} />
            {rows.length > 0 && (
              <AlertTable label={t.tabs.alerts} rows={rows} common="host" onSilence={onSilence} />
            )}
          </>
        )}
      </Loaded>
      {dialog}
    </Card>
  );
}
