import { Code, ConnectError } from "@connectrpc/connect";
import type { AcknowledgementChange, AlertsChange, AlertsFsm } from "@mon/alerts/agreed";
import type { BoardsCommand, BoardsState } from "@mon/boards";
import { hasLayout } from "@mon/boards/internal";
import { alertRoutingSince, assertAgreedVersion, boardLayoutsSince } from "@mon/cluster";
import type { ElectionLog } from "@mon/cluster/internal-ha";
import type { VersionsCommand, VersionsState } from "@mon/config/versions";
import type { AgreedLog } from "./agreed-log.ts";
import { answered } from "./answered.ts";
import { replicatedParts } from "./replicated-parts.ts";

/** What the members agree on about alerts. */
export interface AgreedAlerts {
  readonly machine: AlertsFsm;
  /** @throws as `AgreedPart.propose` */
  propose(change: AlertsChange): Promise<void>;
  /** @throws as `AgreedPart.propose`, also while a member is too old to know acknowledgements */
  proposeAcknowledgement?(change: AcknowledgementChange): Promise<void>;
  subscribe(listener: () => void): void;
}

/** The versions of the configuration that the members agree on. The methods throw `ConnectError`s. */
export interface AgreedVersions {
  readonly state: VersionsState;
  catchUp(): Promise<void>;
  propose(command: VersionsCommand): Promise<void>;
  subscribe(listener: () => void): void;
}

/** The boards that the members agree on. The methods throw `ConnectError`s. */
export interface AgreedBoards {
  readonly state: BoardsState;
  catchUp(): Promise<void>;
  propose(command: BoardsCommand): Promise<void>;
}

const proposeTimeoutMs = 10_000;
/** A renewal that was sent to a failed leader must be repeated well before other brokers consider its replica silent. */
const claimTimeoutMs = 2_000;

export function agreedAlerts(log: AgreedLog): AgreedAlerts {
  const part = log.part(replicatedParts.alerts);
  const propose = (change: AlertsChange | AcknowledgementChange): Promise<void> =>
    part.propose({ atMs: Date.now(), change }, { signal: AbortSignal.timeout(proposeTimeoutMs) });
  return {
    // The log creates a new state machine each time it is opened.
    get machine() {
      return part.machine;
    },
    async propose(change) {
      if ("baseHash" in change) assertAgreedVersion(log.known.cluster.state, alertRoutingSince);
      await propose(change);
    },
    async proposeAcknowledgement(change) {
      assertAgreedVersion(log.known.cluster.state, alertRoutingSince);
      await propose(change);
    },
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

/** @param signal - ends the calls that wait for the cluster */
export function agreedBoards(log: AgreedLog, signal: AbortSignal): AgreedBoards {
  const part = log.part(replicatedParts.boards);
  return {
    get state() {
      return part.machine.state;
    },
    catchUp: () => answered(async () => void (await log.read({ signal }))),
    propose: (command) =>
      answered(async () => {
        if (hasLayout(command.change)) assertAgreedVersion(log.known.cluster.state, boardLayoutsSince);
        await part.propose(command, { signal }).catch((error: unknown) => {
          // Callers check a command before they propose it, so a refusal means that a concurrent change came first.
          throw error instanceof RangeError ? new ConnectError(error.message, Code.Aborted) : error;
        });
      }),
  };
}

export function agreedElections(log: AgreedLog): ElectionLog {
  const part = log.part(replicatedParts.haElections);
  return {
    get groups() {
      return part.machine.groups;
    },
    get isCurrent() {
      return !log.isReplaying && log.status?.leaderId !== undefined;
    },
    propose: (claims) => part.propose(claims, { signal: AbortSignal.timeout(claimTimeoutMs) }),
  };
}
