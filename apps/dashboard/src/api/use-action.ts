import { ConnectError } from "@connectrpc/connect";
import { useRef, useState } from "preact/hooks";

/** A request that the user starts. */
export interface Action<Args extends unknown[]> {
  /** Resolves to whether the action succeeded, and never rejects. A call while one is running is ignored. */
  readonly run: (...args: Args) => Promise<boolean>;
  readonly isRunning: boolean;
  /** Why the last run failed. */
  readonly error: ConnectError | undefined;
}

/** Tracks the progress and the failure of a request that the user starts, such as a change. */
export function useAction<Args extends unknown[]>(
  perform: (...args: Args) => Promise<unknown>,
): Action<Args> {
  const [state, setState] = useState<Omit<Action<Args>, "run">>({ isRunning: false, error: undefined });
  // A double click arrives before the state has changed.
  const isRunning = useRef(false);
  const run = async (...args: Args): Promise<boolean> => {
    if (isRunning.current) return false;
    isRunning.current = true;
    setState({ isRunning: true, error: undefined });
    let error: ConnectError | undefined;
    try {
      await perform(...args);
    } catch (thrown) {
      error = ConnectError.from(thrown);
    }
    isRunning.current = false;
    setState({ isRunning: false, error });
    return error === undefined;
  };
  return { ...state, run };
}
