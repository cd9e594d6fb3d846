import type { Target } from "@mon/prometheus-config";
import { freeBody } from "../body.ts";
import { AgentPausedError, MetricsEndpoint } from "../request.ts";
import type { TrialOutcome } from "./reachability.ts";

/** Requests a target's metrics, and discards them. @returns undefined if the signal has fired, or the agent was paused */
export async function tryTarget(target: Target, stopped: AbortSignal): Promise<TrialOutcome | undefined> {
  const endpoint = new MetricsEndpoint(target);
  try {
    // A derived signal keeps Node from warning about many listeners on one.
    freeBody((await endpoint.request(AbortSignal.any([stopped]))).body);
    return "succeeded";
  } catch (error) {
    if (error instanceof AgentPausedError || stopped.aborted) return undefined;
    return endpoint.isUnreachable ? "unreachable" : "responded";
  } finally {
    endpoint.close();
  }
}
