import { Code, ConnectError } from "@connectrpc/connect";
import type { AcknowledgementChange, AlertsChange, AlertsFsm } from "@mon/alerts/agreed";
import { InvalidInputError } from "@mon/base/internal-errors";
import type { BoardsCommand, BoardsState } from "@mon/boards";
import type { ElectionLog } from "@mon/cluster/internal-ha";
import { answered } from "./answered.ts";
import type { OpenPart, SharedLog } from "./part.ts";
import { alertsPart } from "./parts/alerts.ts";
import { boardsPart } from "./parts/boards.ts";
import { type ConfigCommand, type ConfigState, configPart } from "./parts/config.ts";
import { electionsPart } from "./parts/elections.ts";

// These functions give parts the interfaces that released services expect. A new service uses `OpenPart` directly.

/** The silences, acknowledgements and applied rules. A refused change throws `RangeError`. */
export interface AgreedAlerts {
  readonly machine: AlertsFsm;
  propose(change: AlertsChange): Promise<void>;
  proposeAcknowledgement?(change: AcknowledgementChange): Promise<void>;
  subscribe(listener: () => void): void;
}

/** The versions of the configuration. The methods throw `ConnectError`, with UNAVAILABLE if the outcome is unknown. */
export interface VersionLog
  extends Pick<OpenPart<ConfigState, ConfigCommand>, "state" | "catchUp" | "propose"> {
  subscribe(listener: () => void): void;
}

/** The boards. The methods throw `ConnectError`. */
export type BoardStore = Pick<OpenPart<BoardsState, BoardsCommand>, "state" | "catchUp" | "propose">;

const proposeTimeoutMs = 10_000;
/** A renewal that was sent to a failed leader must be repeated well before other brokers consider its replica silent. */
const claimTimeoutMs = 2_000;

export function agreedAlerts(log: SharedLog, now: () => number): AgreedAlerts {
  const part = log.open(alertsPart);
  const propose = (change: AlertsChange | AcknowledgementChange): Promise<void> =>
    part
      .propose({ atMs: now(), change }, { signal: AbortSignal.timeout(proposeTimeoutMs) })
      .catch((error: unknown) => {
        if (!(error instanceof RangeError) || error instanceof InvalidInputError) throw error;
        // In this interface, every RangeError means a refusal, so a programming error must not leave as one.
        throw ConnectError.from(error, Code.Internal);
      });
  return {
    get machine() {
      return part.state;
    },
    propose,
    proposeAcknowledgement: propose,
    subscribe: (listener) => part.subscribe(listener),
  };
}

export function agreedVersions(log: SharedLog): VersionLog {
  const part = log.open(configPart);
  return {
    get state() {
      return part.state;
    },
    catchUp: () => answered(() => part.catchUp()),
    propose: (command) => answered(() => part.propose(command)),
    subscribe: (listener) => part.subscribe(listener),
  };
}

export function agreedBoards(log: SharedLog): BoardStore {
  const part = log.open(boardsPart);
  return {
    get state() {
      return part.state;
    },
    catchUp: () => answered(() => part.catchUp()),
    propose: (command) =>
      answered(() =>
        part.propose(command).catch((error: unknown) => {
          // Callers check a command before they propose it, so a refusal means that a concurrent change came first.
          throw error instanceof InvalidInputError ? new ConnectError(error.message, Code.Aborted) : error;
        }),
      ),
  };
}

export function agreedElections(log: SharedLog): ElectionLog {
  const part = log.open(electionsPart);
  return {
    get groups() {
      return part.state.groups;
    },
    get isCurrent() {
      return part.isCurrent;
    },
    propose: (claims) => part.propose(claims, { signal: AbortSignal.timeout(claimTimeoutMs) }),
  };
}
