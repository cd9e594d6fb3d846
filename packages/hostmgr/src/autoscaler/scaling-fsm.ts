import { hash } from "node:crypto";
import { asNewerVersion } from "@mon/base/internal";
import { isOver, type ScalingAction } from "./scaling-action.ts";
import { decodeScalingCommand, type ScalingCommand, scalingCommandVersion } from "./scaling-command.ts";
import type { ScalingDecision, ScalingPause } from "./scaling-decision.ts";

/** The replicated state of scaling. Immutable. */
export interface ScalingState {
  readonly pause: ScalingPause;
  /** A number of brokers that was set manually; undefined while the signals decide. */
  readonly manual?: number | undefined;
  /**
   * Rises with each change that a decision depends on: a pause, a manual number, and each new action. A decision that is based on
   * an older revision is refused, so of two leaders that decide at the same time only one starts actions.
   */
  readonly revision: number;
  /** How many actions were ever started. */
  readonly begun: number;
  /** In the order of their start: all running actions, and the last 100 finished ones. */
  readonly actions: readonly ScalingAction[];
  /** The last 500 decisions, the newest last. */
  readonly decisions: readonly ScalingDecision[];
}

/** The outcome of a command. */
export type ScalingOutcome =
  | { readonly ok: true; readonly state: ScalingState }
  /** The command was refused, and the state is unchanged. */
  | { readonly ok: false; readonly reason: string };

const emptyScalingState: ScalingState = Object.freeze({
  pause: "none",
  revision: 0,
  begun: 0,
  actions: Object.freeze([]),
  decisions: Object.freeze([]),
});

/** The version of snapshots that this code writes. */
const snapshotVersion = 1;
// These limits are not configurable, because members with different values would diverge.
const overMax = 100;
const decisionsMax = 500;

/** The replicated state of scaling, as a state machine for `@mon/raft`. Applying a command is O(actions + decisions). */
export class ScalingFsm {
  #state = emptyScalingState;
  /** The hash of the current state, computed when it is needed. */
  #hash: string | undefined;

  /** The state of this member; others may be ahead. */
  get state(): ScalingState {
    return this.#state;
  }

  /** @throws {Error} for a command of a newer version: then this member has to be upgraded */
  apply(entries: readonly { readonly data: Uint8Array }[]): readonly ScalingOutcome[] {
    return entries.map(({ data }) => {
      const decoded = decodeScalingCommand(data);
      switch (decoded.is) {
        case "newer":
          throw asNewerVersion(
            new Error(
              `a newer broker wrote a command of version ${decoded.version}, and this one reads ${scalingCommandVersion}: upgrade this broker`,
            ),
          );
        case "malformed":
          return { ok: false, reason: decoded.reason };
        case "command": {
          const outcome = after(this.#state, decoded.command);
          if (outcome.ok) this.#replace(outcome.state);
          return outcome;
        }
        default:
          return decoded satisfies never;
      }
    });
  }

  /** The empty state has no chunks, so that older members without this state machine accept the snapshot. */
  snapshot(): { chunks(): Iterable<Uint8Array> } {
    const state = this.#state;
    return { chunks: () => (state === emptyScalingState ? [] : [encoded(state)]) };
  }

  /**
   * A snapshot without chunks is the empty state.
   *
   * @throws {RangeError} for a snapshot of a newer version; then nothing has changed
   */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    if (parts.length === 0) {
      this.#replace(emptyScalingState);
      return;
    }
    // Written by `encoded`; Raft has verified its checksum.
    const snapshot = JSON.parse(Buffer.concat(parts).toString()) as { version: number; state: ScalingState };
    if (!(snapshot.version <= snapshotVersion))
      throw asNewerVersion(
        new RangeError(
          `a newer version wrote this snapshot of scaling (${snapshot.version}, and this one reads ${snapshotVersion}): upgrade this broker`,
        ),
      );
    this.#replace(snapshot.state);
  }

  /** 16 hexadecimal digits. O(1) while nothing changes, otherwise O(state). */
  hash(): string {
    this.#hash ??= hash("sha256", encoded(this.#state)).slice(0, 16);
    return this.#hash;
  }

  #replace(state: ScalingState): void {
    this.#state = state;
    this.#hash = undefined;
  }
}

function encoded({ pause, manual, revision, begun, actions, decisions }: ScalingState): Uint8Array {
  // The order of the fields is fixed, so that equal states have equal bytes.
  const state = { pause, manual, revision, begun, actions, decisions };
  return Buffer.from(JSON.stringify({ version: snapshotVersion, state }));
}

function after(state: ScalingState, command: ScalingCommand): ScalingOutcome {
  const { revision, actions } = state;
  switch (command.kind) {
    case "pause":
      return { ok: true, state: { ...state, pause: command.pause, revision: revision + 1 } };
    case "set":
      return { ok: true, state: { ...state, manual: command.brokers, revision: revision + 1 } };
    case "decide":
      return decided(state, command);
    case "advance": {
      const { action } = command;
      const known = actions.find(({ key }) => key === action.key);
      if (known === undefined) return refused(`there is no action ${action.key}`);
      if (action.step !== known.step + 1 || isOver(known))
        return refused(`expected step ${known.step + 1} of ${action.key}, got ${action.step}`);
      const next = actions.map((each) => (each === known ? action : each));
      return { ok: true, state: { ...state, actions: kept(next) } };
    }
    default:
      return command satisfies never;
  }
}

function decided(
  state: ScalingState,
  { revision, decision, actions }: Extract<ScalingCommand, { kind: "decide" }>,
): ScalingOutcome {
  if (revision !== state.revision)
    return refused(`the decision is based on revision ${revision}, and the current one is ${state.revision}`);
  const wanted = Math.abs(decision.desired - decision.current);
  if (actions.length > wanted)
    return refused(`a decision for ${wanted} brokers cannot start ${actions.length} actions`);
  const keys = new Set(state.actions.map(({ key }) => key));
  const busy = new Set(state.actions.filter((each) => !isOver(each)).map(({ nodeId }) => nodeId));
  for (const { key, nodeId, step } of actions) {
    if (keys.has(key) || step !== 0) return refused(`action ${key} exists already`);
    if (busy.has(nodeId)) return refused(`another action for ${nodeId} is running`);
    keys.add(key);
    busy.add(nodeId);
  }
  return {
    ok: true,
    state: {
      ...state,
      revision: revision + (actions.length === 0 ? 0 : 1),
      begun: state.begun + actions.length,
      actions: kept([...state.actions, ...actions]),
      decisions: [...state.decisions, decision].slice(-decisionsMax),
    },
  };
}

function kept(actions: readonly ScalingAction[]): readonly ScalingAction[] {
  let surplus = actions.filter(isOver).length - overMax;
  return surplus <= 0 ? actions : actions.filter((action) => !isOver(action) || surplus-- <= 0);
}

function refused(reason: string): ScalingOutcome {
  return { ok: false, reason };
}
