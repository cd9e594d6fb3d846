import { useState } from "preact/hooks";
import type { ClusterAnswer } from "../api/broker.ts";
import { usePoller } from "../api/use-poller.ts";
import { withPoint } from "../intake/intake-history.ts";
import { usePageTools } from "../shell/page-context.ts";
import { STATUS_INTERVAL_MS } from "../shell/use-status.ts";
import { type ClusterPoint, pointFromRaft } from "./cluster-history.ts";

/** What the page knows of the cluster. */
interface ClusterView {
  /** The broker's last answer; null before the first. */
  readonly answer: ClusterAnswer | null;
  readonly history: readonly ClusterPoint[];
}

/** Asks the broker how its cluster is, every two seconds. @param clusterId - empty to ask nothing */
export function useCluster(clusterId: string): ClusterView {
  const { broker, clock } = usePageTools();
  const [view, setView] = useState<ClusterView>({ answer: null, history: [] });
  const ask = async (signal: AbortSignal): Promise<void> => {
    try {
      const answer = await broker.cluster(signal);
      setView(({ history }) => ({
        answer,
        history: withPoint(history, pointFromRaft(answer.raft, clock.now(), history.at(-1))),
      }));
    } catch {
      // The head of the page, which asks for the status, says when the broker does not answer or needs a token.
    }
  };
  usePoller(clusterId === "" ? null : clusterId, ask, () => STATUS_INTERVAL_MS);
  return view;
}
