import { Code, ConnectError } from "@connectrpc/connect";
import { brokerSchema } from "@mon/config";
import {
  assertKey,
  differenceOf,
  fileAuthor,
  homeOf,
  type KeyChange,
  newestOf,
  type Settings,
  shortestForm,
  shownValueOf,
  type VersionsState,
} from "@mon/config/versions";
import { type Loaded, problemLines } from "./local-config.ts";

/** What an author wants to change. */
export interface Edit {
  readonly set: Settings;
  /** Keys that revert to each broker's own flags, variables and file. */
  readonly unset: readonly string[];
}

/** The configuration that an edit is applied to. */
export interface EditBase {
  readonly settings: Settings;
  /** The keys of the ring; undefined for a standalone broker. */
  readonly ring: Settings | undefined;
  /** This broker's own sources. */
  readonly own: Loaded;
  /** The path of this broker's configuration file; undefined when it has none. */
  readonly file: string | undefined;
}

/** Maximum keys in one edit. It exceeds the number of keys, including the weights and zones of the largest cluster. */
const keysMax = 2_500;

/** The keys that only give a new ring its first values, with what to do instead of changing them. */
const fixedAtFormation = new Map([
  ["cluster.virtualNodes", "change it with monctl ring set --virtual-nodes"],
  ["cluster.shardBucketMs", "change the shard key with monctl ring set --shard-by"],
  ["cluster.hash", "an existing cluster keeps its hash function"],
]);

/**
 * The content of the version that an edit makes, with each value in its shortest form.
 *
 * @returns no changes when nothing differs
 * @throws {ConnectError} INVALID_ARGUMENT with a line for each key that cannot be changed so
 */
export function edited({ set, unset }: Edit, base: EditBase): { settings: Settings; changes: KeyChange[] } {
  const wanted = [...Object.entries(set), ...unset.map((key) => [key, undefined] as const)];
  if (wanted.length > keysMax) throw refusal([`a change may name ${keysMax} keys, and has ${wanted.length}`]);
  const settings = new Map(Object.entries(base.settings));
  const changes: KeyChange[] = [];
  const problems: string[] = [];
  for (const [key, text] of new Map(wanted)) {
    try {
      if (text === undefined && Object.hasOwn(set, key)) throw new Error(`${key} is both set and unset`);
      const change = homeOf(key) === "ring" ? ringChange(key, text, base) : clusterChange(key, text, base);
      if (change === undefined) continue;
      changes.push(change);
      if (text === undefined) settings.delete(key);
      else if (homeOf(key) === "cluster") settings.set(key, change.after);
    } catch (error) {
      problems.push(...problemLines(error));
    }
  }
  if (problems.length > 0) throw refusal(problems);
  return { settings: Object.fromEntries([...settings].sort(([a], [b]) => (a < b ? -1 : 1))), changes };
}

/** The edit that restores the content of an earlier version. @throws {ConnectError} NOT_FOUND when the history does not have it */
export function rollbackEdit(state: VersionsState, number: number, { ring, own }: EditBase): Edit {
  const target = state.versions.find((version) => version.number === number);
  if (target === undefined) {
    const known = `${state.versions[0]!.number} to ${newestOf(state).number}`;
    throw new ConnectError(`there is no version ${number}: the history has ${known}`, Code.NotFound);
  }
  const later = state.versions.filter((version) => version.number > number);
  const ofFile = new Set(
    later.flatMap(({ author, changes }) => (author === fileAuthor ? changes.map(({ key }) => key) : [])),
  );
  // No version has these values in its settings, because they are stored in the ring or came from an earlier file.
  const restored = differenceOf(later).filter(({ key, before }) =>
    ofFile.has(key) ? before !== "" && before !== shownValueOf(own, key) : ring?.[key] !== undefined,
  );
  const set = { ...Object.fromEntries(restored.map(({ key, before }) => [key, before])), ...target.settings };
  return { set, unset: Object.keys(newestOf(state).settings).filter((key) => !Object.hasOwn(set, key)) };
}

/** Returns the error that refuses a change. It lists up to ten problems, and counts the rest. */
export function refusal(problems: readonly string[]): ConnectError {
  const more = problems.length > 10 ? [`and ${problems.length - 10} more`] : [];
  return new ConnectError([...problems.slice(0, 10), ...more].join("\n"), Code.InvalidArgument);
}

function clusterChange(key: string, text: string | undefined, base: EditBase): KeyChange | undefined {
  const { settings, own } = base;
  // A node-local key may hold a secret, so it is refused before its value is parsed or shown.
  assertKey(brokerSchema, key);
  const remedy = fixedAtFormation.get(key);
  if (remedy !== undefined) throw new Error(`${key} is read only when a cluster is formed: ${remedy}`);
  if (homeOf(key) === "node") throw new Error(`${key} is each broker's own: ${whereToChange(key, base)}`);
  const after = text === undefined ? undefined : shortestForm(brokerSchema, key, text);
  if (after === settings[key]) return undefined;
  const ownValue = shownValueOf(own, key);
  return { key, before: settings[key] ?? ownValue, after: after ?? ownValue };
}

/** Says where an operator changes a key that the cluster does not manage. */
function whereToChange(key: string, { own, file }: EditBase): string {
  if (file === undefined)
    return "change it in the broker's variables or flags, or start the broker with a file: --config broker.yaml";
  const {
    path,
    key: { options },
  } = brokerSchema.entriesByPath.get(key)!.schemaKey;
  const { origin, source } = own.settings.get(path)!;
  if (origin === "flag" || origin === "environment") return `change ${source}, which overrides ${file}`;
  return `change it in ${file}${options.restart ? " and restart the broker" : ", which the broker reloads within seconds"}`;
}

function ringChange(key: string, text: string | undefined, { ring }: EditBase): KeyChange | undefined {
  const [path = "", nodeId] = key.split("@");
  assertKey(brokerSchema, path);
  if (ring === undefined) throw new Error(`${path} is for clusters, and this broker is in none`);
  if (text === undefined) throw new Error(`${path} cannot be unset: the ring always has a value`);
  const before = ring[key];
  if (before === undefined) {
    const known = Object.keys(ring).filter((each) => each.startsWith(path));
    const problem = nodeId === undefined ? `${path} needs a broker` : `the ring has no key ${key}`;
    throw new Error(`${problem}: write ${known.slice(0, 3).join(" or ")}`);
  }
  // An empty zone is valid, and means that the broker is its own failure domain.
  const after = path === "cluster.zone" && text === "" ? "" : shortestForm(brokerSchema, path, text);
  return after === before ? undefined : { key, before, after };
}
