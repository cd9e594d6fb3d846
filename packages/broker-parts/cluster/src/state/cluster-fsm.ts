import { hash } from "node:crypto";
import { asNewerVersion } from "@mon/base/internal";
import type { Entry, FSM, FsmSnapshot } from "@mon/raft";
import { applyCommand } from "./apply-command.ts";
import { type ClusterState, decodeState, emptyClusterState, encodeState } from "./cluster-state.ts";
import { decodeCommand } from "./command.ts";
import { agreedCommandVersion, commandVersion } from "./command-version.ts";
import { ClusterRefusal, type RefusalCode } from "./refusal.ts";

/** The result of a command. */
export type ClusterOutcome =
  | { readonly ok: true; readonly state: ClusterState }
  | { readonly ok: false; readonly code: RefusalCode; readonly reason: string };

/** The cluster's state as a state machine for `@mon/raft`. */
export class ClusterFsm implements FSM<ClusterOutcome> {
  #state: ClusterState = emptyClusterState;
  readonly #changed: (state: ClusterState) => void;
  readonly #knownVersion: number;

  /**
   * @param changed - called with each new state; must not throw
   * @param knownVersion - the newest version of commands that this member knows, those of other state machines on the same log
   *   included
   */
  constructor(changed: (state: ClusterState) => void = () => {}, knownVersion: number = commandVersion) {
    this.#changed = changed;
    this.#knownVersion = knownVersion;
  }

  /** The state as applied on this member. Other members may be ahead. */
  get state(): ClusterState {
    return this.#state;
  }

  /** @throws {Error} for a command of a newer version: this member must be upgraded before it can go on */
  apply(entries: readonly Entry[]): readonly ClusterOutcome[] {
    const before = this.#state;
    const outcomes = entries.map(({ data }) => this.#applyOne(data));
    if (this.#state !== before) this.#changed(this.#state);
    return outcomes;
  }

  #applyOne(data: Uint8Array): ClusterOutcome {
    const decoded = decodeCommand(data);
    switch (decoded.is) {
      case "newer":
        throw newerVersion(decoded.version);
      case "malformed":
        return { ok: false, code: "CLUSTER_MALFORMED", reason: decoded.reason };
      case "command":
        try {
          const state = applyCommand(this.#state, decoded.command);
          if (agreedCommandVersion(state) > this.#knownVersion)
            throw newerVersion(agreedCommandVersion(state));
          this.#state = state;
          return { ok: true, state };
        } catch (error) {
          if (!(error instanceof ClusterRefusal)) throw error;
          return { ok: false, code: error.code, reason: error.message };
        }
      default:
        return decoded satisfies never;
    }
  }

  snapshot(): FsmSnapshot {
    const state = this.#state;
    return { chunks: () => [encodeState(state)] };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    this.#state = decodeState(Buffer.concat(parts), this.#knownVersion);
    this.#changed(this.#state);
  }

  /** The first 16 hexadecimal digits of the SHA-256 of the encoded state. */
  hash(): string {
    return hash("sha256", encodeState(this.#state)).slice(0, 16);
  }
}

function newerVersion(version: number): Error {
  return asNewerVersion(
    new Error(
      `the brokers of the cluster use commands of version ${version}, which this one does not know: upgrade it`,
    ),
  );
}
