import { AlertService } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient, useRpc } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { usePermissions } from "../shell/permissions.ts";
import { useRoute } from "../shell/router.ts";
import { Button } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { Checkbox, SelectField } from "../ui/fields.tsx";
import { EmptyState, Loaded, PartialResult } from "../ui/states.tsx";
import { useToast } from "../ui/toast.tsx";
import { DeliveryTable, OnlyLogNotice } from "./delivery-table.tsx";
import { messages } from "./messages.ts";

const TEST_TIMEOUT_MS = 30_000;

/** The latest notifications of all brokers, at `#/alerts/deliveries?receiver=&failed=`. */
export function DeliveryList(): VNode {
  const t = useMessages(messages);
  const toast = useToast();
  const client = useClient(AlertService);
  const { mayAdminister } = usePermissions();
  const { params, setParams } = useRoute();
  const [isTesting, setTesting] = useState(false);
  const [receiver, failedOnly] = [params.get("receiver") ?? "", params.has("failed")];
  const query = useRpc(AlertService.method.listDeliveries, { receiver, failedOnly }, { keepsPrevious: true });
  const sendTest = async (): Promise<void> => {
    const { deliveries } = await client.sendTestNotification({ receiver }, { timeoutMs: TEST_TIMEOUT_MS });
    const failed = deliveries
      .filter(({ delivered, partial }) => !delivered || partial)
      .map((each) => each.receiver);
    if (failed.length === 0) toast(t.deliveries.testDelivered);
    else toast(t.deliveries.testFailed(failed.join(", ")), "warning");
    query.reload();
  };
  return (
    <Loaded query={query}>
      {({ deliveries, receivers, missingBrokerIds }) => (
        <>
          <div class="ui-row alert-filters">
            <SelectField
              isLabelHidden
              label={t.deliveries.receiver}
              value={receiver}
              options={[
                { value: "", label: t.deliveries.allReceivers },
                ...receivers.map((value) => ({ value, label: value })),
              ]}
              onValue={(value) => setParams({ receiver: value })}
            />
            <Checkbox
              label={t.deliveries.failedOnly}
              checked={failedOnly}
              onChecked={(on) => setParams({ failed: on ? "yes" : null })}
            />
            {mayAdminister && receivers.length > 0 && (
              <Button onClick={() => setTesting(true)}>{t.deliveries.sendTest}</Button>
            )}
          </div>
          <PartialResult warnings={missingBrokerIds.map(t.brokerMissing)} />
          <OnlyLogNotice receivers={receivers} />
          <Card isFlush>
            {deliveries.length === 0 ? (
              <EmptyState icon="alerts" title={t.deliveries.none} />
            ) : (
              <DeliveryTable deliveries={deliveries} />
            )}
          </Card>
          <p class="muted">{t.deliveries.kept}</p>
          {isTesting && (
            <ConfirmDialog
              title={t.deliveries.sendTest}
              confirmLabel={t.deliveries.send}
              onConfirm={sendTest}
              onClose={() => setTesting(false)}
            >
              <p>{t.deliveries.testEffect(receiver || receivers.join(", "))}</p>
            </ConfirmDialog>
          )}
        </>
      )}
    </Loaded>
  );
}
