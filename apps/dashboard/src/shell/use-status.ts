import { Code, ConnectError } from "@connectrpc/connect";
import { AdminService, type StatusResponse } from "@mon/proto";
import { useEffect, useMemo, useState } from "preact/hooks";
import { browserDeps, Poller } from "../api/poller.ts";
import { isProxyRefusal, reloadForSignIn } from "../api/sign-in-proxy.ts";
import { useClient } from "../api/use-rpc.ts";
import { type IntakePoint, pointFromStatus, withPoint } from "../intake/intake-history.ts";
import { usePageTools } from "./page-context.ts";

/** How often the broker's status is requested, in milliseconds. */
export const STATUS_INTERVAL_MS = 2_000;
/** Without a response for this long, what the page shows is out of date. */
const OUTDATED_MS = 5_000;

/** The codes with which a broker refuses a token. The last one follows many wrong tokens. */
const refusals: ReadonlySet<Code> = new Set([
  Code.Unauthenticated,
  Code.PermissionDenied,
  Code.ResourceExhausted,
]);

interface Responses {
  /** The last response; null before the first. */
  readonly status: StatusResponse | null;
  /** When it arrived, by the browser's clock; null before the first. */
  readonly answeredAtMs: number | null;
  /** Whether the last request failed. */
  readonly failing: boolean;
  /** Why the broker refuses the page; null while it does not. */
  readonly refusal: string | null;
  /** Whether a sign-in proxy has refused the last request. */
  readonly isRefusedByProxy?: boolean;
  readonly history: readonly IntakePoint[];
}

/** What the page knows of the broker. */
export interface StatusView extends Responses {
  /** How long the broker has not responded, once that exceeds {@link OUTDATED_MS}; 0 until then, and null before the first response. */
  readonly silenceMs: number | null;
  readonly isOutdated: boolean;
}

/** Polls the broker's status. These requests never wait behind refreshes, because their delay would look like an outage. */
export function useStatus(): StatusView {
  const { clock, session } = usePageTools();
  const admin = useClient(AdminService);
  const [view, setView] = useState<Responses>({
    status: null,
    answeredAtMs: null,
    failing: false,
    refusal: null,
    history: [],
  });
  useEffect(() => {
    let hasReachedBroker = false;
    const task = async (signal: AbortSignal): Promise<void> => {
      try {
        const status = await admin.status({}, { signal });
        hasReachedBroker = true;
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
        const isRefusedByProxy = isProxyRefusal(error);
        // The broker counts each request with a revoked token as a guess. Signing in reloads the page.
        if (refusals.has(code) && session.header !== undefined) poller.stop();
        if (isRefusedByProxy) reloadForSignIn(hasReachedBroker);
        setView((before) => ({
          ...before,
          failing: true,
          isRefusedByProxy,
          refusal: refusals.has(code) ? rawMessage : null,
        }));
      }
    };
    const poller = new Poller({ task, intervalMs: () => STATUS_INTERVAL_MS }, browserDeps);
    poller.start();
    return () => poller.stop();
  }, [admin, clock]);
  const silenceMs = useSilence(view.answeredAtMs);
  return useMemo(() => ({ ...view, silenceMs, isOutdated: (silenceMs ?? 0) > 0 }), [view, silenceMs]);
}

/** Measures {@link StatusView.silenceMs}. Time in which the page was hidden does not count, because it sent no requests then. */
function useSilence(answeredAtMs: number | null): number | null {
  const [silence, setSilence] = useState({ answeredAtMs, ms: 0 });
  useEffect(() => {
    if (answeredAtMs === null) return;
    let sinceMs = answeredAtMs;
    const unsubscribe = browserDeps.onVisibilityChange(() => {
      sinceMs = Date.now();
    });
    const timer = setInterval(() => {
      if (!document.hidden && Date.now() - sinceMs > OUTDATED_MS)
        setSilence({ answeredAtMs, ms: Date.now() - answeredAtMs });
    }, 1_000);
    return () => {
      unsubscribe();
      clearInterval(timer);
    };
  }, [answeredAtMs]);
  if (answeredAtMs === null) return null;
  return silence.answeredAtMs === answeredAtMs ? silence.ms : 0;
}
