import { TargetReach, TargetTrial } from "@mon/proto";
import type { Candidate, GroupPlan } from "./group-plan.ts";

/** The search for an agent that reaches a target to which its owner cannot connect. */
export interface Search {
  /**
   * - `trying`: an agent has not finished its first trial, or was cut off and may have recovered.
   * - `reached`: an agent has reached the target, and those that have failed must try again.
   * - `failed`: no agent reaches the target.
   */
  readonly is: "trying" | "reached" | "failed";
  /** What each agent is asked to do, by its id. */
  readonly trials: ReadonlyMap<string, TargetTrial>;
}

/** Further agents are asked when these have failed, so that a large group does not overload a slow target. */
const undecidedMax = 2;

/**
 * Decides which agents try a target. It is a pure function of their heartbeats, so all brokers agree, also after a restart.
 *
 * @param agentOf - returns the current state of an agent of the plan
 * @returns undefined if the target's owner has no problem with it
 */
export function searchFor(
  target: string,
  plan: GroupPlan,
  agentOf: (id: string) => Candidate,
): Search | undefined {
  const stateOf = (id: string): TargetReach | undefined => agentOf(id).reach?.byTarget.get(target);
  const owner = plan.owners.get(target)?.id;
  if (owner === undefined || stateOf(owner) !== TargetReach.FAILING) return undefined;
  const trials = new Map<string, TargetTrial>();
  let undecided = 0;
  for (const id of plan.eligibleFor(target)) {
    const { reach, isLeaving } = agentOf(id);
    if (id === owner || isLeaving || reach === undefined) continue;
    trials.set(id, TargetTrial.TRY);
    const hasFailed = stateOf(id) === TargetReach.FAILING || stateOf(id) === TargetReach.CUT_OFF;
    if (!hasFailed && ++undecided === undecidedMax) break;
  }
  const asked = [...trials.keys()];
  if (!asked.some((id) => stateOf(id) === TargetReach.REACHED))
    return { is: asked.every((id) => stateOf(id) === TargetReach.FAILING) ? "failed" : "trying", trials };
  for (const id of [owner, ...asked])
    if (stateOf(id) === TargetReach.FAILING) trials.set(id, TargetTrial.CONFIRM);
  return { is: "reached", trials };
}
