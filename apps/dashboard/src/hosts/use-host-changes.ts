import { browserDeps } from "../api/poller.ts";
import { usePoller } from "../api/use-poller.ts";
import { usePageTools } from "../shell/page-context.ts";

/** How long after a stream has ended the next one begins, in milliseconds. */
const AGAIN_MS = 5_000;

/** Follows how hosts change while the page is visible: a browser has few connections to a broker, for all its tabs. */
export function useHostChanges(): void {
  const { broker, changes } = usePageTools();
  const follow = async (signal: AbortSignal): Promise<void> => {
    const seen = new AbortController();
    const end = (): void => seen.abort();
    signal.addEventListener("abort", end);
    const unsubscribe = browserDeps.onVisibilityChange(() => {
      if (browserDeps.isHidden()) end();
    });
    try {
      await changes.follow(broker.hostChanges(seen.signal));
    } finally {
      signal.removeEventListener("abort", end);
      unsubscribe();
    }
  };
  usePoller("changes", follow, () => AGAIN_MS);
}
