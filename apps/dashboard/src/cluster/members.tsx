import type { VNode } from "preact";
import { Ago } from "../common/ago.tsx";
import { formatCount, formatValue } from "../i18n/unit.ts";
import { usePageTools } from "../shell/page-context.ts";
import type { HealthLevel } from "../ui/health-level.ts";
import { Icon, type IconName } from "../ui/icon.tsx";
import type { MemberRow } from "./member-row.ts";
import { formatShare } from "./ring-picture.tsx";

interface MembersProps {
  readonly rows: readonly MemberRow[];
  readonly colours: ReadonlyMap<string, number>;
}

const ICONS: Readonly<Record<HealthLevel, IconName>> = {
  good: "good",
  waiting: "waiting",
  warning: "warning",
  bad: "bad",
};

const TITLES = [
  "Broker",
  "State",
  "Last heartbeat",
  "Share",
  "Raft",
  "Behind",
  "Zone",
  "Version",
  "Addresses",
];

/** The brokers of the cluster. */
export function Members({ rows, colours }: MembersProps): VNode {
  const { clock } = usePageTools();
  const nowMs = clock.now();
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and the keyboard must get there
    <div class="card members" tabIndex={0} role="region" aria-label="Members">
      <table>
        <thead>
          <tr>
            {TITLES.map((title) => (
              <th key={title} scope="col" class={title === "Share" || title === "Behind" ? "number" : ""}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={row.nodeId} id={`member-${row.nodeId}`}>
              <th scope="row">
                <span class={`dot line-${colours.get(row.nodeId) ?? 8}`} /> {row.nodeId}
                {row.isSelf && <small>this broker</small>}
              </th>
              <td>
                <span class={`state ${row.level}`}>
                  <Icon name={ICONS[row.level]} /> {row.state}
                </span>
                <small>
                  <Ago atMs={row.sinceMs} nowMs={nowMs} />
                </small>
              </td>
              <td class="heartbeat">{row.heartbeat}</td>
              <td class="number">
                {row.share === null ? "–" : <data value={row.share}>{formatShare(row.share)}</data>}
                {row.weight !== 1 && <small>weight {formatValue(row.weight, "none")}</small>}
              </td>
              <td>{row.part}</td>
              <td class="number">
                {row.behind === null ? "–" : <data value={row.behind}>{formatCount(row.behind)}</data>}
                {row.sending !== "" && <small>{row.sending}</small>}
              </td>
              <td>{row.zone || "–"}</td>
              <td>{row.version}</td>
              <td>
                {row.agentAddress}
                <small>{row.peerAddress}</small>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
