import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useWidth } from "../charts/use-width.ts";
import { ConditionStatus } from "../hosts/condition-status.tsx";
import { conditionOf, currentValue, type FleetHost, type FleetUsage, RESOURCES } from "../hosts/fleet.ts";
import { pathOf } from "../shell/route.ts";
import { useRoute } from "../shell/router.ts";
import type { Shading } from "./map-shades.ts";
import { useWording } from "./use-wording.ts";

interface MapCellsProps {
  readonly title: string;
  readonly hosts: readonly FleetHost[];
  readonly usage: FleetUsage | undefined;
  readonly shading: Shading;
  /** The distance between cells. */
  readonly pitchPx: number;
  /** The element that explains the keys. */
  readonly hintId: string;
}

/** The same as in the style sheet. */
const TOOLTIP_WIDTH_PX = 200;

/**
 * The cells of one group. They are one path for each colour, so that 10,000 hosts need only a few elements. The group is one link,
 * which leads to the host that the pointer or the arrow keys have chosen.
 */
export function MapCells({ title, hosts, usage, shading, pitchPx, hintId }: MapCellsProps): VNode {
  const { hostText, format } = useWording();
  const { href } = useRoute();
  const [ref, widthPx] = useWidth<HTMLDivElement>();
  const [index, setIndex] = useState(-1);
  const columns = Math.max(1, Math.floor(widthPx / pitchPx));
  const sizePx = pitchPx - Math.ceil(pitchPx / 8);
  const paths = useMemo(
    () => (widthPx === 0 ? [] : pathsOf(hosts, shading, { columns, pitchPx, sizePx })),
    [hosts, shading, columns, pitchPx],
  );
  const host = hosts[index];
  const [x, y] = [(index % columns) * pitchPx, Math.floor(index / columns) * pitchPx];
  const name =
    host === undefined
      ? `${title}: ${hostText.count(hosts.length)}`
      : `${host.key}: ${shading.shadeOf(host).label}`;

  const point = ({ clientX, clientY }: PointerEvent): void => {
    const { left, top } = ref.current!.getBoundingClientRect();
    const column = Math.floor((clientX - left) / pitchPx);
    setIndex(column < columns ? Math.floor((clientY - top) / pitchPx) * columns + column : -1);
  };
  const press = (event: KeyboardEvent): void => {
    const moves: Readonly<Record<string, number>> = {
      ArrowLeft: -1,
      ArrowRight: 1,
      ArrowUp: -columns,
      ArrowDown: columns,
      Home: -hosts.length,
      End: hosts.length,
    };
    const move = moves[event.key];
    if (move === undefined) return;
    event.preventDefault();
    setIndex(Math.max(0, Math.min(hosts.length - 1, index + move)));
  };
  return (
    <div ref={ref} class="overview-cells">
      <a
        href={href(host === undefined ? "/hosts" : pathOf("hosts", host.key))}
        aria-describedby={hintId}
        onPointerMove={point}
        onPointerDown={point}
        // With touch, `pointerleave` fires before the click, so only a mouse clears the choice.
        onPointerLeave={({ pointerType }) => pointerType === "mouse" && setIndex(-1)}
        onFocus={({ currentTarget }) => currentTarget.matches(":focus-visible") && setIndex(0)}
        onBlur={() => setIndex(-1)}
        onKeyDown={press}
      >
        <span class="hidden">{name}</span>
        <svg
          width="100%"
          height={widthPx === 0 ? 0 : Math.ceil(hosts.length / columns) * pitchPx}
          aria-hidden="true"
        >
          {paths}
          {host !== undefined && <rect class="overview-chosen" x={x} y={y} width={sizePx} height={sizePx} />}
        </svg>
      </a>
      {host !== undefined && (
        <div
          class="overview-tooltip"
          aria-hidden="true"
          style={{
            left: `${Math.max(0, Math.min(x, widthPx - TOOLTIP_WIDTH_PX))}px`,
            top: `${y + pitchPx + 4}px`,
          }}
        >
          <strong>{host.key}</strong>
          <ConditionStatus condition={conditionOf(host)} />
          {host.criticalAlerts?.slice(0, 3).map((alert) => (
            <p key={alert}>{alert}</p>
          ))}
          {RESOURCES.map((resource) => (
            <p key={resource}>
              <span class="muted">{hostText.resources[resource]}</span>
              {format.value(currentValue(host, usage, resource), resource === "load" ? "none" : "ratio")}
            </p>
          ))}
        </div>
      )}
    </div>
  );
}

function pathsOf(
  hosts: readonly FleetHost[],
  { shades, shadeOf }: Shading,
  { columns, pitchPx, sizePx }: { columns: number; pitchPx: number; sizePx: number },
): VNode[] {
  const cells = new Map(shades.map((shade) => [shade, ""]));
  const inset = sizePx * 0.3;
  const length = sizePx - 2 * inset;
  let marks = "";
  for (const [index, host] of hosts.entries()) {
    const [x, y] = [(index % columns) * pitchPx, Math.floor(index / columns) * pitchPx];
    const shade = shadeOf(host);
    cells.set(shade, `${cells.get(shade)}M${x} ${y}h${sizePx}v${sizePx}h-${sizePx}z`);
    if (shade.mark === "dash") marks += `M${x + inset} ${y + sizePx / 2}h${length}`;
    if (shade.mark === "bang")
      marks += `M${x + sizePx / 2} ${y + sizePx / 4}v${sizePx * 0.3}m0 ${sizePx * 0.14}v${sizePx * 0.08}`;
    if (shade.mark === "cross")
      marks += `M${x + inset} ${y + inset}l${length} ${length}m0 -${length}l-${length} ${length}`;
  }
  return [
    ...Array.from(cells, ([{ name, label }, d]) => (
      <path key={label} class={`overview-shade-${name}`} d={d} />
    )),
    <path key="marks" class="overview-marks" stroke-width={sizePx / 12} d={marks} />,
  ];
}
