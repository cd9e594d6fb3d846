import type { VNode } from "preact";
import { useAnswer } from "../api/use-answer.ts";
import { formatInstant } from "../common/freshness.ts";
import { Missing } from "../common/missing.tsx";
import { formatCount } from "../i18n/unit.ts";
import { usePageTools } from "../shell/page-context.ts";

/** Silences that are listed; further ones are counted. */
const SHOWN_MAX = 50;
/** The broker asks its Alertmanagers each time. */
const INTERVAL_MS = 5_000;

/** The silences that have not ended, each with a way to end it; nothing while there is none. */
export function SilenceList({ onEnd }: { readonly onEnd: (id: string) => void }): VNode | null {
  const { broker, clock } = usePageTools();
  const answer = useAnswer("silences", (signal) => broker.silences(signal), INTERVAL_MS);
  if (answer === null) return null;
  const silences = answer.silences.filter(({ endsAtMs }) => endsAtMs > clock.now());
  const more = silences.length - SHOWN_MAX;
  return (
    <>
      <Missing of="The list of silences" missing={answer.problems} />
      {silences.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and the keyboard must get there
        <div class="card alerts silences" tabIndex={0} role="region" aria-label="Silences">
          <table>
            <thead>
              <tr>
                <th scope="col">Silenced</th>
                <th scope="col">Until</th>
                <th scope="col">By</th>
                <th scope="col">Action</th>
              </tr>
            </thead>
            <tbody>
              {silences.slice(0, SHOWN_MAX).map(({ id, matchers, endsAtMs, createdBy, comment }) => (
                <tr key={id}>
                  <td>
                    {matchers
                      .map(({ label, type, value }) => `${label}${type}${value}`)
                      .map((text) => (
                        <code key={text}>{text}</code>
                      ))}
                  </td>
                  <td>{formatInstant(Number(endsAtMs))}</td>
                  <td>
                    {createdBy}
                    {comment !== "" && <small>{comment}</small>}
                  </td>
                  <td>
                    <button type="button" onClick={() => onEnd(id)}>
                      End silence
                    </button>
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
          {more > 0 && <p class="nothing">{formatCount(more)} more.</p>}
        </div>
      )}
    </>
  );
}
