import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { BrokerConfig } from "@mon/config";
import { isOver, type ScalingAction } from "@mon/hostmgr/internal";
import type { ScalingCommand, ScalingDecision, ScalingFsm } from "@mon/hostmgr/scaling";
import {
  type ScalingActionSchema,
  type ScalingDecisionSchema,
  ScalingPause,
  type ScalingService,
} from "@mon/proto";
import { answered, scalingPart } from "@mon/shared-state";
import type { AgreedPart } from "../agreement/agreed-log.ts";
import type { ClusterMember } from "../cluster-member.ts";
import { memberOf } from "../members/cluster-service.ts";
import type { Scaling } from "./scaling.ts";

export interface ScalingServiceDeps {
  readonly config: BrokerConfig;
  /** Undefined for a standalone broker, which refuses all these calls. */
  readonly cluster: ClusterMember | undefined;
  readonly scaling: Scaling | undefined;
}

const pauses = {
  none: ScalingPause.UNSPECIFIED,
  in: ScalingPause.IN,
  out: ScalingPause.OUT,
  all: ScalingPause.ALL,
} as const;

/** The timeout for listing the provider's brokers, in milliseconds. It is short because a caller is waiting. */
const providerTimeoutMs = 3_000;
const limitMax = 1_000;
const limitDefault = 100;

/** `mon.v1.ScalingService`. */
export function createScalingService({
  config,
  cluster,
  scaling,
}: ScalingServiceDeps): ServiceImpl<typeof ScalingService> {
  const { provider } = config.scaling;
  const settings = (): BrokerConfig["scaling"] => scaling?.settings ?? config.scaling;
  const assertOn = (): ClusterMember => {
    const member = memberOf(cluster);
    if (scaling?.isOn === true) return member;
    throw new ConnectError(
      "this cluster does not scale itself: set scaling.process.directory, or another scaling.provider",
      Code.FailedPrecondition,
    );
  };
  return {
    async getScaling() {
      const member = memberOf(cluster);
      const { pause, manual, actions, decisions } = scalingOf(member).machine.state;
      const { minBrokers, maxBrokers } = settings();
      const last = decisions.at(-1);
      const share = member.state.ring.members.map(({ id }) => id);
      return {
        provider: scaling?.isOn === true ? provider : "",
        minBrokers,
        maxBrokers,
        manual: manual ?? 0,
        pause: pauses[pause],
        ...(last !== undefined && { decision: decisionMessage(last) }),
        actions: actions.filter((action) => !isOver(action)).map(actionMessage),
        loads: share.map((nodeId) => {
          const load = member.peers.loadOf(nodeId);
          return { nodeId, ...(load !== undefined && { load }) };
        }),
        ...(await orphansIn(scaling)),
      };
    },

    async setBrokers({ brokers }) {
      const member = assertOn();
      const { minBrokers, maxBrokers } = settings();
      if (brokers !== 0 && (brokers < minBrokers || brokers > maxBrokers)) {
        throw new ConnectError(
          `brokers: expected ${minBrokers} to ${maxBrokers}, or 0, got ${brokers}`,
          Code.InvalidArgument,
        );
      }
      await answered(() => scalingOf(member).propose({ kind: "set", ...(brokers !== 0 && { brokers }) }));
      return {};
    },

    async pauseScaling({ pause: wanted }) {
      const member = assertOn();
      const [pause] = Object.entries(pauses).find(([, value]) => value === wanted) ?? [];
      if (pause === undefined)
        throw new ConnectError(`pause: expected 0 to 3, got ${wanted}`, Code.InvalidArgument);
      // The cast is safe, because `pause` is a key of `pauses`.
      await answered(() => scalingOf(member).propose({ kind: "pause", pause: pause as keyof typeof pauses }));
      return {};
    },

    listScalingDecisions({ limit }) {
      if (limit > limitMax)
        throw new ConnectError(`limit: expected 0 to ${limitMax}, got ${limit}`, Code.InvalidArgument);
      const { decisions, actions } = scalingOf(memberOf(cluster)).machine.state;
      const count = limit || limitDefault;
      return {
        decisions: decisions.slice(-count).reverse().map(decisionMessage),
        actions: actions.slice(-count).reverse().map(actionMessage),
      };
    },
  };
}

function scalingOf(member: ClusterMember): AgreedPart<ScalingFsm, ScalingCommand, never> {
  return member.consensus.part(scalingPart);
}

async function orphansIn(scaling: Scaling | undefined): Promise<{ orphans?: string[]; problem?: string }> {
  try {
    const signal = AbortSignal.timeout(providerTimeoutMs);
    return { orphans: [...((await scaling?.orphans({ signal })) ?? [])] };
  } catch (error) {
    // The rest of the status is still returned.
    return { problem: error instanceof Error ? error.message : String(error) };
  }
}

function decisionMessage({
  atMs,
  proposals,
  reasons,
  ...numbers
}: ScalingDecision): MessageInitShape<typeof ScalingDecisionSchema> {
  return {
    ...numbers,
    atMs: BigInt(atMs),
    reasons: [...reasons],
    proposals: proposals.map(({ value, brokers, ...proposal }) => ({
      ...proposal,
      ...(value !== undefined && { value }),
      ...(brokers !== undefined && { brokers }),
    })),
  };
}

function actionMessage(action: ScalingAction): MessageInitShape<typeof ScalingActionSchema> {
  const { key, nodeId, kind, state, sinceMs, begunMs, attempts, failure = "" } = action;
  const times = { sinceMs: BigInt(sinceMs), begunMs: BigInt(begunMs) };
  return { key, nodeId, isRemoval: kind === "in", state, attempts, failure, ...times };
}
