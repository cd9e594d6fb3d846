import { Code, ConnectError } from "@connectrpc/connect";
import { type AlertRule, AlertService, type ReplayRuleResponse } from "@mon/proto";
import { useEffect, useRef, useState } from "preact/hooks";
import { useClient } from "../api/use-rpc.ts";
import type { Interval } from "../time/time-range.ts";

export type ReplayState =
  | { readonly phase: "idle" }
  | { readonly phase: "running"; readonly share: number }
  | { readonly phase: "done"; readonly interval: Interval; readonly result: ReplayRuleResponse }
  | { readonly phase: "failed"; readonly error: ConnectError };

export interface Replay {
  readonly state: ReplayState;
  /** Cancels a replay that is running, and starts another. */
  readonly start: (rule: AlertRule, interval: Interval) => Promise<void>;
  readonly cancel: () => void;
}

/** The broker ends a replay by its own limit, which is at most ten minutes. */
const TIMEOUT_MS = 660_000;

/** Runs a rule on stored data. Leaving the page cancels it. */
export function useReplay(): Replay {
  const client = useClient(AlertService);
  const [state, setState] = useState<ReplayState>({ phase: "idle" });
  const running = useRef<AbortController | null>(null);
  useEffect(() => () => running.current?.abort(), []);
  const start: Replay["start"] = async (rule, interval) => {
    running.current?.abort();
    running.current = new AbortController();
    const { signal } = running.current;
    const { startMs, endMs } = interval;
    const request = { rule: { ...rule, alerts: [] }, startMs: BigInt(startMs), endMs: BigInt(endMs) };
    setState({ phase: "running", share: 0 });
    try {
      let result: ReplayRuleResponse | undefined;
      for await (result of client.replayRule(request, { signal, timeoutMs: TIMEOUT_MS }))
        if (!signal.aborted)
          setState({ phase: "running", share: (Number(result.atMs) - startMs) / (endMs - startMs) });
      if (!result?.done) throw new ConnectError("the response was cut short", Code.DataLoss);
      if (!signal.aborted) setState({ phase: "done", interval, result });
    } catch (error) {
      if (!signal.aborted) setState({ phase: "failed", error: ConnectError.from(error) });
    }
  };
  const cancel = (): void => {
    running.current?.abort();
    setState({ phase: "idle" });
  };
  return { state, start, cancel };
}
