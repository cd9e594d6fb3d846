import {
  type AcknowledgementChange,
  type AlertsChange,
  type AlertsCommand,
  AlertsFsm,
  encodeAlertsCommand,
} from "@mon/alerts/agreed";
import { type BoardsCommand, BoardsFsm, encodeBoardsCommand } from "@mon/boards";
import { type Claim, ElectionsFsm, encodeClaims, haElectionsSince } from "@mon/cluster/internal-ha";
import { encodeVersionsCommand, type VersionsCommand, VersionsFsm } from "@mon/config/versions";
import { encodeHostsCommand, type HostsCommand, HostsFsm } from "@mon/hostmgr/hosts";
import { encodeScalingCommand, type ScalingCommand, ScalingFsm } from "@mon/hostmgr/scaling";
import type { FSM } from "@mon/raft";

/** The outcome of a command. A refused command changes nothing. */
export type PartOutcome = { readonly ok: true } | { readonly ok: false; readonly reason: string };

/**
 * A part of the replicated state. It has its own commands and state machine, and shares the Raft log and snapshots with the other
 * parts.
 */
export interface ReplicatedPart<Machine extends FSM<PartOutcome>, Command, Change = never> {
  /** The unique id of this part. It is stored with each command and in snapshots, so it must never change or be reused. */
  readonly number: number;
  /**
   * The command version that introduced this part (see `commandVersion` of `@mon/cluster`). It may not be lower than that of the
   * previous part. Nothing of the part is written until all members support that version and have agreed on it.
   */
  readonly since: number;
  /**
   * Creates an empty state machine. Restoring a snapshot without chunks must empty it again, because such a snapshot predates the
   * part.
   *
   * @param changed - to be called after each change, with what has changed, or with undefined when all may have
   */
  readonly create: (changed: (change: Change | undefined) => void) => Machine;
  /** The bytes of a command. @throws {RangeError} for a malformed one */
  readonly encode: (command: Command) => Uint8Array;
}

/**
 * The replicated parts. Number 0 is the cluster itself, whose state records the agreed command version. A new part gets a new
 * entry, with the next number and the next command version, which is 13. A part that is no longer used keeps its entry.
 */
export const replicatedParts: {
  readonly hosts: ReplicatedPart<HostsFsm, HostsCommand, readonly string[]>;
  readonly scaling: ReplicatedPart<ScalingFsm, ScalingCommand>;
  readonly alerts: ReplicatedPart<AlertsFsm, AlertsCommand<AlertsChange | AcknowledgementChange>, undefined>;
  readonly config: ReplicatedPart<VersionsFsm, VersionsCommand, undefined>;
  readonly boards: ReplicatedPart<BoardsFsm, BoardsCommand>;
  readonly haElections: ReplicatedPart<ElectionsFsm, readonly Claim[]>;
} = {
  hosts: {
    number: 1,
    since: 1,
    create: (changed) => new HostsFsm(changed),
    encode: encodeHostsCommand,
  },
  scaling: {
    number: 2,
    since: 1,
    create: () => new ScalingFsm(),
    encode: encodeScalingCommand,
  },
  alerts: {
    number: 3,
    since: 3,
    create: (changed) => new AlertsFsm(() => changed(undefined)),
    encode: encodeAlertsCommand,
  },
  config: {
    number: 4,
    since: 4,
    create: (changed) => new VersionsFsm(() => changed(undefined)),
    encode: encodeVersionsCommand,
  },
  boards: {
    number: 5,
    since: 8,
    create: () => new BoardsFsm(),
    encode: encodeBoardsCommand,
  },
  haElections: {
    number: 6,
    since: haElectionsSince,
    create: () => new ElectionsFsm(),
    encode: encodeClaims,
  },
};

/** Any part, for code that does not depend on its command type. */
export type AnyPart = ReplicatedPart<FSM<PartOutcome>, never, unknown>;

/** The values of {@link replicatedParts}, in the order of their `number`. */
export const everyPart: readonly AnyPart[] = Object.values(replicatedParts);
