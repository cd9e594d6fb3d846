import { autoscalerOptionsOf, type BrokerConfig, brokerSchema, loadConfig } from "@mon/config";
import { ConfigError } from "@mon/config-file/internal";
import { isNews, type ScalingChange } from "@mon/hostmgr/internal";
import { Autoscaler, type BrokerLoad, type ScalingDecision } from "@mon/hostmgr/scaling";
import { MonctlError } from "./errors.ts";

/** The load on each initial broker from `afterMs` on. An undefined signal stays at its target, or for `ackP95Ms` is absent. */
export interface LoadPhase {
  readonly afterMs: number;
  readonly cpu: number | undefined;
  readonly memory: number | undefined;
  readonly agentConnections: number | undefined;
  readonly ackP95Ms: number | undefined;
}

/** The input of a simulation. */
interface Simulation {
  /** The initial number of brokers. */
  readonly brokers: number;
  /** The load phases in chronological order. The first one applies from the start. */
  readonly phases: readonly LoadPhase[];
  readonly forMs: number;
  /** Keys of the brokers' configuration, `path=value`. */
  readonly set: readonly string[];
}

/** Maximum number of decisions in one simulation. */
const decisionsMax = 100_000;

/** Runs the autoscaler in virtual time, and returns each decision that differs from the previous one. @throws {MonctlError} */
export function simulate({ brokers: first, phases, forMs, set }: Simulation): ScalingDecision[] {
  const { scaling, cluster } = configOf(set);
  const scaler = new Autoscaler(autoscalerOptionsOf(scaling));
  if (forMs / scaling.everyMs > decisionsMax) {
    const hint = "ask for less time, or raise scaling.everyMs";
    throw new MonctlError("MONCTL_USAGE", `expected at most ${decisionsMax} decisions`, { hint });
  }
  const steps: ScalingDecision[] = [];
  const changes: ScalingChange[] = [];
  /** The time at which each broker became active. The initial brokers have always been active. */
  const brokers = Array.from({ length: first }, () => Number.MIN_SAFE_INTEGER);
  for (let nowMs = 0; nowMs <= forMs; nowMs += scaling.everyMs) {
    const phase = phases.findLast(({ afterMs }) => afterMs <= nowMs) ?? phases[0]!;
    const share = first / brokers.length;
    const { targetCpuPercent, targetMemoryPercent, targetConnections } = scaling;
    const spread = (value: number | undefined, target: number): number =>
      value === undefined ? target : value * share;
    const load = {
      cpu: Math.min(1, spread(phase.cpu, targetCpuPercent / 100)),
      memory: Math.min(1, spread(phase.memory, targetMemoryPercent / 100)),
      agentConnections: spread(phase.agentConnections, targetConnections),
      ackP95Ms: phase.ackP95Ms,
    };
    const decision = scaler.decide({
      nowMs,
      loads: brokers.map((activeSinceMs, i): BrokerLoad => ({ nodeId: `${i}`, activeSinceMs, ...load })),
      creating: 0,
      removing: 0,
      changes,
      pause: "none",
      replicationFactor: cluster.copies,
      voters: Math.min(first, 3),
    });
    if (isNews(decision, steps.at(-1))) steps.push(decision);
    const added = decision.desired - decision.current;
    if (added !== 0) changes.push({ atMs: nowMs, brokers: added });
    if (added < 0) brokers.length += added;
    for (let i = 0; i < added; i++) brokers.push(nowMs);
  }
  return steps;
}

function configOf(set: readonly string[]): BrokerConfig {
  try {
    return loadConfig(brokerSchema, { set, defaults: { nodeId: "simulated" } }).config;
  } catch (error) {
    if (error instanceof ConfigError) throw new MonctlError("MONCTL_USAGE", error.message, { cause: error });
    throw error;
  }
}
