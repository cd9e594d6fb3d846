import { StoreError } from "@mon/store";
import { type KeySpace, registryPartitions } from "../keys/key-space.ts";
import type { ServerCommands } from "../servers/server-commands.ts";
import { engineVersion, parseMark, type StoreMark } from "../servers/store-marks.ts";
import { readProcessMarks } from "../servers/write-marks.ts";

export interface PreconditionDeps {
  readonly servers: ServerCommands;
  readonly keys: KeySpace;
  readonly now: () => number;
  readonly wait: (ms: number) => Promise<void>;
  /** Whether the caller has asked for a migration. */
  readonly migrates: boolean;
  readonly cluster: string;
  /** The writer id of this process's predecessor, which has stopped. */
  readonly formerWriter: string | undefined;
}

/** A process of an earlier release sets a mark at least every 11 seconds. */
const observed = { times: 24, intervalMs: 500 } as const;
/** A process whose mark is this old has exited, even if its clock is somewhat behind. */
const endedMs = 120_000;

/**
 * Returns whether a store has the old packed layout, so that its migration must begin. It changes nothing.
 *
 * @throws {StoreError} STORE_UNUSABLE if the caller has not asked for that; STORE_UNAVAILABLE while a process of an earlier release uses it
 */
export async function needsMigration(deps: PreconditionDeps): Promise<boolean> {
  const { servers, keys, migrates, cluster } = deps;
  const marks = await readOldMarks(deps);
  if (marks === undefined) return false;
  // The check of the marks refuses these stores.
  if (marks.some((mark) => mark.layout !== undefined)) return false;
  if (cluster !== "" && marks.some((mark) => mark.cluster !== "" && mark.cluster !== cluster)) return false;
  // The marks may have been deleted to take the store over.
  const hasHosts = await hasOldRegistry(servers, keys);
  if (!hasHosts && marks.length === 0) return false;
  if (hasHosts && !migrates)
    throw new StoreError(
      "STORE_UNUSABLE",
      `the keys ${keys.prefix}:* have the layout of an earlier release: stop all processes of that release, and open the store ` +
        "with { migrates: true }, after which they cannot open it",
    );
  const user = await findRunningProcess(deps);
  // A process of this release sets write marks too, but only after it has raised the store's.
  if ((await readOldMarks(deps)) === undefined) return false;
  if (user === undefined) return true;
  throw new StoreError(
    "STORE_UNAVAILABLE",
    `a process of an earlier release is using the keys ${keys.prefix}:* on redis at ${user}: stop all brokers and programs of that ` +
      "release, and the data then moves to the new layout",
  );
}

/** Whether the old layout's registry lists any host. */
export async function hasOldRegistry(servers: ServerCommands, keys: KeySpace): Promise<boolean> {
  const replies = Array.from({ length: registryPartitions }, (_, partition) =>
    servers.read(String(partition), [
      ["ZRANGEBYSCORE", keys.registry(partition), "-inf", "+inf", "LIMIT", 0, 1],
    ]),
  );
  return (await Promise.all(replies)).some(([hostIds]) => (hostIds as string[]).length > 0);
}

/** Returns the marks of all primaries, or undefined if any of them has the new version. Others may be unreachable then. */
async function readOldMarks({ servers, keys }: PreconditionDeps): Promise<StoreMark[] | undefined> {
  const reads = servers.primaries().map(async ({ tag }) => {
    const [text] = await servers.read(tag, [["GET", keys.mark(tag)]]);
    return (typeof text === "string" && parseMark(text)) || [];
  });
  const reached = (await Promise.allSettled(reads)).flatMap((one) =>
    one.status === "fulfilled" ? one.value : [],
  );
  return reached.some(({ version }) => version >= engineVersion)
    ? undefined
    : (await Promise.all(reads)).flat();
}

/** Returns a primary on which a process sets marks. A recent mark alone does not show that, because a process sets one when it stops. */
async function findRunningProcess(deps: PreconditionDeps): Promise<string | undefined> {
  const { servers, keys, now, wait, formerWriter } = deps;
  const primaries = servers.primaries();
  const read = (): Promise<Map<string, number>[]> =>
    Promise.all(primaries.map(({ tag }) => readProcessMarks(servers, tag, keys.written(tag))));
  const first = await read();
  const isRecent = ([writer, atMs]: [string, number]): boolean =>
    writer !== formerWriter && now() - atMs < endedMs;
  if (!first.some((marks) => [...marks].some(isRecent))) return undefined;
  for (let i = 0; i < observed.times; i++) {
    await wait(observed.intervalMs);
    const changed = (await read()).findIndex((marks, at) =>
      [...marks].some(([writer, atMs]) => first[at]!.get(writer) !== atMs),
    );
    if (changed >= 0) return primaries[changed]!.name;
  }
  return undefined;
}
