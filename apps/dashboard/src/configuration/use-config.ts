import { Code, ConnectError } from "@connectrpc/connect";
import { useState } from "preact/hooks";
import type { ConfigAnswer } from "../api/broker.ts";
import { usePoller } from "../api/use-poller.ts";
import { usePageTools } from "../shell/page-context.ts";

/** Each broker of the cluster is asked for its status. */
const INTERVAL_MS = 3_000;

/** What the page knows of the configuration. */
interface KnownConfig {
  /** The last answer; null before the first. */
  readonly answer: ConfigAnswer | null;
  /** Why the last question failed; null when it did not. */
  readonly failure: ConnectError | null;
  /** Asks again at once. */
  refresh(): void;
}

/** Follows the configuration. It stops when the token is not an admin's, since the broker audits each refusal. */
export function useConfig(): KnownConfig {
  const { broker } = usePageTools();
  const [answer, setAnswer] = useState<ConfigAnswer | null>(null);
  const [failure, setFailure] = useState<ConnectError | null>(null);
  const [round, setRound] = useState(0);
  const ask = async (signal: AbortSignal): Promise<void> => {
    try {
      const fresh = await broker.config(signal);
      if (signal.aborted) return;
      setAnswer(fresh);
      setFailure(null);
    } catch (error) {
      if (!signal.aborted) setFailure(ConnectError.from(error));
    }
  };
  usePoller(failure?.code === Code.PermissionDenied ? null : `config ${round}`, ask, () => INTERVAL_MS);
  return { answer, failure, refresh: () => setRound((last) => last + 1) };
}
