import type { FunctionComponent, VNode } from "preact";
import { useErrorBoundary } from "preact/hooks";
import { AlertsView } from "../alerts/alerts-view.tsx";
import { BoardsView } from "../boards/boards-view.tsx";
import { ChangesView } from "../changes/changes-view.tsx";
import { ClusterView } from "../cluster/cluster-view.tsx";
import { ExploreView } from "../explore/explore-view.tsx";
import { HostsView } from "../hosts/hosts-view.tsx";
import { useMessages } from "../i18n/language.ts";
import { OverviewView } from "../overview/overview-view.tsx";
import { SettingsView } from "../settings/settings-view.tsx";
import { TargetsView } from "../targets/targets-view.tsx";
import { RetentionNotice } from "../time/retention-notice.tsx";
import { Button } from "../ui/button.tsx";
import { EmptyState } from "../ui/states.tsx";
import { messages } from "./messages.ts";
import { NotFound } from "./not-found.tsx";
import { useRoute } from "./router.ts";

/** The views by the first segment of their path. Each view routes the other segments itself. */
const VIEWS = new Map<string, FunctionComponent>([
  ["", OverviewView],
  ["hosts", HostsView],
  ["targets", TargetsView],
  ["explore", ExploreView],
  ["boards", BoardsView],
  ["changes", ChangesView],
  ["alerts", AlertsView],
  ["cluster", ClusterView],
  ["settings", SettingsView],
]);

/** The views that show stored samples over the page's time range. */
const RANGE_VIEWS = new Set(["", "hosts", "explore", "boards", "changes", "alerts"]);

/** The view of the current route. */
export function CurrentView(): VNode {
  const [first = ""] = useRoute().segments;
  return (
    <>
      {RANGE_VIEWS.has(first) && <RetentionNotice />}
      <GuardedView key={first} view={VIEWS.get(first) ?? NotFound} />
    </>
  );
}

/** Keeps the navigation usable when a view throws. */
function GuardedView({ view: View }: { view: FunctionComponent }): VNode {
  const t = useMessages(messages);
  const [error] = useErrorBoundary((thrown) => reportError(thrown));
  if (error === undefined) return <View />;
  return (
    <EmptyState
      icon="warning"
      title={t.crashed}
      action={<Button onClick={() => location.reload()}>{t.reload}</Button>}
    >
      {String(error)}
    </EmptyState>
  );
}
