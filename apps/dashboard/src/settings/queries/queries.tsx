import { type QueryActivity, QueryActivityService } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient, useRpc } from "../../api/use-rpc.ts";
import { useMessages } from "../../i18n/language.ts";
import { useFormat } from "../../i18n/use-format.ts";
import { usePermissions } from "../../shell/permissions.ts";
import { Age } from "../../time/time.tsx";
import { Button } from "../../ui/button.tsx";
import { Card } from "../../ui/card.tsx";
import { ConfirmDialog } from "../../ui/dialog.tsx";
import { EmptyState, Loaded, PartialResult } from "../../ui/states.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { messages } from "./messages.ts";

/** The running and the recent slow queries of all brokers. An admin can cancel a running one. */
export function Queries(): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { mayAdminister } = usePermissions();
  const client = useClient(QueryActivityService);
  const list = useRpc(QueryActivityService.method.listQueries, {});
  const [cancelling, setCancelling] = useState<QueryActivity>();
  const detail = { isNumeric: true, shownFrom: "desktop" } as const;
  const columns: Column<QueryActivity>[] = [
    { id: "query", title: t.query, isRowHeader: true, cell: (query) => <QueryText query={query} /> },
    { id: "state", title: t.state, shownFrom: "tablet", cell: ({ state }) => t.states[state] },
    { id: "started", title: t.started, ...detail, cell: (query) => <Age atMs={Number(query.startedAtMs)} /> },
    {
      id: "duration",
      title: t.duration,
      isNumeric: true,
      cell: (query) => format.value(query.durationMs, "milliseconds"),
    },
    {
      id: "waited",
      title: t.waited,
      ...detail,
      cell: (query) => format.value(Math.round(query.waitedMs), "milliseconds"),
    },
    {
      id: "samples",
      title: t.samples,
      ...detail,
      cell: (query) => format.value(Number(query.samplesRead) || null),
    },
    {
      id: "memory",
      title: t.memory,
      ...detail,
      cell: (query) => format.value(Number(query.peakBytes) || null, "bytes"),
    },
  ];
  const actions: Column<QueryActivity> = {
    id: "actions",
    title: t.actions,
    isTitleHidden: true,
    isNumeric: true,
    cell: (query) => (
      <Button isSmall onClick={() => setCancelling(query)}>
        {t.cancel}
      </Button>
    ),
  };
  return (
    <Loaded query={list}>
      {({ running, recent, missing }) => (
        <>
          <PartialResult warnings={missing} />
          <Card title={t.running} isFlush>
            <Table
              label={t.running}
              columns={mayAdminister ? [...columns, actions] : columns}
              rows={running}
              rowKey={({ id }) => id}
              empty={<EmptyState title={t.noneRunning} />}
            />
          </Card>
          <Card title={t.slow} description={t.slowHelp} isFlush>
            <Table
              label={t.slow}
              columns={columns}
              rows={recent}
              rowKey={({ id }) => id}
              empty={<EmptyState title={t.noneSlow} />}
            />
          </Card>
          {cancelling !== undefined && (
            <ConfirmDialog
              title={t.cancel}
              confirmLabel={t.cancel}
              isDangerous
              onConfirm={() => client.cancelQuery({ id: cancelling.id }).finally(list.reload)}
              onClose={() => setCancelling(undefined)}
            >
              <QueryText query={cancelling} />
              <p>{t.cancelEffect}</p>
            </ConfirmDialog>
          )}
        </>
      )}
    </Loaded>
  );
}

function QueryText({
  query: { text, brokerId, api, caller, address, error },
}: {
  query: QueryActivity;
}): VNode {
  return (
    <div class="settings-name">
      <code class="settings-query" title={text}>
        {text}
      </code>
      <small class="settings-note">
        {[brokerId, api, caller && `${caller}@${address}`, error].filter(Boolean).join(" · ")}
      </small>
    </div>
  );
}
