import type { VNode } from "preact";
import { Explorer } from "../charts/explorer.tsx";
import { useMetrics } from "../charts/use-metrics.ts";
import { ownChoice } from "../hosts/choice.ts";
import { useHosts } from "../hosts/use-hosts.ts";
import { usePageState } from "../hosts/use-page-state.ts";
import { useMessages } from "../i18n/language.ts";
import { messages } from "../shell/messages.ts";
import { PageHeader } from "../ui/page-header.tsx";

/** The view at `#/explore`. */
export function ExploreView(): VNode {
  const [state, change] = usePageState();
  const page = useHosts(state, () => {});
  const hosts = state.hosts.length > 0 ? state.hosts : ownChoice([], page?.rows ?? []);
  const metrics = useMetrics(hosts);
  return (
    <>
      <PageHeader title={useMessages(messages).views.explore} />
      {hosts.length > 0 && <Explorer state={state} change={change} hosts={hosts} metrics={metrics} />}
    </>
  );
}
