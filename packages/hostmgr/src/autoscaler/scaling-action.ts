import { backoffMs } from "@mon/base/internal";
import type { InstanceState } from "./broker-provider.ts";

/** The progress of creating a broker. */
export type ScaleOutState =
  /** The creation is decided, but the provider has not been asked yet. */
  | "planned"
  /** The request to the provider was sent, or is about to be. */
  | "creating"
  /** The broker exists, and has not contacted the cluster yet. */
  | "booting"
  /** The broker is a member, but owns no part of the ring yet. */
  | "joining"
  /** The broker owns a part of the ring, and is receiving its data. */
  | "rebalancing"
  | "active"
  /** The broker failed, and is being deleted before the next attempt. */
  | "discarding"
  | "failed";

/** The progress of removing a broker. */
export type ScaleInState =
  /** The removal is decided, but the broker has not been asked to leave yet. */
  | "cordoned"
  /** The broker was asked to leave, and is handing over its data. */
  | "draining"
  /** The broker has left the ring, and has handed over its data. */
  | "left"
  /** The request to delete it was sent to the provider, or is about to be. */
  | "deleting"
  | "gone"
  /** The broker did not hand over its data in time, so it stays in the cluster. */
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
  /** The number of state changes so far. An update must carry the next number, or it is refused as outdated. */
  readonly step: number;
  /** The number of attempts to create the broker. */
  readonly attempts: number;
  /** The last failure. */
  readonly failure?: string;
} & (
  | { readonly kind: "out"; readonly state: ScaleOutState }
  | { readonly kind: "in"; readonly state: ScaleInState }
);

/** The current situation of an action's broker. */
export interface ScalingWorld {
  /** The broker's state at the provider; `unknown` if the provider did not respond. */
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
  /** The timeout for each stage of creating a broker. Default 300,000 ms; use 900,000 for virtual machines. */
  readonly provisionTimeoutMs: number;
  /** The timeout for a broker to hand over its data and leave. Default 600,000 ms. */
  readonly drainTimeoutMs: number;
  /** The maximum number of attempts to create a broker. Default 3. */
  readonly attemptsMax: number;
  /** The delay before the second attempt, which doubles for each further one. Default 30,000 ms. */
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
        // Return the broker to the ring before giving up, because it would otherwise stay without any work.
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

/** Whether the cluster still lists the deleted broker as a member that owns no part of the ring. */
function isLeftBehind(member: ScalingWorld["member"]): boolean {
  return member === "joining" || member === "left";
}
