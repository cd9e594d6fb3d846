import type { AlertsChange, AlertsFsm } from "@mon/alerts/agreed";
import type { VersionsCommand, VersionsState } from "@mon/config/versions";
import type { AgreedLog } from "./agreed-log.ts";
import { answered } from "./answered.ts";
import { replicatedParts } from "./replicated-parts.ts";

/** What the members agree on about alerts. */
export interface AgreedAlerts {
  readonly machine: AlertsFsm;
  /** @throws as `AgreedPart.propose` */
  propose(change: AlertsChange): Promise<void>;
  subscribe(listener: () => void): void;
}

/** The versions of the configuration that the members agree on. The methods throw `ConnectError`s. */
export interface AgreedVersions {
  readonly state: VersionsState;
  catchUp(): Promise<void>;
  propose(command: VersionsCommand): Promise<void>;
  subscribe(listener: () => void): void;
}

const proposeTimeoutMs = 10_000;

export function agreedAlerts(log: AgreedLog): AgreedAlerts {
  const part = log.part(replicatedParts.alerts);
  return {
    // The log creates a new state machine each time it is opened.
    get machine() {
      return part.machine;
    },
    propose: (change) =>
      part.propose({ atMs: Date.now(), change }, { signal: AbortSignal.timeout(proposeTimeoutMs) }),
    subscribe: (listener) => part.subscribe(listener),
  };
}

/** @param signal - ends the calls that wait for the cluster */
export function agreedVersions(log: AgreedLog, signal: AbortSignal): AgreedVersions {
  const part = log.part(replicatedParts.config);
  return {
    get state() {
      return part.machine.state;
    },
    catchUp: () => answered(async () => void (await log.read({ signal }))),
    propose: (command) => answered(() => part.propose(command, { signal })),
    subscribe: (listener) => part.subscribe(listener),
  };
}
