import { randomUUID } from "node:crypto";
import { InvalidInputError } from "@mon/base/internal";
import {
  encodeVersionsCommand,
  newestOf,
  nextState,
  type Settings,
  type VersionsCommand,
  VersionsFsm,
  type VersionsState,
} from "@mon/config/versions";
import type { Collection, SharedPart } from "../part.ts";

/** Only the local log keeps this field, because the members of a cluster have different sources. */
interface OwnSettings {
  /** The values that the broker's own sources had for the cluster's keys when the newest version was created. */
  readonly own?: Settings | undefined;
}

export type ConfigState = VersionsState & OwnSettings;
export type ConfigCommand = VersionsCommand & OwnSettings;

const format = 1;

/** The keys that `monctl config set` has changed. Secrets are never among them. */
export const settingsCollection: Collection<ConfigState, ConfigCommand> = {
  name: "settings",
  restoredWith: "state",
  save({ versions, confirmByMs }) {
    // A version that waits for its confirmation may still be rolled back.
    const settings = versions.at(confirmByMs === undefined ? -1 : -2)?.settings ?? {};
    return Object.keys(settings).length === 0 ? undefined : JSON.stringify({ format, settings });
  },
  // Only a new cluster takes settings in this way. Running brokers must validate them first, which `SettingsBackup` arranges.
  *additions(saved, state, { nowMs, origin }) {
    if (newestOf(state).number > 0) return;
    const settings = decodeSettings(saved);
    const changes = Object.entries(settings).map(([key, after]) => ({
      key,
      before: origin?.state.own?.[key] ?? "",
      after,
    }));
    const author = `broker:${origin?.nodeId}`;
    const comment = "what this broker had before it formed the cluster";
    const draft = { id: randomUUID(), atMs: nowMs, author, comment, settings, changes };
    yield { items: Object.keys(settings), command: { type: "commit", base: 0, draft, isRollback: false } };
  },
};

/**
 * The versions of the configuration. A member keeps its current version in the file too, because it needs some keys before the Raft log
 * is open. The file is essential, because falling back to a shorter retention would delete data.
 */
export const configPart: SharedPart<VersionsFsm, ConfigState, ConfigCommand, undefined> = {
  number: 4,
  since: 4,
  create: (changed) => new VersionsFsm(() => changed(undefined)),
  encode: ({ own: _, ...command }) => encodeVersionsCommand(command),
  stateOf: ({ state }) => state,
  apply(state, command) {
    const next = nextState(state, command);
    if (typeof next === "string") throw new InvalidInputError(next);
    return { ...next, own: command.own ?? state.own };
  },
  file: {
    name: "config.json",
    essential: "what monctl config has set",
    encode: ({ own, ...state }) => [`${JSON.stringify({ format, state, own })}\n`],
    decode(text) {
      const { format: found, state, own } = JSON.parse(text);
      if (found !== format) throw new Error(`it has format ${found}, and this broker reads ${format}`);
      if (typeof state?.versions?.at(-1)?.settings !== "object") throw new Error("it has no version");
      return { ...state, own };
    },
  },
  collections: [settingsCollection],
  onJoin: "ignore",
};

/** Reads the document `settings`. */
export function decodeSettings(saved: string): Settings {
  const { format: found, settings } = Object(JSON.parse(saved));
  if (found !== format) throw new InvalidInputError(`expected settings of format ${format}, got ${found}`);
  return Object.fromEntries(Object.entries(Object(settings)).map(([key, value]) => [key, String(value)]));
}
