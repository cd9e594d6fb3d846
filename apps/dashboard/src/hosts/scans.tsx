import { type HostScan, HostService, type RejectedHost, ScanState } from "@mon/proto";
import type { VNode } from "preact";
import { useRpc } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePageTools } from "../shell/page-context.ts";
import { Badge } from "../ui/badge.tsx";
import { Card, Properties } from "../ui/card.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { messages } from "./messages.ts";

/** A scan that has ended is shown for this long. */
const SHOWN_MS = 600_000;
const RANGES_MAX = 3;
const FACTS = ["accepted", "incompatible", "foreign", "notAgents"] as const;
const STATES = [
  { state: ScanState.SCANNING, name: "running", tone: "waiting" },
  { state: ScanState.DONE, name: "done", tone: "good" },
  { state: ScanState.CANCELLED, name: "cancelled", tone: "neutral" },
  { state: ScanState.FAILED, name: "failed", tone: "bad" },
] as const;

/** The scans for agents that are running or have just ended. */
export function Scans(): VNode {
  const { clock } = usePageTools();
  const { data } = useRpc(HostService.method.listScans, {}, { intervalMs: 5_000 });
  const shown = (data?.scans ?? []).filter(
    ({ state, startedAtMs, tookMs }) =>
      state === ScanState.SCANNING || clock.now() - Number(startedAtMs + tookMs) < SHOWN_MS,
  );
  return (
    <>
      {shown.map((scan) => (
        <Scan key={scan.scanId} scan={scan} />
      ))}
    </>
  );
}

function Scan({ scan }: { scan: HostScan }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { ranges, brokerId, looked, addresses, remainingMs, rejected, problem } = scan;
  const { name, tone } = STATES.find(({ state }) => state === scan.state) ?? STATES[0];
  const title = t.scanOf(ranges.slice(0, RANGES_MAX).join(", ") + (ranges.length > RANGES_MAX ? ", …" : ""));
  const progress = t.scanProgress(Number(looked), Number(addresses), brokerId);
  const left = remainingMs > 0n && t.scanLeft(format.duration(Number(remainingMs)));
  const columns: Column<RejectedHost>[] = [
    { id: "address", title: t.address, isRowHeader: true, cell: ({ address }) => address },
    { id: "reason", title: t.reason, cell: ({ reason }) => reason },
  ];
  return (
    <Card
      title={title}
      class="hosts-scrolling"
      description={[progress, left, problem].filter(Boolean).join(" · ")}
      actions={<Badge tone={tone}>{t.scanStates[name]}</Badge>}
    >
      <div class="ui-stack">
        <progress
          class="hosts-progress"
          max={Number(addresses) || 1}
          value={Number(looked)}
          aria-label={title}
        />
        <Properties items={FACTS.map((fact) => [t.scanFacts[fact], format.count(scan[fact])])} />
        {rejected.length > 0 && (
          <Table
            label={t.scanRejected}
            columns={columns}
            rows={rejected.toReversed()}
            rowKey={({ address }) => address}
          />
        )}
      </div>
    </Card>
  );
}
