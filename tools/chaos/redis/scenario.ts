import type { RedisLayout } from "@mon/redis-store/internal";
import type { DeploymentKind } from "../../harness/redis/deployment.ts";
import type { BrokerStore } from "./broker-store.ts";
import { blinkPrimary, killPrimary, pausePrimary } from "./failover.ts";
import type { FaultContext, PreparationContext } from "./fault-context.ts";
import { loseManifest, loseNewSegment } from "./lost-keys.ts";
import { killWhileMoving } from "./moving.ts";
import { emptyServer, runOutOfMemory } from "./one-server.ts";
import { killPackers } from "./packing.ts";
import { pauseWriter } from "./paused-writer.ts";
import { migrateSlots, reshard } from "./resharding.ts";
import type { SingleBroker } from "./single-broker.ts";
import { shortTimes } from "./store-task.ts";
import { finishMigration, killMigrators, upgradePrefix } from "./upgrade.ts";

/** A fault, and the kind of deployment into which it is injected. */
export type Scenario = StoreScenario | BrokerScenario;

interface ScenarioBase {
  readonly kind: DeploymentKind;
  /** Whether the scenario empties a server, so that the store may report damage. */
  readonly mayEmpty?: boolean;
  /** How far in the past report timestamps start, so that their blocks are complete and can be packed. */
  readonly hoursBack?: number;
  readonly needsPacked?: boolean;
  /** The prefix of all keys, if it cannot depend on the seed. */
  readonly prefix?: string;
  /** Runs before the store is opened. */
  readonly prepare?: (context: PreparationContext) => Promise<void>;
}

/** A scenario in which the store runs in this process. The fault hits its servers or other processes that use them. */
export interface StoreScenario extends ScenarioBase {
  /** Servers that must have a write before it is acknowledged: the primary and all of its replicas, or the primary alone. */
  readonly copies: number;
  /** Replaces the times after which the packed layout expels a process, and deletes what it has replaced. */
  readonly times?: typeof shortTimes;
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
  "cluster-flush",
  "empty",
  "memory",
  "packing",
  "paused-writer",
  "manifest",
  "upgrade",
  "migration",
] as const;
export type ScenarioName = (typeof scenarioNames)[number];

/** Returns the scenarios that apply to a layout. */
export function scenariosOf(layout: RedisLayout): ScenarioName[] {
  return scenarioNames.filter((name) => layout === "packed" || !scenarios[name].needsPacked);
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
  "cluster-flush": { kind: "cluster", copies: 1, run: loseNewSegment, needsPacked: true },
  empty: { kind: "standalone", copies: 1, run: emptyServer, mayEmpty: true },
  memory: { kind: "standalone", copies: 1, run: runOutOfMemory },
  packing: {
    kind: "standalone",
    copies: 1,
    run: killPackers,
    hoursBack: 48,
    times: shortTimes,
    needsPacked: true,
  },
  "paused-writer": { kind: "standalone", copies: 1, run: pauseWriter, times: shortTimes, needsPacked: true },
  manifest: { kind: "standalone", copies: 1, run: loseManifest, needsPacked: true },
  upgrade: {
    kind: "standalone",
    copies: 1,
    prefix: upgradePrefix,
    prepare: killMigrators,
    run: finishMigration,
    times: shortTimes,
    needsPacked: true,
  },
  migration: { kind: "standalone", runOnBroker: killWhileMoving, hoursBack: 48 },
};
