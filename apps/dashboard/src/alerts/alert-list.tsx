import { ConnectError } from "@connectrpc/connect";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Ago } from "../common/ago.tsx";
import { Missing } from "../common/missing.tsx";
import { formatCount, formatValue } from "../i18n/unit.ts";
import { usePageTools } from "../shell/page-context.ts";
import { Icon } from "../ui/icon.tsx";
import { AlertChart } from "./alert-chart.tsx";
import type { Alerts, FiringAlert } from "./alerts.ts";
import { SilenceList } from "./silence-list.tsx";

/** Alerts that are listed; further ones are counted. */
const SHOWN_MAX = 50;
const SILENCES = [
  ["1 hour", 3_600_000],
  ["12 hours", 43_200_000],
  ["1 day", 86_400_000],
  ["1 week", 604_800_000],
] as const;

/** The alerts that fire, each with a way to silence it, and the silences; nothing while none does. */
export function AlertList({ alerts: { firing, missing } }: { readonly alerts: Alerts }): VNode | null {
  const [problem, setProblem] = useState("");
  const { broker } = usePageTools();
  if (firing.length === 0) return null;
  const showOutcome = async (change: Promise<readonly string[]>): Promise<void> => {
    const problems = await change.catch((error) => [ConnectError.from(error).rawMessage]);
    setProblem(problems.length === 0 ? "" : `The broker says: ${problems.join("; ")}.`);
  };
  const more = firing.length - SHOWN_MAX;
  return (
    <section id="alerts" aria-labelledby="alerts-title">
      <div class="section-head">
        <h2 id="alerts-title">Alerts</h2>
        <span class="count">{formatCount(firing.length)} firing</span>
        <span role="status">{problem}</span>
      </div>
      <Missing of="The list" missing={missing} />
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and the keyboard must get there */}
      <div class="card alerts" tabIndex={0} role="region" aria-label="Alerts that fire">
        <table>
          <thead>
            <tr>
              <th scope="col">Severity</th>
              <th scope="col">Alert</th>
              <th scope="col">Since</th>
              <th scope="col" class="number">
                Value
              </th>
              <th scope="col">Labels</th>
              <th scope="col">Silence</th>
            </tr>
          </thead>
          <tbody>
            {firing.slice(0, SHOWN_MAX).map((alert) => (
              <AlertRow key={JSON.stringify(alert.labels)} alert={alert} onChange={showOutcome} />
            ))}
          </tbody>
        </table>
        {more > 0 && <p class="nothing">{formatCount(more)} more.</p>}
      </div>
      <SilenceList onEnd={(id) => void showOutcome(broker.endSilence(id))} />
    </section>
  );
}

interface AlertRowProps {
  readonly alert: FiringAlert;
  /** Gets the call that makes a silence. */
  readonly onChange: (change: Promise<readonly string[]>) => Promise<void>;
}

function AlertRow({ alert, onChange }: AlertRowProps): VNode {
  const { name, severity, level, summary, sinceMs, value, labels, isSilenced, runbookUrl } = alert;
  const { broker, clock } = usePageTools();
  const [hasChart, setHasChart] = useState(false);
  const others = Object.entries(labels).filter(([label]) => label !== "alertname" && label !== "severity");
  const silence = async (select: HTMLSelectElement): Promise<void> => {
    const forMs = Number(select.value);
    select.value = "";
    await onChange(broker.silence(labels, clock.now() + forMs));
  };
  const row = (
    <tr class={isSilenced ? "muted" : ""}>
      <td class={level}>
        <span>
          <Icon name={level} /> {severity || "none given"}
        </span>
      </td>
      <th scope="row">
        {runbookUrl === "" ? (
          name
        ) : (
          <a href={runbookUrl} target="_blank" rel="noreferrer" title="What to do">
            {name}
          </a>
        )}
        {summary !== "" && <small>{summary}</small>}
      </th>
      <td>
        <Ago atMs={sinceMs} nowMs={clock.now()} />
      </td>
      <td class="number">
        <button
          type="button"
          aria-expanded={hasChart}
          title="Its last hour"
          onClick={() => setHasChart(!hasChart)}
        >
          {Number.isNaN(value) ? "–" : formatValue(value, "none")}
        </button>
      </td>
      <td>
        {others.map(([label, text]) => (
          <code key={label}>
            {label}={text}
          </code>
        ))}
      </td>
      <td>
        {isSilenced ? (
          "silenced"
        ) : (
          <select aria-label={`Silence ${name}`} onChange={(event) => void silence(event.currentTarget)}>
            <option value="">for …</option>
            {SILENCES.map(([title, forMs]) => (
              <option key={title} value={forMs}>
                {title}
              </option>
            ))}
          </select>
        )}
      </td>
    </tr>
  );
  return (
    <>
      {row}
      {hasChart && (
        <tr>
          <td colSpan={6}>
            <AlertChart alert={alert} />
          </td>
        </tr>
      )}
    </>
  );
}
