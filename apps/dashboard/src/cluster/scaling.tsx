import { type GetScalingResponse, type ScalingAction, type ScalingDecision, ScalingPause } from "@mon/proto";
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { useAnswer } from "../api/use-answer.ts";
import { HistoryChart } from "../charts/history-chart.tsx";
import { Ago } from "../common/ago.tsx";
import { Columns } from "../common/columns.tsx";
import { formatDuration } from "../i18n/unit.ts";
import { usePageTools } from "../shell/page-context.ts";
import { signalText, whyOf } from "./scaling-decision.ts";

/** The broker asks its provider what runs, which may be an API that counts its callers. */
const INTERVAL_MS = 10_000;

const PAUSES: Readonly<Record<ScalingPause, string>> = {
  [ScalingPause.UNSPECIFIED]: "",
  [ScalingPause.IN]: "Paused: none is removed.",
  [ScalingPause.OUT]: "Paused: none is added.",
  [ScalingPause.ALL]: "Paused: none is added or removed.",
};

/** The wanted number of brokers with its reasons, and brokers that are added or removed; nothing where the cluster does not scale by itself. */
export function Scaling(): VNode | null {
  const { broker, clock } = usePageTools();
  const answer = useAnswer("scaling", (signal) => broker.scaling(signal), INTERVAL_MS);
  const points = useMemo(() => pointsOf(answer?.decisions ?? [], clock.now()), [answer]);
  if (answer === null || answer.scaling.provider === "") return null;
  const { pause, actions, orphans, problem } = answer.scaling;
  return (
    <div class="scaling">
      <HistoryChart
        title="Brokers wanted"
        unit="none"
        points={points}
        lines={[{ name: "", value: ({ desired }) => desired }]}
        isStepped
      />
      <div class="card decisions">
        <h3>Scaling</h3>
        <p class="muted">
          {rangeText(answer.scaling)} {PAUSES[pause]}
        </p>
        {actions.map((action) => (
          <p key={action.key}>{actionText(action, clock.now())}</p>
        ))}
        {orphans.map((nodeId) => (
          <p key={nodeId}>{nodeId} runs and is no member: it is starting, or was left behind.</p>
        ))}
        {problem !== "" && <p>What adds and removes brokers does not answer: {problem}.</p>}
        <Decisions decisions={answer.decisions} nowMs={clock.now()} />
      </div>
    </div>
  );
}

interface DecisionsProps {
  /** The newest first. */
  readonly decisions: readonly ScalingDecision[];
  readonly nowMs: number;
}

function Decisions({ decisions, nowMs }: DecisionsProps): VNode {
  if (decisions.length === 0) return <p class="muted">Nothing was decided yet.</p>;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and the keyboard must get there
    <div class="scroll" tabIndex={0} role="region" aria-label="Decisions about the number of brokers">
      <table>
        <Columns titles={["When", "Brokers", "Why"]} />
        <tbody>
          {decisions.map((decision) => {
            const { current, desired, proposals } = decision;
            const atMs = Number(decision.atMs);
            return (
              <tr key={atMs}>
                <th scope="row">
                  <Ago atMs={atMs} nowMs={nowMs} />
                </th>
                <td>{current === desired ? current : `${current} → ${desired}`}</td>
                <td>
                  {whyOf(decision)}
                  <small>{proposals.map(signalText).join(" · ")}</small>
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

/** Decisions as points of a chart, the last of which holds until now. */
function pointsOf(decisions: readonly ScalingDecision[], nowMs: number) {
  const points = decisions.map(({ atMs, desired }) => ({ timeMs: Number(atMs), desired }));
  const [last] = points;
  return last === undefined ? [] : [...points.reverse(), { ...last, timeMs: Math.max(nowMs, last.timeMs) }];
}

function rangeText({ minBrokers, maxBrokers, manual, provider }: GetScalingResponse): string {
  return manual === 0
    ? `${minBrokers} to ${maxBrokers} brokers, as the load asks for, by ${provider}.`
    : `${manual} brokers, set manually, by ${provider}.`;
}

function actionText({ nodeId, isRemoval, state, sinceMs, failure }: ScalingAction, nowMs: number): string {
  const since = formatDuration(Math.max(0, nowMs - Number(sinceMs)));
  const went = failure === "" ? "" : ` Last problem: ${failure}.`;
  return `${nodeId} ${isRemoval ? "goes" : "comes"}: ${state} for ${since}.${went}`;
}
