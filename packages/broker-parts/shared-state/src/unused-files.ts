import { readdirSync } from "node:fs";
import { stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { Code, ConnectError } from "@connectrpc/connect";
import { type Logger, Recurring } from "@mon/runtime";
import { additionsOf } from "./adoption.ts";
import { answered } from "./answered.ts";
import type { LocalLog } from "./local-log.ts";
import type { Addition, AnySharedPart, SharedLog } from "./part.ts";
import { emptyState, readPartFile, setAside } from "./part-file.ts";
import { sharedParts } from "./parts.ts";

/** A file whose state is not in force, because it was damaged or because the broker has joined a cluster. */
export interface UnusedFile {
  readonly path: string;
  /** The names of the collections that it has, or may have if it is unreadable. */
  readonly kinds: readonly string[];
  /** Why it is unreadable now. */
  readonly damage: string | undefined;
  /** Whether it was in force until it was found damaged. */
  readonly isSetAside: boolean;
}

/** What an adoption does with one collection of a file. */
interface AdoptedItems {
  readonly path: string;
  readonly kind: string;
  readonly added: string[];
  readonly leftOut: string[];
  readonly existing: string[];
}

interface UnusedFilesDeps {
  readonly nodeId: string;
  readonly local: LocalLog;
  /** The log that the broker uses. */
  readonly log: SharedLog;
  readonly now: () => number;
  readonly logger: Pick<Logger, "warn">;
}

/** How often known files are checked for a repair or removal. */
const checkEveryMs = 2_000;
const optionalParts = sharedParts.filter(({ file }) => file.essential === undefined);

/** Finds the unused files of a broker for its status, and adopts them on request. */
export class UnusedFiles {
  readonly #deps: UnusedFilesDeps;
  readonly #checking = new Recurring(() => this.#check(), checkEveryMs);
  #files: readonly (UnusedFile & { readonly part: AnySharedPart; readonly state: unknown })[] = [];
  #changeTimes = "";
  #isAdopting = false;

  constructor(deps: UnusedFilesDeps) {
    this.#deps = deps;
  }

  get files(): readonly UnusedFile[] {
    return this.#files;
  }

  /** Why backups are incomplete. This keeps a schedule from deleting the backups that still have the damaged state. */
  get omissions(): string[] {
    return this.#files
      .filter(
        ({ isSetAside, part }) => isSetAside && part.collections.some(({ restoredWith }) => restoredWith),
      )
      .map(({ path, kinds }) => `the ${kinds.join(", ")} in ${basename(path)} are not included`);
  }

  start(): void {
    this.#scan();
    for (const { path: file, kinds, damage } of this.#files)
      this.#deps.logger.warn(
        { file, kinds, damage },
        "the state in a file is not in force: see monctl status",
      );
    this.#checking.wake();
  }

  stop(): Promise<void> {
    return this.#checking.stop();
  }

  /** Adds the missing items of all readable files, except those of the kinds in `without`, and renames the files. */
  async adopt({
    dryRun,
    without,
  }: {
    readonly dryRun: boolean;
    readonly without: readonly string[];
  }): Promise<{ items: AdoptedItems[]; problems: string[] }> {
    const kinds = optionalParts.flatMap(({ collections }) => collections.map(({ name }) => name));
    const unknown = without.find((kind) => !kinds.includes(kind))?.slice(0, 64);
    if (unknown !== undefined)
      throw new ConnectError(
        `without: expected one of ${kinds.join(", ")}, got "${unknown}"`,
        Code.InvalidArgument,
      );
    if (this.#isAdopting) throw new ConnectError("another adoption is running", Code.Aborted);
    this.#isAdopting = true;
    try {
      const items = await answered(() => this.#adopt(dryRun, without));
      const problems = this.#files.flatMap(({ path, damage }) =>
        damage === undefined ? [] : `cannot read ${path}: ${damage}`,
      );
      return { items, problems };
    } catch (error) {
      const { rawMessage, code } = ConnectError.from(error);
      const outcome = dryRun ? "" : "; some items may have been added: repeat the command to add the rest";
      throw new ConnectError(rawMessage + outcome, code);
    } finally {
      this.#isAdopting = false;
      this.#scan();
    }
  }

  async #adopt(dryRun: boolean, without: readonly string[]): Promise<AdoptedItems[]> {
    const adopted: AdoptedItems[] = [];
    const { nodeId, log, now } = this.#deps;
    const nowMs = now();
    this.#scan();
    for (const { path, part, state } of this.#files.filter(({ damage }) => damage === undefined)) {
      const target = log.open(part);
      await target.catchUp();
      for (const collection of part.collections) {
        const missingIn = (other: unknown): Addition<unknown>[] =>
          additionsOf([collection], { nodeId, state }, other, nowMs);
        const additions = missingIn(target.state);
        const isWanted = !without.includes(collection.name);
        if (isWanted && !dryRun) for (const { command } of additions) await target.propose(command);
        const missing = new Set(additions.flatMap(({ items }) => items));
        const all = missingIn(emptyState(part)).flatMap(({ items }) => items);
        const existing = all.filter((item) => !missing.has(item));
        const [added, leftOut] = isWanted ? [[...missing], []] : [[], [...missing]];
        if (all.length > 0) adopted.push({ path, kind: collection.name, added, leftOut, existing });
      }
      if (!dryRun) setAside(path, "adopted");
    }
    return adopted;
  }

  async #check(): Promise<void> {
    const stats = await Promise.all(this.#files.map(({ path }) => stat(path).catch(() => undefined)));
    const changeTimes = stats.map((each) => each?.ctimeMs ?? 0).join();
    if (changeTimes !== this.#changeTimes) this.#scan();
    this.#changeTimes = changeTimes;
  }

  #scan(): void {
    const { local, log, now } = this.#deps;
    this.#files = optionalParts.flatMap((part) => {
      const own = local.pathOf(part.file.name);
      if (own === undefined) return [];
      return [...(log === local || part.onJoin === "ignore" ? [] : [own]), ...damagedCopiesOf(own)].flatMap(
        (path) => {
          const { state = emptyState(part), damage } = readPartFile(part, path);
          const kinds = part.collections
            .filter((collection) => damage !== undefined || collection.save(state, now()) !== undefined)
            .map(({ name }) => name);
          return kinds.length === 0 ? [] : { path, kinds, damage, isSetAside: path !== own, part, state };
        },
      );
    });
  }
}

function damagedCopiesOf(path: string): string[] {
  try {
    return readdirSync(dirname(path))
      .filter((name) => /^(.*)\.damaged(-\d+)?$/.exec(name)?.[1] === basename(path))
      .map((name) => join(dirname(path), name));
  } catch {
    // A broker on Redis may not have a data directory yet.
    return [];
  }
}
