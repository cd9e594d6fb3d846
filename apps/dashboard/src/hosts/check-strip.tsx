import { type CheckPoint, CheckStatus } from "@mon/proto";
import type { VNode } from "preact";
import { formatAge } from "../common/freshness.ts";
import { plural } from "../overview/health.ts";
import type { HealthLevel } from "../ui/health-level.ts";

/** How the result of a check is shown. */
export interface CheckFace {
  readonly word: string;
  readonly level: HealthLevel;
}

const FACES: Readonly<Record<CheckStatus, CheckFace>> = {
  [CheckStatus.UNSPECIFIED]: { word: "not known", level: "waiting" },
  [CheckStatus.PASSING]: { word: "passed", level: "good" },
  [CheckStatus.WARNING]: { word: "warned", level: "warning" },
  [CheckStatus.CRITICAL]: { word: "failed", level: "bad" },
};

/** How the result of a check is shown; a newer broker may have more of them. */
export function faceOfCheck(status: CheckStatus): CheckFace {
  return FACES[status] ?? FACES[CheckStatus.UNSPECIFIED];
}

/** Places in the strip: as many checks as brokers remember of a host. */
const CHECKS = 60;
const BAR_HEIGHTS = new Map([
  [CheckStatus.PASSING, 5],
  [CheckStatus.WARNING, 9],
  [CheckStatus.CRITICAL, 14],
]);

interface CheckStripProps {
  /** The oldest first. */
  readonly points: readonly CheckPoint[];
  /** The broker's clock. */
  readonly nowMs: number;
}

/** The last checks of a host, the newest on the right: a bar for each, the higher the worse. */
export function CheckStrip({ points, nowMs }: CheckStripProps): VNode {
  const text = checksText({ points, nowMs });
  const first = CHECKS - points.length;
  return (
    <svg class="strip" viewBox={`0 0 ${2 * CHECKS} 14`} role="img" aria-label={text}>
      <title>{text}</title>
      <path class="ground" d={`M0 13.5h${2 * CHECKS}`} />
      {[...BAR_HEIGHTS].map(([status, height]) => {
        const bars = points.map((point, i) =>
          point.status === status ? `M${2 * (first + i) + 1} 14v-${height}` : "",
        );
        return <path key={status} class={faceOfCheck(status).level} d={bars.join("")} />;
      })}
    </svg>
  );
}

/** How many of the last checks failed, and when the latest of them did. */
export function checksText({ points, nowMs }: CheckStripProps): string {
  const failed = points.filter(({ status }) => status === CheckStatus.CRITICAL);
  const latest = failed.at(-1);
  const when = latest === undefined ? "" : `, the latest ${formatAge(Number(latest.atMs), nowMs)}`;
  return `${failed.length} of ${plural(points.length, "check")} failed${when}`;
}
