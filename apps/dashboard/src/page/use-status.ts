import { Code, ConnectError } from "@connectrpc/connect";
import type { StatusResponse } from "@mon/proto";
import { useState } from "preact/hooks";
import { usePoller } from "../api/use-poller.ts";
import { type IntakePoint, pointFromStatus, withPoint } from "../intake/intake-history.ts";
import { usePageTools } from "./page-context.ts";

/** How often the broker is asked how it is, in milliseconds. */
export const STATUS_INTERVAL_MS = 2_000;

/** What a broker answers that does not let the page in; the last after many wrong tokens. */
const refusals: ReadonlySet<Code> = new Set([
  Code.Unauthenticated,
  Code.PermissionDenied,
  Code.ResourceExhausted,
]);

/** What the page knows of the broker. */
export interface StatusView {
  /** Its last answer; null before the first. */
  readonly status: StatusResponse | null;
  /** When that came, by this machine's clock; null before the first. */
  readonly answeredAtMs: number | null;
  /** Whether the last question failed. */
  readonly failing: boolean;
  /** Why the broker does not let the page in; null while it does. */
  readonly refusal: string | null;
  readonly history: readonly IntakePoint[];
}

/** Asks the broker how it is, every two seconds. */
export function useStatus(): StatusView {
  const { broker, clock } = usePageTools();
  const [view, setView] = useState<StatusView>({
    status: null,
    answeredAtMs: null,
    failing: false,
    refusal: null,
    history: [],
  });
  const ask = async (signal: AbortSignal): Promise<void> => {
    try {
      const status = await broker.status(signal);
      clock.set(Number(status.timeMs));
      setView((before) => ({
        status,
        answeredAtMs: Date.now(),
        failing: false,
        refusal: null,
        history: withPoint(before.history, pointFromStatus(status)),
      }));
    } catch (error) {
      if (signal.aborted) return;
      const { code, rawMessage } = ConnectError.from(error);
      const isRefused = refusals.has(code);
      // Whatever else the cause, the page says that the broker does not answer, and asks again.
      setView((before) => ({ ...before, failing: true, refusal: isRefused ? rawMessage : null }));
    }
  };
  usePoller("status", ask, () => STATUS_INTERVAL_MS);
  return view;
}
