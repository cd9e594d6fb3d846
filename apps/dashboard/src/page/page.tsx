import { HostState } from "@mon/proto";
import type { VNode } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { AlertList } from "../alerts/alert-list.tsx";
import { alertsFrom } from "../alerts/alerts.ts";
import type { AccessToken } from "../api/access-token.ts";
import type { Broker } from "../api/broker.ts";
import type { BrokerClock } from "../api/broker-clock.ts";
import { useAnswer } from "../api/use-answer.ts";
import { usePoller } from "../api/use-poller.ts";
import { Charts } from "../charts/charts.tsx";
import { Explorer } from "../charts/explorer.tsx";
import { useMetrics } from "../charts/use-metrics.ts";
import { Cluster } from "../cluster/cluster.tsx";
import { Configuration } from "../configuration/configuration.tsx";
import { ownChoice } from "../hosts/choice.ts";
import { type Fleet, fleetFrom } from "../hosts/fleet.ts";
import { ForceDown } from "../hosts/force-down.tsx";
import { HostCard } from "../hosts/host-card.tsx";
import { HostChanges } from "../hosts/host-changes.ts";
import { isFiltered } from "../hosts/host-query.ts";
import { Hosts } from "../hosts/hosts.tsx";
import { Scans } from "../hosts/scans.tsx";
import { useHostChanges } from "../hosts/use-host-changes.ts";
import { useHosts } from "../hosts/use-hosts.ts";
import { Intake } from "../intake/intake.tsx";
import { healthOf, OUTDATED_MS } from "./health.ts";
import { HealthLines } from "./health-line.tsx";
import { OutdatedBanner } from "./outdated-banner.tsx";
import { PageContext, usePageTools } from "./page-context.ts";
import { PageHead } from "./page-head.tsx";
import { type ThemeChoice, useTheme } from "./theme.ts";
import { TokenForm } from "./token-form.tsx";
import { usePageState } from "./use-page-state.ts";
import { useStatus } from "./use-status.ts";
import { Welcome } from "./welcome.tsx";

/** Each broker of the cluster is asked for all of its alerts. */
const ALERTS_INTERVAL_MS = 5_000;

/** What the page works with. */
interface PageProps {
  readonly broker: Broker;
  readonly token: AccessToken;
  readonly clock: BrokerClock;
}

/** The whole page. */
export function Page({ broker, token, clock }: PageProps): VNode {
  const { choice, theme, choose } = useTheme();
  const changes = useMemo(() => new HostChanges(() => performance.now()), []);
  const tools = useMemo(() => ({ broker, clock, changes, theme }), [broker, clock, changes, theme]);
  return (
    <PageContext.Provider value={tools}>
      <Contents token={token} themeChoice={choice} onThemeChoice={choose} />
    </PageContext.Provider>
  );
}

interface ContentsProps {
  readonly token: AccessToken;
  readonly themeChoice: ThemeChoice;
  readonly onThemeChoice: (choice: ThemeChoice) => void;
}

function Contents({ token, themeChoice, onThemeChoice }: ContentsProps): VNode {
  const [state, change] = usePageState();
  const { status, answeredAtMs, failing, refusal, history } = useStatus();
  const { broker, changes } = usePageTools();
  useHostChanges();
  const page = useHosts(state, () => change({ after: "" }));
  const fleetAnswer = useMemo(() => changes.answers(isCalm), [changes]);
  const fleet = useAnswer("fleet", (signal) =>
    fleetAnswer("", async () => fleetFrom(await broker.fleet(signal))),
  );
  const alerts = useAnswer(
    "alerts",
    async (signal) => alertsFrom(await broker.alerts(signal)),
    ALERTS_INTERVAL_MS,
  );
  const nowMs = useTime();
  const silenceMs = useSilence(answeredAtMs, nowMs);

  const own = useRef<readonly string[]>([]);
  if (page !== null) own.current = ownChoice(own.current, page.rows);
  const chosen = state.hosts.length > 0 ? state.hosts : own.current;
  const metrics = useMetrics(chosen);
  const health = healthOf({ status, silenceMs, failing, fleet, alerts, history });
  const outdated = silenceMs !== null && silenceMs > OUTDATED_MS;
  // A broker may have data of hosts that it has forgotten.
  const empty = page?.total === 0 && !isFiltered(state) && !status?.store?.hosts;

  const verdict = refusal === null ? health[0].verdict : "Token needed";
  useEffect(() => {
    document.title = `${verdict} · mon`;
  }, [verdict]);

  return (
    <>
      {/* biome-ignore lint/a11y/useValidAnchor: it leads somewhere; only the hash is not its to change */}
      <a class="skip" href="#hosts" onClick={skipToHosts}>
        Skip to the hosts
      </a>
      {outdated && answeredAtMs !== null && (
        <OutdatedBanner answeredAtMs={answeredAtMs} silenceMs={silenceMs} />
      )}
      <PageHead status={status} themeChoice={themeChoice} onThemeChoice={onThemeChoice} />
      <main tabIndex={-1} class={outdated ? "outdated" : ""}>
        {refusal === null ? <HealthLines health={health} /> : <TokenForm token={token} reason={refusal} />}
        {fleet !== null && fleet.alarm !== "" && <ForceDown />}
        {alerts !== null && <AlertList alerts={alerts} />}
        {empty && <Welcome origin={location.origin} />}
        {page !== null && !empty && (
          <>
            <Hosts
              page={page}
              fleet={fleet}
              state={state}
              change={change}
              chosen={chosen}
              outdated={outdated}
            />
            {state.opened !== "" && <HostCard id={state.opened} change={change} />}
            {chosen.length > 0 && (
              <>
                <Charts state={state} change={change} hosts={chosen} metrics={metrics} />
                <Explorer state={state} change={change} hosts={chosen} metrics={metrics} />
              </>
            )}
          </>
        )}
        {status !== null && <Scans />}
        {status !== null && <Cluster clusterId={status.clusterId} />}
        {status !== null && <Intake status={status} history={history} />}
        {status !== null && (
          <Configuration
            token={token}
            isOpen={state.showsConfig}
            onToggle={() => change({ showsConfig: !state.showsConfig })}
          />
        )}
      </main>
    </>
  );
}

/** While hosts are suspect an alarm may begin or end, without a change of a host. */
function isCalm({ byState }: Fleet): boolean {
  return !byState.has(HostState.SUSPECT);
}

/** Moves the focus without touching the URL's hash, which holds the page's state. */
function skipToHosts(event: Event): void {
  event.preventDefault();
  const target =
    document.querySelector<HTMLElement>("#hosts [role=grid]") ?? document.querySelector<HTMLElement>("main");
  target?.scrollIntoView({ block: "center" });
  target?.focus();
}

/** This machine's time, each second while the page can be seen. */
function useTime(): number {
  const [nowMs, setNowMs] = useState(Date.now);
  usePoller(
    "time",
    async () => setNowMs(Date.now()),
    () => 1_000,
  );
  return nowMs;
}

/** How long the broker has not answered while the page could be seen; null when it never has. */
function useSilence(answeredAtMs: number | null, nowMs: number): number | null {
  const visibleAtMs = useRef(0);
  useEffect(() => {
    const changed = (): void => {
      if (!document.hidden) visibleAtMs.current = Date.now();
    };
    document.addEventListener("visibilitychange", changed);
    return () => document.removeEventListener("visibilitychange", changed);
  }, []);
  if (answeredAtMs === null) return null;
  return Math.max(0, nowMs - Math.max(answeredAtMs, visibleAtMs.current));
}
