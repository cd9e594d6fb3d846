import { backoffMs } from "@mon/base";
import type { InstanceState } from "./broker-provider.ts";

/** The progress of creating a broker. */
export type ScaleOutState =
  /** Decided; the provider has no request yet. */
  | "planned"
  /** The request to the provider was sent, or is about to be. */
  | "creating"
  /** The broker exists, and has not contacted the cluster yet. */
  | "booting"
  /** It is a member without a share of the ring. */
  | "joining"
  /** It has a share of the ring, and receives its data. */
  | "rebalancing"
  | "active"
  /** It failed, and is deleted before the next attempt. */
  | "discarding"
  | "failed";

/** The progress of removing a broker. */
export type ScaleInState =
  /** Decided. */
  | "cordoned"
  /** It was asked to leave, and hands over its data. */
  | "draining"
  /** It has left the ring, and handed over its data. */
  | "left"
  /** The request to delete it was sent to the provider, or is about to be. */
  | "deleting"
  | "gone"
  /** It did not hand over its data in time, and stays. */
  | "kept";

/**
 * The creation or removal of a broker, as part of the replicated state. Each state is committed before its work starts. So a new
 * leader knows what the last one may have started, and repeats it; requests to the provider are idempotent by
 * `key`.
 */
export type ScalingAction = {
  /** Identifies the action to the provider; never reused. */
  readonly key: string;
  readonly nodeId: string;
  /** When it was decided, in milliseconds since the Unix epoch. */
  readonly begunMs: number;
  /** When the state was entered. */
  readonly sinceMs: number;
  /** Counts changes of the state. A change has to have the next number; otherwise it is outdated, and refused. */
  readonly step: number;
  /** How often its creation was started. */
  readonly attempts: number;
  /** The last failure. */
  readonly failure?: string;
} & (
  | { readonly kind: "out"; readonly state: ScaleOutState }
  | { readonly kind: "in"; readonly state: ScaleInState }
);

/** The current situation of an action's broker. */
export interface ScalingWorld {
  /** The provider's answer; `unknown` without one. */
  readonly instance: InstanceState | "unknown";
  /** Why it failed, if the provider reports that. */
  readonly failure?: string;
  /** Its state as a member; undefined when the cluster does not know it. */
  readonly member: "joining" | "active" | "leaving" | "left" | "down" | undefined;
  /** Whether data is being handed over to it or by it. */
  readonly isHandingOver: boolean;
}

/** Timeouts and retries of actions. */
export interface ScalingActionOptions {
  /** From the request until the broker is an active member, 300,000 ms; use 900,000 for virtual machines. */
  readonly provisionTimeoutMs: number;
  /** From the request to leave until the broker has left, 600,000 ms. */
  readonly drainTimeoutMs: number;
  /** Attempts to create a broker, 3. */
  readonly attemptsMax: number;
  /** The wait before the second attempt, 30,000 ms. It doubles each time. */
  readonly retryDelayMs: number;
}

export const defaultScalingActionOptions: ScalingActionOptions = Object.freeze({
  provisionTimeoutMs: 300_000,
  drainTimeoutMs: 600_000,
  attemptsMax: 3,
  retryDelayMs: 30_000,
});

/** The next step: a request, which is repeated until it has an effect, or a new state to commit. */
export type ScalingStep =
  | { readonly do: "create" | "delete" | "leave" | "return" | "forget" | "wait" }
  | { readonly do: "commit"; readonly action: ScalingAction };

/** Whether an action is finished. */
export function isOver({ state }: ScalingAction): boolean {
  return state === "active" || state === "failed" || state === "gone" || state === "kept";
}

/** The next step of an action. Pure: the caller performs it, and calls again. */
export function stepOf(
  action: ScalingAction,
  world: ScalingWorld,
  nowMs: number,
  options: ScalingActionOptions = defaultScalingActionOptions,
): ScalingStep {
  return action.kind === "out"
    ? stepOut(action, world, nowMs, options)
    : stepIn(action, world, nowMs, options);
}

type ScaleOut = Extract<ScalingAction, { kind: "out" }>;
type ScaleIn = Extract<ScalingAction, { kind: "in" }>;

function stepOut(
  action: ScaleOut,
  { instance, failure, member, isHandingOver }: ScalingWorld,
  nowMs: number,
  { provisionTimeoutMs, attemptsMax, retryDelayMs }: ScalingActionOptions,
): ScalingStep {
  const to = (
    state: ScaleOutState,
    more: Partial<Pick<ScaleOut, "attempts" | "failure">> = {},
  ): ScalingStep => ({
    do: "commit",
    action: { ...action, state, sinceMs: nowMs, step: action.step + 1, ...more },
  });
  const discard = (failure: string): ScalingStep => to("discarding", { failure });
  const waitedMs = nowMs - action.sinceMs;
  switch (action.state) {
    case "planned": {
      const delayMs =
        action.attempts === 0 ? 0 : backoffMs(action.attempts - 1, retryDelayMs, Number.POSITIVE_INFINITY);
      return waitedMs < delayMs ? { do: "wait" } : to("creating", { attempts: action.attempts + 1 });
    }
    case "creating":
      if (instance === "present") return to("booting");
      if (instance === "failed") return discard(failure ?? "the provider could not create the broker");
      return waitedMs >= provisionTimeoutMs
        ? discard(`the provider did not create the broker within ${provisionTimeoutMs} ms`)
        : { do: "create" };
    case "booting":
    case "joining": {
      if (member === "active") return to("rebalancing");
      if (instance === "absent" || instance === "failed")
        return discard("the broker exited before it joined the cluster");
      if (waitedMs >= provisionTimeoutMs) {
        return discard(
          `the broker did not become ${action.state === "booting" ? "a member" : "active"} within ${provisionTimeoutMs} ms`,
        );
      }
      return member === "joining" && action.state === "booting" ? to("joining") : { do: "wait" };
    }
    case "rebalancing":
      // From now on it is a member like any other, and the cluster handles its failures.
      return isHandingOver && member === "active" ? { do: "wait" } : to("active");
    case "discarding":
      if (instance !== "absent") return { do: "delete" };
      if (action.attempts < attemptsMax) return to("planned");
      return isLeftBehind(member) ? { do: "forget" } : to("failed");
    case "active":
    case "failed":
      return { do: "wait" };
    default:
      return action.state satisfies never;
  }
}

function stepIn(
  action: ScaleIn,
  { instance, member, isHandingOver }: ScalingWorld,
  nowMs: number,
  { drainTimeoutMs }: ScalingActionOptions,
): ScalingStep {
  const to = (state: ScaleInState, failure?: string): ScalingStep => ({
    do: "commit",
    action: {
      ...action,
      state,
      sinceMs: nowMs,
      step: action.step + 1,
      ...(failure === undefined ? {} : { failure }),
    },
  });
  const hasLeft = (member === "left" || member === undefined) && !isHandingOver;
  switch (action.state) {
    case "cordoned":
      return to("draining");
    case "draining":
      if (hasLeft) return to("left");
      if (nowMs - action.sinceMs >= drainTimeoutMs) {
        // It returns to the ring first, since a broker without a share would do no work.
        if (member === "leaving") return { do: "return" };
        return to("kept", `the broker did not hand over its data within ${drainTimeoutMs} ms`);
      }
      return { do: "leave" };
    case "left":
      return to("deleting");
    case "deleting":
      if (instance !== "absent") return { do: "delete" };
      return isLeftBehind(member) ? { do: "forget" } : to("gone");
    case "gone":
    case "kept":
      return { do: "wait" };
    default:
      return action.state satisfies never;
  }
}

/** Whether the cluster still lists the deleted broker as a member without a share. */
function isLeftBehind(member: ScalingWorld["member"]): boolean {
  return member === "joining" || member === "left";
}
