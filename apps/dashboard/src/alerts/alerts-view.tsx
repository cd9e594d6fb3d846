import "./alerts.css";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useRuleGroups } from "../shell/broker-state.tsx";
import { messages } from "../shell/messages.ts";
import { PageHeader } from "../ui/page-header.tsx";
import { Loaded } from "../ui/states.tsx";
import { AlertList } from "./alert-list.tsx";
import { alertsFrom } from "./alerts.ts";

/** The view at `#/alerts`. */
export function AlertsView(): VNode {
  return (
    <>
      <PageHeader title={useMessages(messages).views.alerts} />
      <Loaded query={useRuleGroups()}>{(rules) => <AlertList alerts={alertsFrom(rules)} />}</Loaded>
    </>
  );
}
