import "./alerts.css";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { NotFound } from "../shell/not-found.tsx";
import { useRoute } from "../shell/router.ts";
import { PageHeader } from "../ui/page-header.tsx";
import { Tabs } from "../ui/tabs.tsx";
import { AlertList } from "./alert-list.tsx";
import { AlertPage } from "./alert-page.tsx";
import { DeliveryList } from "./delivery-list.tsx";
import { RuleEditor } from "./editor/rule-editor.tsx";
import { messages } from "./messages.ts";
import { RuleList } from "./rule-list.tsx";
import { RulePage } from "./rule-page.tsx";
import { SilenceList } from "./silence-list.tsx";

const TABS = [
  { id: "alerts", to: "/alerts", Content: AlertList },
  { id: "rules", to: "/alerts/rules", Content: RuleList },
  { id: "silences", to: "/alerts/silences", Content: SilenceList },
  { id: "deliveries", to: "/alerts/deliveries", Content: DeliveryList },
] as const;

/** The views below `#/alerts`. */
export function AlertsView(): VNode {
  const t = useMessages(messages);
  const { path, segments, params } = useRoute();
  const [, first = "", file = "", group = "", name] = segments;
  if (segments.length === 2 && /^[0-9a-f]{16}$/.test(first)) {
    const at = /^\d{1,15}$/.exec(params.get("at") ?? "")?.[0] ?? "0";
    return <AlertPage key={`${first} ${at}`} fingerprint={first} atMs={BigInt(at)} />;
  }
  if (path === "/alerts/rules/new") return <RuleEditor key={params.get("expr")} />;
  if (first === "rules" && name !== undefined) {
    const place = { file, group, name, index: Number(params.get("index")) };
    return <RulePage key={`${path} ${place.index} ${params.get("action")}`} place={place} />;
  }
  const tab = TABS.find(({ to }) => to === path);
  if (tab === undefined) return <NotFound />;
  return (
    <>
      <PageHeader title={t.tabs.alerts} />
      <Tabs
        label={t.tabs.label}
        current={path}
        tabs={TABS.map(({ id, to }) => ({ to, label: t.tabs[id] }))}
      />
      <tab.Content />
    </>
  );
}
