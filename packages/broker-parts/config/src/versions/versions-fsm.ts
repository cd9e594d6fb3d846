import { hash } from "node:crypto";
import { asNewerVersion } from "@mon/base/internal";
import { decodeVersionsCommand } from "./command.ts";
import { nextState, noVersions, type VersionsState } from "./versions-state.ts";

/** The outcome of a command. One that is refused has changed nothing. */
export type VersionsOutcome = { readonly ok: true } | { readonly ok: false; readonly reason: string };

const snapshotFormat = 1;

/** The versions of a cluster's configuration, as a state machine for `@mon/raft`. */
export class VersionsFsm {
  readonly #changed: () => void;
  #state = noVersions;
  #hash: string | undefined;

  /** @param changed - called after each change; must not throw */
  constructor(changed: () => void = () => {}) {
    this.#changed = changed;
  }

  get state(): VersionsState {
    return this.#state;
  }

  /** @throws {Error} for a command of a newer format: then this member has to be upgraded */
  apply(entries: readonly { readonly data: Uint8Array }[]): readonly VersionsOutcome[] {
    return entries.map(({ data }) => {
      const command = decodeVersionsCommand(data);
      const next = typeof command === "string" ? command : nextState(this.#state, command);
      if (typeof next === "string") return { ok: false, reason: next };
      this.#set(next);
      return { ok: true };
    });
  }

  snapshot(): { chunks(): Iterable<Uint8Array> } {
    const bytes = Buffer.from(this.#text);
    return { chunks: () => [bytes] };
  }

  /** An empty snapshot predates this state machine, and restores no versions. @throws {RangeError} for a newer format */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    const text = Buffer.concat(parts).toString();
    const { format, state } = text === "" ? { format: snapshotFormat, state: noVersions } : JSON.parse(text);
    if (!(format <= snapshotFormat))
      throw asNewerVersion(
        new RangeError(`a newer broker wrote this configuration in format ${format}: upgrade this broker`),
      );
    this.#set(state);
  }

  /** 16 hexadecimal digits. */
  hash(): string {
    this.#hash ??= hash("sha256", this.#text).slice(0, 16);
    return this.#hash;
  }

  get #text(): string {
    const { versions, confirmByMs, ringChanges } = this.#state;
    return JSON.stringify({ format: snapshotFormat, state: { versions, confirmByMs, ringChanges } });
  }

  #set(state: VersionsState): void {
    this.#state = state;
    this.#hash = undefined;
    this.#changed();
  }
}
