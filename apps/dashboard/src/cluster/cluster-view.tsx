import "./cluster.css";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useBrokerStatus } from "../shell/broker-state.tsx";
import { messages } from "../shell/messages.ts";
import { PageHeader } from "../ui/page-header.tsx";
import { Cluster } from "./cluster.tsx";

/** The view at `#/cluster`. */
export function ClusterView(): VNode {
  const { status } = useBrokerStatus();
  return (
    <>
      <PageHeader title={useMessages(messages).views.cluster} />
      {status !== null && <Cluster clusterId={status.clusterId} />}
    </>
  );
}
