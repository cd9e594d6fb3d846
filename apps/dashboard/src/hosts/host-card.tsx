import {
  type GetHostResponse,
  type HostCheck,
  type HostMaintenance,
  HostState,
  type HostTransition,
  type WatchedHost,
} from "@mon/proto";
import type { VNode } from "preact";
import { useEffect, useMemo, useRef } from "preact/hooks";
import { useAnswer } from "../api/use-answer.ts";
import { Ago } from "../common/ago.tsx";
import { Columns } from "../common/columns.tsx";
import { Fact } from "../common/facts.tsx";
import { formatAge, formatInstant } from "../common/freshness.ts";
import { formatDuration, formatValue } from "../i18n/unit.ts";
import { usePageTools } from "../shell/page-context.ts";
import { Icon } from "../ui/icon.tsx";
import { CheckStrip, checksText, faceOfCheck } from "./check-strip.tsx";
import { HOST_SOURCES } from "./host-source.ts";
import { faceOfState } from "./host-state.ts";
import type { PageState } from "./page-state.ts";

interface HostCardProps {
  /** Its id, or its address in brackets. */
  readonly id: string;
  readonly change: (change: Partial<PageState>) => void;
}

/** All that is known of one host: checks, changes of its state with reasons, the broker that watches it, its address. */
export function HostCard({ id, change }: HostCardProps): VNode {
  const { broker, changes } = usePageTools();
  const hostAnswer = useMemo(() => changes.answers<GetHostResponse>(), [changes]);
  const answer = useAnswer(id, (signal) => hostAnswer(id, () => broker.host(id, signal)));
  const card = useRef<HTMLElement>(null);
  useEffect(() => card.current?.scrollIntoView({ block: "nearest" }), [id, answer === null]);
  return (
    <section id="host" class="card host-card" ref={card} aria-labelledby="host-title">
      <div class="host-title">
        <h3 id="host-title">{id}</h3>
        <button type="button" title={`Close ${id}`} onClick={() => change({ opened: "" })}>
          <Icon name="close" />
          <span class="hidden">Close {id}</span>
        </button>
      </div>
      {answer?.host === undefined ? (
        <p class="muted">Nothing is known of this host yet.</p>
      ) : (
        <Known answer={answer} host={answer.host} onLabel={(search) => change({ search, after: "" })} />
      )}
    </section>
  );
}

interface KnownProps {
  readonly answer: GetHostResponse;
  readonly host: WatchedHost;
  readonly onLabel: (label: string) => void;
}

function Known({ answer, host, onLabel }: KnownProps): VNode {
  const { clock } = usePageTools();
  const nowMs = clock.now();
  const { checks, transitions } = answer;
  const { word, level } = faceOfState(host.state);
  const reason = host.lastTransition?.reason;
  return (
    <>
      <p class={`state ${level}`}>
        <Icon name={level} />
        <span>
          <span class="word">{word}</span> for {formatDuration(Math.max(0, nowMs - Number(host.sinceMs)))}
          {reason !== undefined && `: ${reason}`}.
        </span>
      </p>
      <dl class="host-facts">
        <Fact name="Watched by">{host.brokerId || "No broker"}</Fact>
        <Fact name="Known by">{sourcesText(host)}</Fact>
        <Fact name="Last heartbeat">{ageText(host.lastHeartbeatMs, nowMs)}</Fact>
        {host.addresses.length > 0 && <Fact name="Address">{host.addresses.toReversed().join(", ")}</Fact>}
        {host.agentVersion !== "" && <Fact name="Agent">{host.agentVersion}</Fact>}
        {Object.keys(host.labels).length > 0 && (
          <Fact name="Labels">
            {Object.entries(host.labels).map(([name, value]) => (
              <button
                key={name}
                type="button"
                class="link"
                title="Hosts with this label"
                onClick={() => onLabel(`${name}=${value}`)}
              >
                {name}={value}
              </button>
            ))}
          </Fact>
        )}
        {host.maintenance !== undefined && (
          <Fact name="In maintenance">{maintenanceText(host.maintenance)}</Fact>
        )}
      </dl>
      {checks.length === 0 ? (
        <p class="muted">It has no checks: its state follows from heartbeats.</p>
      ) : (
        <>
          <figure>
            <CheckStrip points={host.strip} nowMs={nowMs} />
            <figcaption class="muted">{checksText({ points: host.strip, nowMs })}</figcaption>
          </figure>
          <Checks checks={checks} nowMs={nowMs} />
        </>
      )}
      <Transitions transitions={transitions} nowMs={nowMs} />
    </>
  );
}

function maintenanceText({ untilMs, by, reason }: HostMaintenance): string {
  const until =
    untilMs === 0n ? "Until it is ended" : `Until ${formatInstant(Number(untilMs)).slice(0, 16)} UTC`;
  return `${until}, by ${by}${reason === "" ? "" : `: ${reason}`}`;
}

function Checks({ checks, nowMs }: { checks: readonly HostCheck[]; nowMs: number }): VNode {
  return (
    <table>
      <Columns titles={["Check", "Result", "When", "Took", "It said"]} />
      <tbody>
        {checks.map(({ checkId, lastStatus, lastAtMs, lastDurationMs, output }) => {
          const { word, level } = faceOfCheck(lastStatus);
          return (
            <tr key={checkId}>
              <th scope="row">{checkId}</th>
              <td>
                <span class={`state ${level}`}>
                  <Icon name={level} /> <span class="word">{word}</span>
                </span>
              </td>
              <td>{ageText(lastAtMs, nowMs)}</td>
              <td>{lastAtMs === 0n ? "–" : formatValue(lastDurationMs, "milliseconds")}</td>
              <td class="said">{output || "–"}</td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}

function Transitions({
  transitions,
  nowMs,
}: {
  transitions: readonly HostTransition[];
  nowMs: number;
}): VNode {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and the keyboard must get there
    <div class="scroll" tabIndex={0} role="region" aria-label="Changes of its state">
      <table>
        <Columns titles={["Changed", "State", "Why"]} />
        <tbody>
          {transitions.toReversed().map(({ seq, atMs, from, to, reason, evidence }) => (
            <tr key={`${seq} ${atMs}`}>
              <th scope="row">
                <Ago atMs={Number(atMs)} nowMs={nowMs} />
              </th>
              <td>
                {from !== HostState.UNSPECIFIED && `${faceOfState(from).word} → `}
                <strong>{faceOfState(to).word}</strong>
              </td>
              <td class="said">
                {reason}
                {evidence !== "" && <small>{evidence}</small>}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function sourcesText({ sources }: WatchedHost): string {
  const known = [...HOST_SOURCES.values()].filter(({ source }) => sources.includes(source));
  return known.map(({ text }) => text).join(", ") || "–";
}

function ageText(instantMs: bigint, nowMs: number): string {
  return instantMs === 0n ? "–" : formatAge(Number(instantMs), nowMs);
}
