import type { CopyProgress, GetRingResponse } from "@mon/proto";
import type { VNode } from "preact";
import { Columns } from "../common/columns.tsx";
import { formatCount, formatDuration, formatValue } from "../i18n/unit.ts";

/** What is being handed over, how far it is, and what waits. */
export function HandOver({ ring }: { ring: GetRingResponse }): VNode {
  const { pending, undrained, uncopied, copying, waiting, uncleared } = ring;
  return (
    <div class="card hand-over">
      <h3>Hand-over</h3>
      {pending === undefined ? (
        <p class="muted">No data is being handed over.</p>
      ) : (
        <>
          <p>
            {undrained.length > 0
              ? `The ring changes to epoch ${pending.epoch}. Writes under the old one are being finished by ${undrained.join(", ")}.`
              : `The ring changes to epoch ${pending.epoch}. What is theirs there has yet to come to ${uncopied.join(", ")}.`}
          </p>
          {copying.length > 0 && <Copying copying={copying} />}
        </>
      )}
      {waiting.length > 0 && <p>Waits for this: {waiting.join(", ")}.</p>}
      {uncleared.length > 0 && (
        <p class="muted">May hold still what is not theirs any more: {uncleared.join(", ")}.</p>
      )}
    </div>
  );
}

function Copying({ copying }: { copying: readonly CopyProgress[] }): VNode {
  return (
    <table>
      <Columns titles={["To", "Hours of hosts", "", "Bytes", "Rate", "Left"]} />
      <tbody>
        {copying.map(
          ({ nodeId, partitions, partitionsTotal, bytes, bytesPerSecond, leftMs, absent, isDone }) => (
            <tr key={nodeId}>
              <th scope="row">{nodeId}</th>
              <td>
                {formatCount(Number(partitions))} <small>of {formatCount(Number(partitionsTotal))}</small>
              </td>
              <td>
                <progress
                  max={Math.max(1, Number(partitionsTotal))}
                  value={isDone ? Math.max(1, Number(partitionsTotal)) : Number(partitions)}
                  aria-label={`What has come to ${nodeId}`}
                />
              </td>
              <td>{formatValue(Number(bytes), "bytes")}</td>
              <td>{formatValue(bytesPerSecond, "bytes/s")}</td>
              <td>
                {isDone ? "done" : leftMs === undefined ? "–" : formatDuration(Number(leftMs))}
                {absent.length > 0 && <small>waits for {absent.join(", ")}</small>}
              </td>
            </tr>
          ),
        )}
      </tbody>
    </table>
  );
}
