import { setTimeout as delay } from "node:timers/promises";
import { StoreError } from "@mon/store";
import type { ServerCommands } from "./server-commands.ts";
import { ServerError } from "./server-error.ts";
import type { Primary } from "./servers.ts";
import { slotOf } from "./slot.ts";
import { hasSlot } from "./topology.ts";

/** How a store arranges its keys. `packed` is compact and fast; `plain` is JSON that other programs can read. */
export type RedisLayout = "packed" | "plain";

/** The content of a mark. */
export interface StoreMark {
  /** The version of the key format. */
  readonly version: number;
  /** Absent in the packed layout. */
  readonly layout?: string | undefined;
  /** False if the keys of hosts have no hash tags; otherwise absent. */
  readonly hashTags?: false | undefined;
  /** The name of the broker cluster that owns the store; empty until a cluster claims it. */
  readonly cluster: string;
  /** The id of the store. It is chosen at random with the first mark, and is the same on all primaries. */
  readonly store: string;
  /** A random id of this mark. If it changes, the previous mark was lost. */
  readonly mark: string;
}

/** The result of a check of the marks. */
export interface StoreMarksReport {
  readonly store: string;
  /** Primaries whose earlier mark is missing, which means that they have lost their data. */
  readonly emptied: readonly string[];
  /** Primaries that this check has marked. */
  readonly marked: readonly string[];
}

export interface StoreMarksDeps {
  readonly servers: ServerCommands;
  /** A store of another layout is refused. Default `packed`. */
  readonly layout?: RedisLayout;
  /** Whether the keys of hosts have hash tags. A store with the other kind of keys is refused. Default true. */
  readonly hashTags?: boolean;
  /** Returns the key of the mark with a hash tag: `monitor:meta:{tag}`. */
  readonly keyOf: (tag: string) => string;
  /** Returns a new unique id for a store or a mark. */
  readonly newStoreId: () => string;
  /** Returns the current name of the broker cluster; empty if it has none. */
  readonly cluster: () => string;
  /** Called before a mark that is not known yet is read or created. It must not reject. */
  readonly onNewTag?: (tag: string) => Promise<void>;
  /** Called when data is gone, and a second check has confirmed it. `lost` has the missing marks. */
  readonly onEmptied: (report: StoreMarksReport, lost: MarkIds) => void;
}

/** The ids of marks by hash tag. */
export type MarkIds = Readonly<Record<string, string>>;

/** The version of a store that has the storage engine's keys. The old packed layout had 1 and 3, and its releases refuse this one. */
export const engineVersion = 5;

/** The mark's fields for each layout. Brokers that know only the packed layout ignore `layout`, and refuse version 2. */
const formats = {
  packed: { version: engineVersion },
  plain: { version: 2, layout: "plain" },
} as const satisfies Record<RedisLayout, Partial<StoreMark>>;

/** The mark's fields for the plain layout without hash tags. Releases up to 0.4.0 refuse its version. */
const untaggedFormat = { version: 4, layout: "plain", hashTags: false } as const;

function formatOf({
  layout = "packed",
  hashTags = true,
}: StoreMarksDeps): Pick<StoreMark, "version" | "layout" | "hashTags"> {
  return hashTags ? formats[layout] : untaggedFormat;
}

/**
 * A compare-and-set of a mark, the key that records the store's format version and cluster on each server. It replaces the value
 * ARGV[1] by ARGV[2], and does nothing if another broker has changed the mark since it was read.
 */
const renameScript = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end";

/** The delay of a check after links have changed, and the delay before a failed check is retried. */
const checkDelayMs = 100;
const retryDelayMs = 1000;
/**
 * How long after a mark was missing it is checked again, before it is reported. While sentinels promote a replica, the old
 * primary may come back empty and still answer as a primary.
 */
const confirmDelayMs = 2000;

/**
 * Detects a server that has come back without the store's data (R27). Each primary has a mark: a key under the hash tag of its
 * first slot, which migrates with that slot and is not deleted while a process knows it. The marks are checked whenever links or
 * primaries change. If a mark is missing, the server's other data is gone too.
 */
export class StoreMarks {
  readonly #deps: StoreMarksDeps;
  /** The id of each known mark, by hash tag. */
  readonly #tags = new Map<string, string>();
  /** Tags whose marks are missing. They stay here until a check completes and reports them. */
  readonly #lost = new Set<string>();
  /** The ids of the missing marks, by tag. If such a mark reappears, its data is back as well. */
  readonly #missed = new Map<string, string>();
  /** The primaries that were marked while a loss was not reported yet. */
  readonly #marked = new Set<string>();
  /** The tags that the last check could not read. */
  readonly #unread = new Set<string>();
  #store: string | undefined;
  /** The version to which all marks must be raised. */
  #wantedVersion: number;
  #misses = 0;
  #timer: NodeJS.Timeout | undefined;
  #look: Promise<StoreMarksReport> | undefined;
  /** The tail of the queue of {@link check}. */
  #checking: Promise<unknown> = Promise.resolve();
  readonly #closed = new AbortController();
  readonly #onChanged = (): void => this.scheduleCheck();

  constructor(deps: StoreMarksDeps) {
    this.#deps = deps;
    this.#wantedVersion = formatOf(deps).version;
  }

  /**
   * Checks the marks, creates the missing ones, and repeats the check whenever links change. It succeeds while part of a cluster
   * is unreachable, provided that another primary has a mark.
   *
   * @throws {StoreError} STORE_VERSION_UNKNOWN; STORE_UNUSABLE if the store belongs to another cluster or has another layout; or
   * a {@link ServerError}
   */
  async start(): Promise<StoreMarksReport> {
    const report = await this.look().catch((error: unknown) => {
      if (this.#store === undefined || !(error instanceof ServerError)) throw error;
      this.#schedule(retryDelayMs);
      return { store: this.#store, emptied: [], marked: [] };
    });
    this.#deps.servers.on("changed", this.#onChanged);
    return report;
  }

  /** The id of the store; undefined before {@link start}. */
  get store(): string | undefined {
    return this.#store;
  }

  /** The marks that the servers should have. A missing one stays here until its loss is reported. */
  get ids(): MarkIds {
    return Object.fromEntries([...this.#tags, ...this.#missed]);
  }

  /** How often a mark has been found missing, whether or not that was confirmed. */
  get misses(): number {
    return this.#misses;
  }

  /** Adds the marks that an earlier process knew. The next check finds those that are missing. */
  expect(ids: MarkIds): void {
    for (const [tag, id] of Object.entries(ids)) this.#tags.set(tag, id);
  }

  /** Stops checking a mark, unless it is missing and that has not been reported yet. @returns whether it is forgotten */
  async forget(tag: string): Promise<boolean> {
    // A look that is under way would add it again.
    while (this.#look !== undefined) await Promise.allSettled([this.#look]);
    if (this.#missed.has(tag)) return false;
    this.#tags.delete(tag);
    return true;
  }

  /**
   * Checks the marks now, or joins a check that is already running.
   *
   * @throws the same errors as {@link start}
   */
  look(): Promise<StoreMarksReport> {
    this.#look ??= this.#find().finally(() => {
      this.#look = undefined;
    });
    return this.#look;
  }

  /**
   * Checks the marks, and reports a loss to `onEmptied` once it is confirmed. An unreachable primary does not hide the loss of another.
   *
   * @throws the same errors as {@link start}; the check is then repeated in the background
   */
  check(): Promise<void> {
    const check = this.#checking.then(() => this.#check());
    this.#checking = check.catch(() => this.#schedule(retryDelayMs));
    return check;
  }

  /** Runs {@link check} in the background. */
  scheduleCheck(): void {
    this.#schedule(checkDelayMs);
  }

  close(): void {
    this.#closed.abort();
    this.#deps.servers.off("changed", this.#onChanged);
    clearTimeout(this.#timer);
  }

  #schedule(afterMs: number): void {
    if (this.#closed.signal.aborted || this.#timer !== undefined) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      // A check that fails schedules the next one.
      this.check().catch(() => {});
    }, afterMs).unref();
  }

  async #check(): Promise<void> {
    // A look that is under way may have read the marks before the loss.
    await Promise.allSettled([this.#look]);
    let [outcome] = await Promise.allSettled([this.look()]);
    for (let suspects = this.#suspects; suspects.length > 0; suspects = this.#suspects) {
      await delay(confirmDelayMs, undefined, { signal: this.#closed.signal });
      [outcome] = await Promise.allSettled([this.look()]);
      const tags = this.#suspects.filter((tag) => suspects.includes(tag));
      if (tags.length === 0) continue;
      const lost = Object.fromEntries(tags.map((tag) => [tag, this.#missed.get(tag)!]));
      for (const tag of tags) this.#missed.delete(tag);
      const emptied = namesOf(this.#deps.servers.primaries(), tags);
      const marked = [...this.#marked];
      this.#marked.clear();
      this.#deps.onEmptied({ store: this.#store!, emptied, marked }, lost);
    }
    if (outcome.status === "rejected") throw outcome.reason;
  }

  /** The tags whose marks the last look has found missing. */
  get #suspects(): string[] {
    return [...this.#missed.keys()].filter((tag) => !this.#unread.has(tag));
  }

  async #find(): Promise<StoreMarksReport> {
    const primaries = this.#deps.servers.primaries();
    const { ids } = this;
    const added = primaries.map(({ tag }) => tag).filter((tag) => !(tag in ids));
    await Promise.all(added.map((tag) => this.#deps.onNewTag?.(tag)));
    const tags = [...Object.keys(ids), ...added];
    const { present, failures } = await this.#readReachable(tags);
    this.#unread.clear();
    for (const tag of failures.keys()) this.#unread.add(tag);
    // Compare the ids, not just the presence: another broker may already have found the server empty and marked it again.
    for (const [tag, mark] of [...this.#tags]) {
      if (failures.has(tag) || present.get(tag)?.mark === mark) continue;
      this.#tags.delete(tag);
      this.#lost.add(tag);
      this.#misses++;
      if (!this.#missed.has(tag)) this.#missed.set(tag, mark);
    }
    for (const [tag, { mark, store }] of present) {
      this.#tags.set(tag, mark);
      if (this.#missed.get(tag) !== mark) continue;
      this.#missed.delete(tag);
      this.#lost.delete(tag);
      this.#store = store;
    }
    if (failures.size > 0) throw failures.values().next().value;
    await this.#claim(present);
    const unmarked = primaries.filter(({ tag }) => !this.#tags.has(tag));
    let store = this.#store;
    if (store === undefined) {
      // Mark one server first, so that brokers that start concurrently agree on a single store id there.
      store = await this.#set(unmarked.slice(0, 1), this.#deps.newStoreId());
      this.#store = store;
      await this.#set(unmarked.slice(1), store);
    } else {
      await this.#set(unmarked, store);
    }
    const emptied = namesOf(primaries, [...this.#lost]);
    this.#lost.clear();
    const marked = unmarked.map(({ name }) => name);
    if (this.#missed.size === 0) this.#marked.clear();
    else for (const name of marked) this.#marked.add(name);
    return { store, emptied, marked };
  }

  async #read(tags: readonly string[]): Promise<Map<string, StoreMark>> {
    const { present, failures } = await this.#readReachable(tags);
    if (failures.size > 0) throw failures.values().next().value;
    return present;
  }

  /** Returns the marks, and the errors of the servers that did not respond, by tag. */
  async #readReachable(
    tags: readonly string[],
  ): Promise<{ present: Map<string, StoreMark>; failures: Map<string, unknown> }> {
    const { servers, keyOf } = this.#deps;
    const outcomes = await Promise.allSettled(tags.map((tag) => servers.read(tag, [["GET", keyOf(tag)]])));
    const present = new Map<string, StoreMark>();
    const failures = new Map<string, unknown>();
    for (const [i, outcome] of outcomes.entries()) {
      const key = keyOf(tags[i]!);
      if (outcome.status === "rejected") {
        const { reason } = outcome;
        if (reason instanceof ServerError && reason.message.includes("WRONGTYPE"))
          throw new StoreError("STORE_UNUSABLE", `cannot read ${key} as a string: ${reason.message}`);
        failures.set(tags[i]!, reason);
        continue;
      }
      const [text] = outcome.value;
      if (typeof text !== "string") continue;
      const mark = this.#markFrom(key, text);
      present.set(tags[i]!, mark);
      this.#store ??= mark.store;
      this.#wantedVersion = Math.max(this.#wantedVersion, mark.version);
    }
    return { present, failures };
  }

  /**
   * Writes the cluster's name into unclaimed marks, and raises older versions.
   *
   * @throws {StoreError} STORE_UNUSABLE if another cluster claimed the store first
   */
  async #claim(present: ReadonlyMap<string, StoreMark>): Promise<void> {
    const { servers, keyOf } = this.#deps;
    const cluster = this.#deps.cluster();
    const version = this.#wantedVersion;
    const outdated = [...present].filter(
      ([, mark]) => (cluster !== "" && mark.cluster === "") || mark.version < version,
    );
    if (outdated.length === 0) return;
    await Promise.all(
      outdated.map(([tag, mark]) => {
        const updated = encoded({ ...mark, cluster: mark.cluster || cluster, version });
        return servers.send(tag, [["EVAL", renameScript, 1, keyOf(tag), encoded(mark), updated]]);
      }),
    );
    await this.#read(outdated.map(([tag]) => tag));
  }

  /** Marks primaries, and returns the store id in their marks. If another broker marked them first, its id wins. */
  async #set(primaries: readonly Primary[], store: string): Promise<string> {
    if (primaries.length === 0) return store;
    const { servers, keyOf, cluster, newStoreId } = this.#deps;
    const mark = encoded({
      ...formatOf(this.#deps),
      version: this.#wantedVersion,
      cluster: cluster(),
      store,
      mark: newStoreId(),
    });
    await Promise.all(primaries.map(({ tag }) => servers.send(tag, [["SET", keyOf(tag), mark, "NX"]])));
    const present = await this.#read(primaries.map(({ tag }) => tag));
    let name = store;
    for (const [tag, mark] of present) {
      this.#tags.set(tag, mark.mark);
      name = mark.store;
    }
    return name;
  }

  #markFrom(key: string, text: string): StoreMark {
    const mark = parseMark(text);
    if (mark === undefined)
      throw new StoreError(
        "STORE_CORRUPT",
        `expected ${key} to be a mark, got ${JSON.stringify(text.slice(0, 80))}`,
      );
    const { layout = "packed", hashTags = true } = this.#deps;
    const { version } = formatOf(this.#deps);
    const stored = mark.layout ?? "packed";
    if (stored !== layout && Object.hasOwn(formats, stored))
      throw new StoreError(
        "STORE_UNUSABLE",
        `the keys beside ${key} have the ${stored} layout, not the ${layout} one: set store.redis.layout to ${stored}, ` +
          `or give the ${layout} layout another prefix or database`,
      );
    if ((mark.hashTags ?? true) !== hashTags)
      throw new StoreError(
        "STORE_UNUSABLE",
        `the keys beside ${key} have ${hashTags ? "no hash tags" : "hash tags"}: set store.redis.hashTags to ${!hashTags}, ` +
          "and use monctl migrate to convert them into another prefix or database",
      );
    if (mark.version > version)
      throw new StoreError(
        "STORE_VERSION_UNKNOWN",
        `expected ${key} to be of version ${version} or earlier, got ${mark.version}`,
      );
    const cluster = this.#deps.cluster();
    if (cluster !== "" && mark.cluster !== "" && mark.cluster !== cluster)
      throw new StoreError(
        "STORE_UNUSABLE",
        `expected ${key} to belong to the cluster ${cluster}, got ${mark.cluster}: use another prefix or server; or, when no ` +
          `broker of that one is left, delete the keys ${this.#deps.keyOf("*")} to take the store over`,
      );
    return mark;
  }
}

/** Returns the names of the primaries that serve any of some tags. */
export function namesOf(primaries: readonly Primary[], tags: readonly string[]): string[] {
  return primaries.filter((primary) => tags.some((tag) => hasTag(primary, tag))).map(({ name }) => name);
}

/** Whether a primary serves the slot of a tag. */
export function hasTag({ slots }: Primary, tag: string): boolean {
  return hasSlot(slots, slotOf(tag));
}

/** Serializes a mark. The order of the keys is fixed, because the update script compares marks as strings. */
function encoded({ version, layout, hashTags, cluster, store, mark }: StoreMark): string {
  return JSON.stringify({ version, layout, hashTags, cluster, store, mark });
}

/** Returns undefined if the text is not a mark. */
export function parseMark(text: string): StoreMark | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof value !== "object" || value === null) return undefined;
  const {
    version,
    layout,
    hashTags,
    cluster,
    store,
    mark = "",
  } = value as Partial<Record<keyof StoreMark, unknown>>;
  if (typeof version !== "number" || typeof cluster !== "string" || typeof store !== "string")
    return undefined;
  if (typeof mark !== "string" || (layout !== undefined && typeof layout !== "string")) return undefined;
  return { version, layout, ...(hashTags === false && { hashTags }), cluster, store, mark };
}
