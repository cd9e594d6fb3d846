import type { RedisLayout } from "@mon/redis-store";
import type { DeploymentKind } from "../../harness/redis/deployment.ts";
import type { BrokerStore } from "./broker-store.ts";
import { blinkPrimary, killPrimary, pausePrimary } from "./failover.ts";
import type { FaultContext } from "./fault-context.ts";
import { killWhileMoving } from "./moving.ts";
import { emptyServer, runOutOfMemory } from "./one-server.ts";
import { killPackers } from "./packing.ts";
import { migrateSlots, reshard } from "./resharding.ts";
import type { SingleBroker } from "./single-broker.ts";

/** A fault, and the deployment that it befalls. */
export type Scenario = StoreScenario | BrokerScenario;

interface Circumstances {
  readonly kind: DeploymentKind;
  /** What the store may say of damage. */
  readonly mayEmpty?: boolean;
  /** How far back reports begin, so that blocks of theirs are over. */
  readonly hoursBack?: number;
}

/** Befalls servers that a store of this process is on, or others that use them. */
export interface StoreScenario extends Circumstances {
  /** Servers that must have a write before it is acknowledged: the primary and all of its replicas, or the primary alone. */
  readonly copies: number;
  /** Does the harm, mends it, and waits until it is mended. @throws {Error} it did not come about, or cannot be mended */
  readonly run: (context: FaultContext) => Promise<void>;
}

/** Befalls a broker that takes the reports. */
export interface BrokerScenario extends Circumstances {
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

/** The scenarios that apply to a layout: nothing packs the plain one. */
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
