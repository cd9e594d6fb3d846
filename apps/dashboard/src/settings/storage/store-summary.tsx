import { AdminService, type StatusResponse } from "@mon/proto";
import type { ComponentChildren, VNode } from "preact";
import { useRpc } from "../../api/use-rpc.ts";
import { useMessages } from "../../i18n/language.ts";
import { useFormat } from "../../i18n/use-format.ts";
import { FindingNotice } from "../../overview/finding-notice.tsx";
import { usePermissions } from "../../shell/permissions.ts";
import { Age } from "../../time/time.tsx";
import { ButtonLink } from "../../ui/button.tsx";
import { Card, Properties } from "../../ui/card.tsx";
import { Meter } from "../../ui/meter.tsx";
import { messages } from "./messages.ts";

/** The size and the retention of the responding broker's store, and the space that is left for it. */
export function StoreSummary({
  status: { brokerId, store, findings, backups },
}: {
  status: StatusResponse;
}): VNode | null {
  const t = useMessages(messages);
  const format = useFormat();
  const { mayAdminister } = usePermissions();
  const disk = useRpc(AdminService.method.getDiskSpace, store?.kind === "level" ? {} : null).data;
  if (store === undefined) return null;

  const space = (size: bigint, free: bigint, used: bigint = size - free): VNode => (
    <>
      <Meter ratio={Number(used) / Number(used + free)} />
      <small class="settings-note">
        {t.free(format.value(Number(free), "bytes"), format.value(Number(size), "bytes"))}
      </small>
    </>
  );
  const items: [string, ComponentChildren][] = [[t.size, format.value(Number(store.bytes), "bytes")]];
  if (disk !== undefined && disk.sizeBytes > 0n)
    items.push([t.disk, space(disk.sizeBytes, disk.freeBytes, disk.usedBytes)]);
  for (const { name, bytes, bytesMax } of store.servers)
    if (bytesMax > 0n)
      items.push([t.memory(name), space(bytesMax, bytes < bytesMax ? bytesMax - bytes : 0n)]);
  items.push(
    [t.retention, format.duration(Number(store.retentionMs))],
    [t.hostSeries, format.count(store.series)],
    [t.hosts, format.count(store.hosts)],
    [t.kind, [store.kind, t.durabilities[store.durability]].filter(Boolean).join(" · ")],
  );
  if (backups !== undefined) {
    const atMs = Number(backups.restorableUntilMs);
    const time = (
      <>
        {format.dateTime(atMs)}
        <small class="settings-note">
          <Age atMs={atMs} />
        </small>
      </>
    );
    items.push([t.backup, atMs === 0 ? t.noBackup : time]);
  }
  const writable = store.servers.filter(({ problem }) => problem === "");
  if (store.servers.length > 0) items.push([t.servers, t.serversUp(writable.length, store.servers.length)]);

  const change = mayAdminister && (
    <ButtonLink isSmall to="/settings/configuration" params={{ q: "store.retention" }}>
      {t.changeRetention}
    </ButtonLink>
  );
  return (
    <Card
      title={t.store(brokerId)}
      description={<span class="settings-name">{store.location}</span>}
      actions={change}
    >
      <div class="ui-stack">
        {findings
          .filter(({ kind }) => kind === "retention_pending" || kind.startsWith("backup_"))
          .map((finding) => (
            <FindingNotice key={finding.summary} finding={finding} isWarning />
          ))}
        <Properties items={items} />
      </div>
    </Card>
  );
}
