import { ConnectError } from "@connectrpc/connect";
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { usePageTools } from "../shell/page-context.ts";
import { browserDeps, Poller } from "./poller.ts";

/** The state of a query. After a failed refresh, `data` keeps the last response beside the error. */
export interface Query<T> {
  readonly data: T | undefined;
  readonly error: ConnectError | undefined;
  /** Whether the first response for the current key is still outstanding. */
  readonly isLoading: boolean;
  /** Sends the request again at once, for example after a change. */
  readonly reload: () => void;
}

export interface QueryOptions {
  /** The time from a response to the next request; null to load only once. The default is 10 s. */
  readonly intervalMs?: number | null;
  /** Whether the data of the previous key stays until the new data arrives, as while the user types a filter. */
  readonly keepsPrevious?: boolean;
  /** How long a new key must stay unchanged before the request is sent. */
  readonly debounceMs?: number;
}

interface Outcome<T> {
  readonly key: string;
  readonly data: T | undefined;
  readonly error: ConnectError | undefined;
}

const INTERVAL_MS = 10_000;

/**
 * Loads data while the component is mounted and the page is visible. The first request for a key is sent at once, and refreshes
 * go through the page's scheduler.
 *
 * @param key - identifies the request; a new key cancels the old request, and null sends none
 * @param load - must pass the signal to every call that it makes
 */
export function useQuery<T>(
  key: string | null,
  load: (signal: AbortSignal) => Promise<T>,
  options: QueryOptions = {},
): Query<T> {
  const { intervalMs = INTERVAL_MS, keepsPrevious = false, debounceMs = 0 } = options;
  const { scheduler } = usePageTools().connection;
  const [outcome, setOutcome] = useState<Outcome<T> | null>(null);
  const [reloads, setReloads] = useState(0);
  const latest = useRef({ load, intervalMs });
  latest.current = { load, intervalMs };
  const isOnce = intervalMs === null;

  useEffect(() => {
    if (key === null) return;
    const task = async (signal: AbortSignal): Promise<void> => {
      try {
        const data = await latest.current.load(signal);
        if (!signal.aborted) setOutcome({ key, data, error: undefined });
      } catch (thrown) {
        const error = ConnectError.from(thrown);
        if (!signal.aborted)
          setOutcome((last) => ({ key, data: last?.key === key ? last.data : undefined, error }));
      }
      if (isOnce) poller.stop();
      scheduler.deprioritise(signal);
    };
    const poller = new Poller(
      { task, intervalMs: () => latest.current.intervalMs ?? INTERVAL_MS },
      browserDeps,
    );
    const timer = setTimeout(() => poller.start(), debounceMs);
    return () => {
      clearTimeout(timer);
      poller.stop();
    };
  }, [key, reloads, isOnce]);

  const reload = useCallback(() => setReloads((count) => count + 1), []);
  const current = outcome?.key === key ? outcome : null;
  return {
    data: (current ?? (keepsPrevious && key !== null ? outcome : null))?.data,
    error: current?.error,
    isLoading: key !== null && current === null,
    reload,
  };
}
