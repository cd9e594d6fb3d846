import type { BrokerConfigStatus, ConfigDisagreement, GetConfigStatusResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { Status, type Tone } from "../ui/badge.tsx";
import { Card } from "../ui/card.tsx";
import { Notice } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { type ConfigMessages, messages } from "./messages.ts";

/** Which version each broker has, which need a restart, and where their own settings disagree. */
export function ConfigBrokers({ status }: { readonly status: GetConfigStatusResponse }): VNode {
  const t = useMessages(messages);
  const stateCell = (broker: BrokerConfigStatus): VNode => {
    const [tone, state] = stateOf(broker, status.version);
    return (
      <>
        <Status tone={tone} label={t.states[state]} />
        {[...broker.problems, ...broker.restartKeys].map((line) => (
          <small key={line} class="settings-note settings-name">
            {line}
          </small>
        ))}
      </>
    );
  };
  const columns: Column<BrokerConfigStatus>[] = [
    { id: "broker", title: t.broker, isRowHeader: true, cell: ({ brokerId }) => brokerId },
    { id: "version", title: t.version, cell: ({ hasResponded, version }) => (hasResponded ? version : "–") },
    { id: "state", title: t.state, cell: stateCell },
  ];
  return (
    <Card title={t.brokers} isFlush>
      <Table label={t.brokers} columns={columns} rows={status.brokers} rowKey={({ brokerId }) => brokerId} />
      {status.disagreements.map((disagreement) => (
        <Notice key={disagreement.key} tone="warning">
          {disagreementText(disagreement, t)}
        </Notice>
      ))}
    </Card>
  );
}

function stateOf(broker: BrokerConfigStatus, newest: number): [Tone, keyof ConfigMessages["states"]] {
  if (!broker.hasResponded) return ["bad", "silent"];
  if (broker.problems.length > 0) return ["bad", "problem"];
  if (broker.version < newest) return ["waiting", "behind"];
  return broker.restartKeys.length > 0 ? ["warning", "restart"] : ["good", "current"];
}

function disagreementText({ key, clusterValue, brokers }: ConfigDisagreement, t: ConfigMessages): string {
  const own = brokers
    .map(({ brokerId, value, source }) => t.ownValue(brokerId, value || t.none, t.source(source)))
    .join(", ");
  return clusterValue === undefined ? t.differs(key, own) : t.overridden(key, clusterValue, own);
}
