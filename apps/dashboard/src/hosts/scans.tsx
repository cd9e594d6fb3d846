import { type HostScan, ScanState } from "@mon/proto";
import type { VNode } from "preact";
import { useAnswer } from "../api/use-answer.ts";
import { formatCount, formatDuration } from "../i18n/unit.ts";
import { plural } from "../overview/health.ts";
import { usePageTools } from "../shell/page-context.ts";

/** A scan that is over is shown for so long. */
const SHOWN_MS = 600_000;

const ENDS: Partial<Readonly<Record<ScanState, string>>> = {
  [ScanState.DONE]: "Complete",
  [ScanState.CANCELLED]: "Was called off",
  [ScanState.FAILED]: "Failed",
};

/** Scans for agents that are under way, or have just ended: their progress, found hosts and refused hosts. */
export function Scans(): VNode | null {
  const { broker, clock } = usePageTools();
  const scans = useAnswer("scans", (signal) => broker.scans(signal));
  const shown = (scans ?? []).filter(
    ({ state, startedAtMs, tookMs }) =>
      state === ScanState.SCANNING || clock.now() - Number(startedAtMs + tookMs) < SHOWN_MS,
  );
  if (shown.length === 0) return null;
  return (
    <section id="scans" aria-labelledby="scans-title">
      <div class="section-head">
        <h2 id="scans-title">Scans</h2>
        <span class="count">for agents that listen</span>
      </div>
      <div class="scans">
        {shown.map((scan) => (
          <Scan key={scan.scanId} scan={scan} />
        ))}
      </div>
    </section>
  );
}

function Scan({ scan }: { scan: HostScan }): VNode {
  const { ranges, brokerId, state, looked, addresses, rejected, problem } = scan;
  const title =
    ranges.length > 3 ? `${ranges.slice(0, 3).join(", ")} and ${ranges.length - 3} more` : ranges.join(", ");
  return (
    <div class="card scan">
      <h3>{title}</h3>
      <progress
        max={Number(addresses) || 1}
        value={Number(looked)}
        aria-label={`How far the scan of ${title} is`}
      />
      <p>
        {formatCount(Number(looked))} <span class="muted">of {formatCount(Number(addresses))} addresses</span>{" "}
        · {howText(scan)} <span class="muted">by {brokerId}</span>
      </p>
      {state === ScanState.FAILED && problem !== "" && <p>{problem}</p>}
      <p>{foundText(scan)}</p>
      {rejected.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and the keyboard must get there
        <div class="scroll" tabIndex={0} role="region" aria-label="The last refused ones">
          <table>
            <tbody>
              {rejected.toReversed().map(({ address, reason }) => (
                <tr key={address}>
                  <th scope="row">{address}</th>
                  <td>{reason}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
    </div>
  );
}

function howText({ state, tookMs, remainingMs }: HostScan): string {
  const end = ENDS[state];
  if (end !== undefined) return `${end} in ${formatDuration(Number(tookMs))}`;
  return remainingMs === 0n ? "looking" : `${formatDuration(Number(remainingMs))} left`;
}

function foundText({ accepted, incompatible, foreign, notAgents }: HostScan): string {
  const turnedDown = [
    [incompatible, "of versions that this cluster does not speak with"],
    [foreign, "of another cluster"],
    [notAgents, "no agents"],
  ] as const;
  const parts = turnedDown.filter(([count]) => count > 0n).map(([count, what]) => `${count} ${what}`);
  const found = `${plural(Number(accepted), "agent")} found.`;
  return parts.length === 0 ? found : `${found} Turned down: ${parts.join(", ")}.`;
}
