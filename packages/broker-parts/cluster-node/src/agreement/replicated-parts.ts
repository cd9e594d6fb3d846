import { type AlertsCommand, AlertsFsm, encodeAlertsCommand } from "@mon/alerts/agreed";
import { type BoardsCommand, BoardsFsm, encodeBoardsCommand } from "@mon/boards";
import { encodeVersionsCommand, type VersionsCommand, VersionsFsm } from "@mon/config/versions";
import { encodeHostsCommand, type HostsCommand, HostsFsm } from "@mon/hostmgr/hosts";
import { encodeScalingCommand, type ScalingCommand, ScalingFsm } from "@mon/hostmgr/scaling";
import type { FSM } from "@mon/raft";

/** What became of a command. One that is refused has changed nothing. */
export type PartOutcome = { readonly ok: true } | { readonly ok: false; readonly reason: string };

/**
 * A part of what the members of a cluster agree on. It has commands and a state machine of its own, and shares the log, its snapshots
 * and its majority with the others.
 */
export interface ReplicatedPart<Machine extends FSM<PartOutcome>, Command, Change = never> {
  /** Stored with each command and in snapshots: it never changes, and no other part gets it. */
  readonly number: number;
  /**
   * The version of commands that brought this part, see `commandVersion` of `@mon/cluster`; not lower than that of the number before.
   * Nothing of the part is written until the members have agreed on that version, which they do once all of them know it.
   */
  readonly since: number;
  /**
   * Makes the state machine, empty. One that restores a snapshot without chunks is empty again: the snapshot is older than the part.
   *
   * @param changed - to be called after each change, with what has changed, or with undefined when all may have
   */
  readonly create: (changed: (change: Change | undefined) => void) => Machine;
  /** The bytes of a command. @throws {RangeError} for a malformed one */
  readonly encode: (command: Command) => Uint8Array;
}

/**
 * What members agree on in addition to the cluster itself, which has number 0: its state says which versions they know. A new part is a
 * new entry, with the next number and the next version of commands, which is 9. A part that is no longer used keeps its entry.
 */
export const replicatedParts: {
  readonly hosts: ReplicatedPart<HostsFsm, HostsCommand, readonly string[]>;
  readonly scaling: ReplicatedPart<ScalingFsm, ScalingCommand>;
  readonly alerts: ReplicatedPart<AlertsFsm, AlertsCommand, undefined>;
  readonly config: ReplicatedPart<VersionsFsm, VersionsCommand, undefined>;
  readonly boards: ReplicatedPart<BoardsFsm, BoardsCommand>;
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
};

/** Any part, for what does not depend on its commands. */
export type AnyPart = ReplicatedPart<FSM<PartOutcome>, never, unknown>;

/** {@link replicatedParts} by number. */
export const everyPart: readonly AnyPart[] = Object.values(replicatedParts);
