import { BoardService, HostService, QueryService } from "@mon/proto";
import type { Query } from "../api/use-query.ts";
import { useRpc } from "../api/use-rpc.ts";
import { boardPath } from "../boards/board.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { messages as timeMessages } from "../time/messages.ts";
import { namedRange, rangeFromInput, resolveRange } from "../time/time-range.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import type { IconName } from "../ui/icon.tsx";
import { useRuleGroups } from "./broker-state.tsx";
import { messages } from "./messages.ts";
import { usePageTools } from "./page-context.ts";
import { bestMatches } from "./palette-search.ts";
import { usePermissions } from "./permissions.ts";
import { firingAlerts } from "./problem-counts.ts";
import { type Params, pathOf } from "./route.ts";
import { useRoute } from "./router.ts";
import { pathOfSection, SECTIONS } from "./sections.ts";

/** An entry of the command palette. */
export interface Command {
  readonly kind: "view" | "action" | "board" | "host" | "alert" | "metric";
  readonly icon: IconName;
  readonly label: string;
  readonly detail?: string;
  readonly run: () => void;
}

const MATCHES_MAX = 6;

/** Returns the commands that match a search. The broker searches the hosts, of which there may be too many to download. */
export function useCommands(
  search: string,
): { commands: readonly Command[] } & Pick<Query<unknown>, "isLoading" | "error"> {
  const t = useMessages(messages);
  const { navigate } = useRoute();
  const text = search.trim();
  const hostRequest = text === "" ? null : { text, pageSize: MATCHES_MAX };
  const hosts = useRpc(HostService.method.findHosts, hostRequest, { intervalMs: null, debounceMs: 200 });
  const metrics = useRpc(QueryService.method.listMetrics, text === "" ? null : {}, { intervalMs: null });
  const boards = useRpc(BoardService.method.listBoards, text === "" ? null : { omitQueries: true }, {
    intervalMs: null,
  });
  const rules = useRuleGroups().data;
  const go = (path: string, params?: Params) => () => navigate(path, params);

  // English names match in every language.
  const views = SECTIONS.map((id) => ({ path: pathOfSection(id), icon: id, label: t.views[id], alias: id }));
  const pages = usePages();
  const places =
    text === ""
      ? views
      : bestMatches([...views, ...pages], text, ({ label, alias }) => `${label} ${alias}`, MATCHES_MAX);
  const alerts = firingAlerts(rules).map(
    ({ labels, annotations, fingerprint }): Command => ({
      kind: "alert",
      icon: "alerts",
      label: labels.alertname ?? "",
      detail: annotations.summary ?? labels.instance ?? "",
      run: go(pathOf("alerts", fingerprint)),
    }),
  );
  const commands: Command[] = [
    ...places.map(({ path, icon, label }): Command => ({ kind: "view", icon, label, run: go(path) })),
    ...useTimeCommands(text),
    ...(hosts.data?.hosts ?? []).map(
      ({ key, hostId, addresses }): Command => ({
        kind: "host",
        icon: "hosts",
        label: hostId || key,
        detail: addresses.join(", "),
        run: go(pathOf("hosts", key)),
      }),
    ),
    ...bestMatches(boards.data?.boards ?? [], text, ({ name }) => name, MATCHES_MAX).map(
      ({ name }): Command => ({ kind: "board", icon: "boards", label: name, run: go(boardPath(name)) }),
    ),
    ...bestMatches(alerts, text, ({ label, detail }) => `${label} ${detail}`, MATCHES_MAX),
    ...bestMatches(metrics.data?.metrics ?? [], text, ({ name }) => name, MATCHES_MAX).map(
      ({ name }): Command => ({
        kind: "metric",
        icon: "explore",
        label: name,
        run: go("/explore", { metric: name }),
      }),
    ),
  ];
  return {
    commands,
    isLoading: hosts.isLoading || boards.isLoading || metrics.isLoading,
    error: hosts.error ?? metrics.error,
  };
}

/** Returns the pages below the main views that the user may use. */
function usePages(): { path: string; icon: IconName; label: string; alias: string }[] {
  const t = useMessages(messages);
  const { mayAdminister } = usePermissions();
  const page = (id: keyof typeof t.pages, path: string, icon: IconName) => ({
    path,
    icon,
    label: t.pages[id],
    alias: messages.en.pages[id],
  });
  return [
    page("changes", "/changes", "changes"),
    page("rules", "/alerts/rules", "alerts"),
    page("silences", "/alerts/silences", "silenced"),
    page("addHost", "/settings/add-host", "add"),
    page("storage", "/settings/storage", "settings"),
    page("intake", "/settings/intake", "settings"),
    page("queries", "/settings/queries", "settings"),
    page("targets", "/targets", "hosts"),
    ...(mayAdminister
      ? [
          page("tokens", "/settings/tokens", "settings"),
          page("configuration", "/settings/configuration", "settings"),
        ]
      : []),
  ];
}

/**
 * Returns two commands for each time range that matches: one shows the range, and one asks what changed in it. The ranges are the
 * named ones, or the search itself if it is a range such as `03:00-04:00`.
 */
function useTimeCommands(text: string): Command[] {
  const t = useMessages(timeMessages);
  const { pages } = useMessages(messages);
  const { navigate } = useRoute();
  const format = useFormat();
  const { zone, setRange } = useTimeRange();
  const nowMs = usePageTools().clock.now();
  const typed = rangeFromInput({ from: text, to: "now" }, nowMs, zone);
  const named = (["lastNight", "yesterday", "today"] as const).map((name) => ({
    label: t[name],
    range: namedRange(name, nowMs, zone),
  }));
  const ranges =
    typeof typed === "string"
      ? bestMatches(named, text, ({ label }) => label, MATCHES_MAX)
      : [{ label: t.range, range: typed }];
  return ranges.flatMap(({ label, range }): Command[] => {
    const interval = resolveRange(range, nowMs, zone);
    if (typeof interval === "string") return [];
    const detail = format.interval(interval);
    const findChanges = (): void => navigate("/changes", { ...range });
    return [
      { kind: "action", icon: "waiting", label, detail, run: () => setRange(range) },
      { kind: "view", icon: "changes", label: pages.changes, detail, run: findChanges },
    ];
  });
}
