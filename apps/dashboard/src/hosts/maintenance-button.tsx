import { HostService, type WatchedHost } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePageTools } from "../shell/page-context.ts";
import { Button } from "../ui/button.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { SelectField, TextField } from "../ui/fields.tsx";
import { messages } from "./messages.ts";

const HOUR_MS = 3_600_000;
/** 0 stands for a maintenance without an end. */
const HOURS = [1, 4, 24, 168, 0];

/** Starts or ends the maintenance of a host, after a confirmation. */
export function MaintenanceButton({ host, onChanged }: { host: WatchedHost; onChanged: () => void }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const client = useClient(HostService);
  const { clock } = usePageTools();
  // The dialog keeps its action, even if another user changes the host meanwhile.
  const [action, setAction] = useState<"start" | "end" | null>(null);
  const [hours, setHours] = useState("1");
  const [reason, setReason] = useState("");
  const { key, maintenance } = host;
  const labels = { start: t.startMaintenance, end: t.endMaintenance };
  const next = maintenance === undefined ? "start" : "end";
  const confirm = async (): Promise<void> => {
    const untilMs = hours === "0" ? 0n : BigInt(Math.round(clock.now() + Number(hours) * HOUR_MS));
    await client.updateHost(
      action === "end" ? { key, endMaintenance: true } : { key, maintenance: { untilMs, reason } },
    );
    onChanged();
  };
  const options = HOURS.map((each) => ({
    value: `${each}`,
    label: each === 0 ? t.untilEnded : format.duration(each * HOUR_MS),
  }));
  return (
    <>
      <Button icon="maintenance" onClick={() => setAction(next)}>
        {labels[next]}
      </Button>
      {action !== null && (
        <ConfirmDialog
          title={labels[action]}
          confirmLabel={labels[action]}
          onConfirm={confirm}
          onClose={() => setAction(null)}
        >
          <p>{action === "start" ? t.startEffect(key) : t.endEffect(key)}</p>
          {action === "start" && (
            <>
              <SelectField label={t.duration} value={hours} options={options} onValue={setHours} />
              <TextField label={t.reason} value={reason} onValue={setReason} maxLength={200} />
            </>
          )}
        </ConfirmDialog>
      )}
    </>
  );
}
