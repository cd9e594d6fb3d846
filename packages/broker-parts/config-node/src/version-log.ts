import { Code, ConnectError } from "@connectrpc/connect";
import {
  encodeVersionsCommand,
  nextState,
  type Settings,
  type VersionsCommand,
  type VersionsState,
} from "@mon/config/versions";
import type { SavedVersions } from "./saved-versions.ts";

/** Where versions are committed: the log of a cluster, or the file of a standalone broker. */
export interface VersionLog {
  /** What this broker knows; others may be ahead. */
  readonly state: VersionsState;
  /** Resolves when {@link state} has all that was committed before. @throws {ConnectError} UNAVAILABLE without a majority */
  catchUp(): Promise<void>;
  /** @throws {ConnectError} UNAVAILABLE if the outcome is unknown; another code if the command is refused */
  propose(command: VersionsCommand): Promise<void>;
  /** Registers a listener that is called after each change. It must not throw. */
  subscribe(listener: () => void): void;
}

/** The versions of a standalone broker, in its data directory. */
export class StandaloneLog implements VersionLog {
  readonly #file: SavedVersions;
  readonly #own: () => Settings;
  #listener: () => void = () => {};

  /** @param own - returns the values of the cluster's keys in the broker's own sources; they are saved with each new version */
  constructor(file: SavedVersions, own: () => Settings) {
    this.#file = file;
    this.#own = own;
  }

  get state(): VersionsState {
    return this.#file.saved.state;
  }

  async catchUp(): Promise<void> {}

  async propose(command: VersionsCommand): Promise<void> {
    const { saved } = this.#file;
    let state: VersionsState | string;
    try {
      // A standalone broker may later form a cluster, so its versions must respect the cluster's size limits.
      encodeVersionsCommand(command);
      state = nextState(saved.state, command);
    } catch (error) {
      state = ConnectError.from(error).rawMessage;
    }
    if (typeof state === "string") throw new ConnectError(state, Code.InvalidArgument);
    try {
      this.#file.save({ state, own: command.type === "commit" ? this.#own() : saved.own });
    } catch (error) {
      throw new ConnectError(`could not save the version: ${Object(error).message}`, Code.Unavailable);
    }
    this.#listener();
  }

  subscribe(listener: () => void): void {
    this.#listener = listener;
  }
}
