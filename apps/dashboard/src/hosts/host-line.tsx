import type { VNode } from "preact";
import { lineStyle } from "../charts/palette.ts";
import { Ago } from "../common/ago.tsx";
import { type Freshness, formatInstant } from "../common/freshness.ts";
import { formatDuration, formatValue, unitOfMetric } from "../i18n/unit.ts";
import { Icon, type IconName } from "../ui/icon.tsx";
import { CheckStrip } from "./check-strip.tsx";
import type { HostRow } from "./host.ts";
import { faceOfState } from "./host-state.ts";

interface HostLineProps {
  readonly row: HostRow;
  /** Its place on the page, from 0. */
  readonly index: number;
  readonly active: boolean;
  /** Whether what is known of it is shown below. */
  readonly opened: boolean;
  /** Its place among the hosts in the charts; negative when it is not shown there. */
  readonly place: number;
  /** The broker's clock. */
  readonly nowMs: number;
  /** Whether its freshness is unknown. */
  readonly outdated: boolean;
  readonly onClick: () => void;
  readonly onOpen: () => void;
}

const FRESHNESS: Readonly<Record<Freshness, { icon: IconName; text: string }>> = {
  fresh: { icon: "good", text: "Fresh" },
  stale: { icon: "warning", text: "Stale" },
  silent: { icon: "bad", text: "Silent" },
  never: { icon: "waiting", text: "No data yet" },
};

const UNKNOWN = { icon: "waiting", text: "Seen" } as const;

/** One host in the table. */
export function HostLine(props: HostLineProps): VNode {
  const { row, index, active, opened, place, nowMs, outdated, onClick, onOpen } = props;
  const shown = place >= 0;
  const { icon, text } = outdated ? UNKNOWN : FRESHNESS[row.freshness];
  return (
    <div
      role="row"
      id={`host-${row.id}`}
      class={`row ${row.freshness}${active ? " active" : ""}${opened ? " opened" : ""}`}
      aria-rowindex={index + 2}
      aria-selected={shown}
      onClick={onClick}
    >
      <span role="gridcell" class="cell chip">
        <span class={shown ? `box line-${lineStyle(place).colour}` : "box"}>
          {shown && <Icon name="chosen" />}
        </span>
      </span>
      <span role="rowheader" class="cell host" title={row.id}>
        {row.id}
      </span>
      <StateCells row={row} nowMs={nowMs} />
      <span role="gridcell" class={`cell seen ${row.freshness}`}>
        <Icon name={icon} />
        <span class="text">{text}</span>
        {row.lastSeenMs > 0 && <Ago atMs={row.lastSeenMs} nowMs={nowMs} />}
      </span>
      {row.recent.length > 0 ? <RecentCell row={row} /> : <VitalCells row={row} />}
      <span role="gridcell" class="cell more">
        <button
          type="button"
          tabIndex={-1}
          aria-expanded={opened}
          title={`${opened ? "Close" : "Open"} ${row.id}: checks, and how its state changed`}
          onClick={(event) => {
            event.stopPropagation();
            onOpen();
          }}
        >
          <Icon name="open" />
          <span class="hidden">Details of {row.id}</span>
        </button>
      </span>
    </div>
  );
}

/** How a host is, for how long, what its last checks found, and why; or that it is in maintenance. */
function StateCells({ row, nowMs }: { row: HostRow; nowMs: number }): VNode {
  const { state, sinceMs, strip, lastTransition, maintenance } = row.watched;
  const { word, level } = faceOfState(state);
  const isMaintained = maintenance !== undefined;
  const why = isMaintained
    ? `in maintenance${maintenance.reason === "" ? "" : `: ${maintenance.reason}`}`
    : (lastTransition?.reason ?? "");
  const since = Number(sinceMs);
  return (
    <>
      <span role="gridcell" class={`cell state ${isMaintained ? "maintained" : level}`}>
        <Icon name={isMaintained ? "maintenance" : level} />
        <span class="word">{word}</span>
      </span>
      <span role="gridcell" class="cell since" title={`Since ${formatInstant(since)}`}>
        {formatDuration(Math.max(0, nowMs - since))}
      </span>
      <span role="gridcell" class="cell checks">
        {strip.length > 0 && <CheckStrip points={strip} nowMs={nowMs} />}
      </span>
      <span
        role="gridcell"
        class="cell why"
        title={[why, lastTransition?.evidence].filter(Boolean).join(": ")}
      >
        {why}
      </span>
    </>
  );
}

function VitalCells({ row }: { row: HostRow }): VNode {
  const { cpu, memory, disk, load } = row.vitals;
  return (
    <>
      <Share id="cpu" label="CPU" value={cpu} />
      <Share id="memory" label="Mem" value={memory} />
      <Share id="disk" label="Disk" value={disk} />
      <span role="gridcell" class="cell load">
        <span class="label">Load</span>
        <data value={load}>{load === undefined ? "–" : load.toFixed(2)}</data>
      </span>
    </>
  );
}

interface ShareProps {
  readonly id: string;
  readonly label: string;
  readonly value: number | undefined;
}

/** A part of a whole, with a bar. */
function Share({ id, label, value }: ShareProps): VNode {
  const part = Math.min(1, Math.max(0, value ?? 0));
  const level = part >= 0.9 ? "high" : "";
  return (
    <span role="gridcell" class={`cell share ${id}`}>
      <span class="label">{label}</span>
      <data value={value}>{formatValue(value, "ratio")}</data>
      {value !== undefined && (
        <span class={`meter ${level}`} aria-hidden="true">
          <span style={{ width: `${part * 100}%` }} />
        </span>
      )}
    </span>
  );
}

/** The newest metrics of a host that reports none of the figures in the columns. */
function RecentCell({ row }: { row: HostRow }): VNode {
  return (
    <span role="gridcell" class="cell recent" aria-colspan={4}>
      {row.recent.map(({ name, value }) => (
        <span key={name}>
          {name} <data value={value}>{formatValue(value, unitOfMetric(name))}</data>
        </span>
      ))}
    </span>
  );
}
