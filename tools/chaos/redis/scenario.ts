import type { RedisLayout } from "@mon/redis-store/internal";
import type { DeploymentKind } from "../../harness/redis/deployment.ts";
import type { BrokerStore } from "./broker-store.ts";
import { blinkPrimary, killPrimary, pausePrimary } from "./failover.ts";
import type { FaultContext } from "./fault-context.ts";
import { killWhileMoving } from "./moving.ts";
import { emptyServer, runOutOfMemory } from "./one-server.ts";
import { killPackers } from "./packing.ts";
import { migrateSlots, reshard } from "./resharding.ts";
import type { SingleBroker } from "./single-broker.ts";

/** A fault, and the kind of deployment into which it is injected. */
export type Scenario = StoreScenario | BrokerScenario;

interface ScenarioBase {
  readonly kind: DeploymentKind;
  /** Whether the scenario empties a server, so that the store may report damage. */
  readonly mayEmpty?: boolean;
  /** How far in the past report timestamps start, so that their blocks are complete and can be packed. */
  readonly hoursBack?: number;
}

/** A scenario in which the store runs in this process. The fault hits its servers or other processes that use them. */
export interface StoreScenario extends ScenarioBase {
  /** Servers that must have a write before it is acknowledged: the primary and all of its replicas, or the primary alone. */
  readonly copies: number;
  /**
   * Injects the fault, undoes it, and waits for recovery.
   *
   * @throws {Error} if the fault or the recovery did not happen
   */
  readonly run: (context: FaultContext) => Promise<void>;
}

/** A scenario in which the fault hits a broker that receives the reports. */
export interface BrokerScenario extends ScenarioBase {
  readonly runOnBroker: (context: FaultContext<BrokerStore>, broker: SingleBroker) => Promise<void>;
}

export const scenarioNames = [
  "sentinel-kill",
  "sentinel-pause",
  "cluster-kill",
  "cluster-pause",
  "cluster-slots",
  "cluster-reshard",
  "empty",
  "memory",
  "packing",
  "migration",
] as const;
export type ScenarioName = (typeof scenarioNames)[number];

/** Returns the scenarios that apply to a layout. The plain layout has no packing. */
export function scenariosOf(layout: RedisLayout): ScenarioName[] {
  return scenarioNames.filter((name) => layout === "packed" || name !== "packing");
}

const pauses = async (context: FaultContext): Promise<void> => {
  await blinkPrimary(context);
  await pausePrimary(context);
};

export const scenarios: Readonly<Record<ScenarioName, Scenario>> = {
  "sentinel-kill": { kind: "sentinel", copies: 3, run: killPrimary },
  "sentinel-pause": { kind: "sentinel", copies: 3, run: pauses },
  "cluster-kill": { kind: "cluster", copies: 2, run: killPrimary },
  "cluster-pause": { kind: "cluster", copies: 2, run: pauses },
  "cluster-slots": { kind: "cluster", copies: 1, run: migrateSlots },
  "cluster-reshard": { kind: "cluster", copies: 2, run: reshard },
  empty: { kind: "standalone", copies: 1, run: emptyServer, mayEmpty: true },
  memory: { kind: "standalone", copies: 1, run: runOutOfMemory },
  packing: { kind: "standalone", copies: 1, run: killPackers, hoursBack: 48 },
  migration: { kind: "standalone", runOnBroker: killWhileMoving, hoursBack: 48 },
};
