import { key } from "../../key.ts";
import type { Keys, Rule } from "../../schema.ts";
import { day, minute, second } from "../../units.ts";
import { duration, integer, oneOf, text } from "../../value-type.ts";
import type { BrokerConfig, ScalingConfig } from "../config.ts";
import { serverOfWebhook } from "../values.ts";

/** The keys that each provider requires. */
const needs = [
  ["webhook", ["scaling.webhook.url", "scaling.webhook.secret"]],
  ["kubernetes", ["scaling.kubernetes.statefulSet"]],
] as const;

export const scalingRules: readonly Rule<BrokerConfig>[] = [
  {
    paths: ["scaling.minBrokers", "scaling.maxBrokers"],
    isMessage: true,
    check: ({ scaling: { minBrokers, maxBrokers } }) =>
      minBrokers <= maxBrokers ? undefined : "scaling.minBrokers is above scaling.maxBrokers",
  },
  ...needs.map(
    ([provider, paths]): Rule<BrokerConfig> => ({
      paths: ["scaling.provider", ...paths],
      isMessage: true,
      check({ scaling }) {
        if (scaling.provider !== provider) return undefined;
        const given = Object.values(scaling[provider]).every((value) => value !== undefined);
        return given ? undefined : `the provider ${provider} needs ${paths.join(" and ")}`;
      },
    }),
  ),
];

const span = duration({ min: 0, max: day });
const percent = integer({ min: 5, max: 100 });
const brokers = integer({ min: 1, max: 1_000 });

export const scalingKeys: Keys<ScalingConfig> = {
  provider: key(oneOf("process", "webhook", "kubernetes"), {
    default: "process",
    restart: true,
    description:
      "How a cluster adds and removes brokers: as processes on this machine, by requests to a webhook, or by changing a StatefulSet's replicas. The leader's settings apply, so use the same on all brokers.",
  }),
  everyMs: key(duration({ min: 100, max: 10 * minute }), {
    default: 15 * second,
    restart: false,
    description: "How often the leader computes the desired number of brokers.",
  }),
  minBrokers: key(brokers, {
    default: 3,
    restart: false,
    description: "Minimum number of brokers.",
  }),
  maxBrokers: key(brokers, { default: 9, restart: false, description: "Maximum number of brokers." }),
  targetCpuPercent: key(percent, {
    default: 70,
    restart: false,
    description: "Target for the brokers' mean CPU use.",
  }),
  targetMemoryPercent: key(percent, {
    default: 75,
    restart: false,
    description: "Target for the brokers' mean memory use.",
  }),
  targetConnections: key(integer({ min: 1, max: 1_000_000 }), {
    default: 3_000,
    restart: false,
    description:
      "Target for the mean number of agent connections per broker. Keep it well below `limits.connectionsMax`.",
  }),
  ackP95Ms: key(duration({ min: 1, max: 10 * minute }), {
    default: 200,
    restart: false,
    description:
      "A broker is added when the 95th percentile of acknowledgement latency exceeds this on any broker.",
  }),
  tolerancePercent: key(integer({ min: 0, max: 50 }), {
    default: 10,
    restart: false,
    description: "How far a value may be from its target before brokers are added or removed.",
  }),
  warmUpMs: key(span, {
    default: 2 * minute,
    restart: false,
    description: "How long a new broker's load is ignored.",
  }),
  outWindowMs: key(span, {
    default: 30 * second,
    restart: false,
    description: "Brokers are added only if they were needed throughout this period.",
  }),
  inWindowMs: key(span, {
    default: 5 * minute,
    restart: false,
    description: "A broker is removed only if it was not needed throughout this period.",
  }),
  outStepBrokers: key(brokers, {
    default: 2,
    restart: false,
    description: "Maximum number of brokers added per `scaling.outPeriodMs`.",
  }),
  outStepPercent: key(integer({ min: 0, max: 1_000 }), {
    default: 50,
    restart: false,
    description:
      "Maximum growth per `scaling.outPeriodMs`, in percent of the brokers. The larger of this and `scaling.outStepBrokers` applies.",
  }),
  outPeriodMs: key(span, {
    default: minute,
    restart: false,
    description: "Period for `scaling.outStepBrokers` and `scaling.outStepPercent`.",
  }),
  inPeriodMs: key(span, {
    default: 5 * minute,
    restart: false,
    description: "At most one broker is removed in this time.",
  }),
  inAfterOutMs: key(span, {
    default: 10 * minute,
    restart: false,
    description: "How long after adding a broker none is removed, unless the number is set manually.",
  }),
  provisionTimeoutMs: key(duration({ min: second, max: day }), {
    default: 5 * minute,
    restart: false,
    description:
      "How long a new broker may take to receive its share of the data before it is replaced. For cloud machines, use 15 minutes.",
  }),
  drainTimeoutMs: key(duration({ min: second, max: 7 * day }), {
    default: 10 * minute,
    restart: false,
    description:
      "How long a broker may take to hand over its data before its removal is cancelled. More data needs more time.",
  }),
  attemptsMax: key(integer({ min: 1, max: 100 }), {
    default: 3,
    restart: false,
    description: "Maximum number of attempts to add a broker.",
  }),
  retryDelayMs: key(duration({ min: 0, max: day }), {
    default: 30 * second,
    restart: false,
    description: "Delay before the second attempt to add a broker. It doubles for each further attempt.",
  }),
  pollMs: key(duration({ min: 50, max: 10 * minute }), {
    default: 5 * second,
    restart: false,
    description: "How often the progress of additions and removals is checked.",
  }),
  process: {
    directory: key(text({ what: "a path", lengthMax: 4_096 }), {
      optional: "no scaling",
      restart: true,
      description:
        "For the provider `process`: directory for the data and logs of new brokers. All brokers must run on this machine and have the same value.",
    }),
  },
  webhook: {
    url: key(
      text({
        what: "an http or https URL",
        lengthMax: 2_048,
        accepts: (url) => /^https?:$/.test(URL.parse(url)?.protocol ?? ""),
        shown: serverOfWebhook,
      }),
      {
        optional: "none",
        restart: true,
        secret: true,
        description:
          "For the provider `webhook`: URL that receives signed requests to add and remove brokers.",
      },
    ),
    secret: key(text({ what: "a secret of at least 32 characters,", lengthMax: 1_024, accepts: isSecret }), {
      optional: "none",
      restart: true,
      secret: true,
      description: "Key for signing the requests to `scaling.webhook.url`.",
    }),
  },
  kubernetes: {
    statefulSet: key(
      text({
        what: "the name of a StatefulSet",
        lengthMax: 253,
        accepts: (name) => /^[a-z\d]([a-z\d.-]*[a-z\d])?$/.test(name),
      }),
      {
        optional: "none",
        restart: true,
        description:
          "For the provider `kubernetes`: the brokers' StatefulSet, in the namespace of their service account.",
      },
    ),
  },
};

function isSecret(secret: string): boolean {
  return secret.length >= 32;
}

/** The configuration as options of the `Autoscaler` of `@mon/hostmgr`, which takes percentages as fractions. */
export function autoscalerOptionsOf(scaling: ScalingConfig): Readonly<Record<string, number>> {
  const { minBrokers, maxBrokers, targetConnections, warmUpMs, outWindowMs, inWindowMs } = scaling;
  const { outStepBrokers, outPeriodMs, inPeriodMs, inAfterOutMs } = scaling;
  return {
    minBrokers,
    maxBrokers,
    targetCpu: scaling.targetCpuPercent / 100,
    targetMemory: scaling.targetMemoryPercent / 100,
    targetConnections,
    ackP95MsMax: scaling.ackP95Ms,
    tolerance: scaling.tolerancePercent / 100,
    warmUpMs,
    outWindowMs,
    inWindowMs,
    outStepBrokers,
    outStepShare: scaling.outStepPercent / 100,
    outPeriodMs,
    inPeriodMs,
    inAfterOutMs,
  };
}

/** The configuration as options of the `ClusterScaler` of `@mon/hostmgr`. */
export function scalingOptionsOf(scaling: ScalingConfig): Readonly<Record<string, number>> {
  const { everyMs, provisionTimeoutMs, drainTimeoutMs, attemptsMax, retryDelayMs, pollMs } = scaling;
  const ofActions = { provisionTimeoutMs, drainTimeoutMs, attemptsMax, retryDelayMs, pauseMs: pollMs };
  return { ...autoscalerOptionsOf(scaling), ...ofActions, everyMs };
}
