import { useState } from "preact/hooks";
import { usePoller } from "./use-poller.ts";

const INTERVAL_MS = 2_000;

/**
 * The broker's last answer to a question; null before the first. The head of the page shows that the broker does not answer,
 * where its status is asked for: here the last answer stays.
 *
 * @param key - what the question is about, without which another question's answer would be shown; null to ask nothing
 * @param intervalMs - from an answer to the next question; two seconds by default
 */
export function useAnswer<T>(
  key: string | null,
  ask: (signal: AbortSignal) => Promise<T>,
  intervalMs: number = INTERVAL_MS,
): T | null {
  const [known, setKnown] = useState<{ readonly key: string; readonly answer: T } | null>(null);
  const task = async (signal: AbortSignal): Promise<void> => {
    try {
      const answer = await ask(signal);
      if (key !== null && !signal.aborted) setKnown({ key, answer });
    } catch {
      // As above.
    }
  };
  usePoller(key, task, () => intervalMs);
  return known !== null && known.key === key ? known.answer : null;
}
