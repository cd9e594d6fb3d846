import { StoreError } from "@mon/store";
import type { PrimarySlots, ServerCommands } from "./server-commands.ts";
import { ServerError } from "./server-error.ts";
import { slotOf } from "./slot.ts";

/** How a store arranges its keys. `packed` is compact and fast; `plain` is JSON that other programs can read. */
export type RedisLayout = "packed" | "plain";

/** The content of a mark. */
export interface StoreMark {
  /** Of the key space. */
  readonly version: number;
  /** Absent in the packed layout. */
  readonly layout?: string | undefined;
  /** The cluster of brokers whose store it is; empty when they have no name. */
  readonly cluster: string;
  /** Random, the same on all primaries: made with the store's first mark. */
  readonly store: string;
  /** Random, unique to this mark: a different value shows that the mark before is gone. */
  readonly mark: string;
}

/** What a look at the marks found. */
export interface StoreMarksReport {
  readonly store: string;
  /** Primaries that answer without a mark that was there before: their data is gone. */
  readonly emptied: readonly string[];
  /** Primaries that have got a mark now. */
  readonly marked: readonly string[];
}

export interface StoreMarksDeps {
  readonly servers: ServerCommands;
  /** A store of another layout is refused. Default `packed`. */
  readonly layout?: RedisLayout;
  /** The key of the mark with a hash tag: `monitor:meta:{tag}`. */
  readonly keyOf: (tag: string) => string;
  /** A name that no store, and no mark, had before. */
  readonly newStoreId: () => string;
  /** The cluster of brokers, as far as is known now; empty when it has no name. */
  readonly cluster: () => string;
  /** Called with what a look that a change of links led to has found, when data is gone, and still is a moment later. */
  readonly onEmptied: (report: StoreMarksReport) => void;
}

/** What the marks of each layout say. Brokers that only know the packed layout ignore `layout`, and refuse version 2. */
const formats = {
  packed: { version: 1 },
  plain: { version: 2, layout: "plain" },
} as const satisfies Record<RedisLayout, Partial<StoreMark>>;

/** The version of the packed layout once it may have segments. Releases up to 0.2.0 refuse it. */
const segmentsVersion = 3;

/** Writes the cluster's name or a newer version into a mark, unless it has changed meanwhile. */
const renameScript = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end";

/** How long after a change of links it is looked, and again when a look failed. */
const lookDelayMs = 100;
const retryDelayMs = 1000;
/**
 * How long after a mark was missing it is checked again, before it is reported. While sentinels promote a replica, the old
 * primary may come back empty and still answer as a primary.
 */
const confirmDelayMs = 2000;

/**
 * Marks that show whether a server still has the store's data or came back empty (R27): a key on each primary, under a hash tag
 * of one of its slots, which moves with its slot and is never deleted. It is checked when links or primaries have changed. When
 * it is missing, the other data of the server is gone too.
 */
export class StoreMarks {
  readonly #deps: StoreMarksDeps;
  /** Tags whose keys have been seen, and the marks that were there. */
  readonly #tags = new Map<string, string>();
  /** Tags whose marks are gone, until a look that came to its end has said so. */
  readonly #lost = new Set<string>();
  /** The marks that were gone, by tag: when one is there again its data is, too. */
  readonly #missed = new Map<string, string>();
  /** Found by the last look, and reported if the next one confirms it. */
  #doubted: StoreMarksReport | undefined;
  #store: string | undefined;
  /** The version that all marks are to have, and the newest one that a mark has had. */
  #wantedVersion: number;
  #foundVersion = 0;
  #timer: NodeJS.Timeout | undefined;
  #look: Promise<StoreMarksReport> | undefined;
  #isClosed = false;
  readonly #onChanged = (): void => this.#plan(lookDelayMs);

  constructor(deps: StoreMarksDeps) {
    this.#deps = deps;
    this.#wantedVersion = formats[deps.layout ?? "packed"].version;
  }

  /**
   * Looks for the marks, sets those that are missing, and goes on looking whenever something changes. While a part of a cluster is
   * away, others that have marks are enough.
   *
   * @throws {StoreError} STORE_VERSION_UNKNOWN, STORE_UNUSABLE when it is another cluster's store or has another layout, or a
   * {@link ServerError}
   */
  async start(): Promise<StoreMarksReport> {
    const report = await this.look().catch((error: unknown) => {
      if (this.#store === undefined || !(error instanceof ServerError)) throw error;
      this.#plan(retryDelayMs);
      return { store: this.#store, emptied: [], marked: [] };
    });
    this.#deps.servers.on("changed", this.#onChanged);
    return report;
  }

  /** The name of the store; undefined before {@link start}. */
  get store(): string | undefined {
    return this.#store;
  }

  /** Whether a mark has said that the store may have segments. */
  get isUpgraded(): boolean {
    return this.#foundVersion >= segmentsVersion;
  }

  /** Has the marks of a packed store say that it may have segments. @throws as {@link start} */
  async upgrade(): Promise<void> {
    this.#wantedVersion = segmentsVersion;
    // A check that was already running may not have known the version.
    await this.look();
    await this.look();
  }

  /** Looks now; one look at a time. @throws as {@link start} */
  look(): Promise<StoreMarksReport> {
    this.#look ??= this.#find().finally(() => {
      this.#look = undefined;
    });
    return this.#look;
  }

  close(): void {
    this.#isClosed = true;
    this.#deps.servers.off("changed", this.#onChanged);
    clearTimeout(this.#timer);
  }

  #plan(afterMs: number): void {
    if (this.#isClosed || this.#timer !== undefined) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.look().then(
        (report) => this.#weigh(report),
        // A server that does not answer now is looked at when it does.
        () => this.#plan(retryDelayMs),
      );
    }, afterMs).unref();
  }

  #weigh(report: StoreMarksReport): void {
    if (this.#doubted !== undefined && this.#missed.size > 0) {
      this.#missed.clear();
      this.#deps.onEmptied(this.#doubted);
    }
    this.#doubted = report.emptied.length > 0 ? report : undefined;
    if (this.#doubted !== undefined) this.#plan(confirmDelayMs);
  }

  async #find(): Promise<StoreMarksReport> {
    const { servers } = this.#deps;
    const primaries = servers.primaries();
    const present = await this.#read([
      ...new Set([...this.#tags.keys(), ...primaries.map(({ tag }) => tag)]),
    ]);
    // The first broker that finds a server empty marks it again: to the others that mark is a different one.
    for (const [tag, mark] of [...this.#tags]) {
      if (present.get(tag)?.mark === mark) continue;
      this.#tags.delete(tag);
      this.#lost.add(tag);
      if (!this.#missed.has(tag)) this.#missed.set(tag, mark);
    }
    for (const [tag, { mark }] of present) {
      this.#tags.set(tag, mark);
      if (this.#missed.get(tag) !== mark) continue;
      this.#missed.delete(tag);
      this.#lost.delete(tag);
    }
    await this.#claim(present);
    const unmarked = primaries.filter(
      (primary) => ![...this.#tags.keys()].some((tag) => hasTag(primary, tag)),
    );
    let store = this.#store;
    if (store === undefined) {
      // Brokers that begin at once agree on the name at one server, or each would name some.
      store = await this.#set(unmarked.slice(0, 1), this.#deps.newStoreId());
      this.#store = store;
      await this.#set(unmarked.slice(1), store);
    } else {
      await this.#set(unmarked, store);
    }
    const emptied = primaries.filter((primary) => [...this.#lost].some((tag) => hasTag(primary, tag)));
    this.#lost.clear();
    return {
      store,
      emptied: emptied.map(({ name }) => name),
      marked: unmarked.map(({ name }) => name),
    };
  }

  async #read(tags: readonly string[]): Promise<Map<string, StoreMark>> {
    const { servers, keyOf } = this.#deps;
    const outcomes = await Promise.allSettled(tags.map((tag) => servers.read(tag, [["GET", keyOf(tag)]])));
    const marks = new Map<string, StoreMark>();
    let failure: unknown;
    for (const [i, outcome] of outcomes.entries()) {
      const key = keyOf(tags[i]!);
      if (outcome.status === "rejected") {
        const { reason } = outcome;
        if (reason instanceof ServerError && reason.message.includes("WRONGTYPE"))
          throw new StoreError("STORE_UNUSABLE", `cannot read ${key} as a string: ${reason.message}`);
        failure ??= reason;
        continue;
      }
      const [text] = outcome.value;
      if (typeof text !== "string") continue;
      const mark = this.#markFrom(key, text);
      marks.set(tags[i]!, mark);
      this.#store ??= mark.store;
      this.#foundVersion = Math.max(this.#foundVersion, mark.version);
      this.#wantedVersion = Math.max(this.#wantedVersion, mark.version);
    }
    if (failure !== undefined) throw failure;
    return marks;
  }

  /** Claims a store without a cluster, and raises older versions. @throws {StoreError} STORE_UNUSABLE when another cluster was first */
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

  /** Marks primaries. @returns the store's name there: another broker may have been first, and then its marks hold */
  async #set(primaries: readonly PrimarySlots[], store: string): Promise<string> {
    if (primaries.length === 0) return store;
    const { servers, keyOf, cluster, newStoreId, layout = "packed" } = this.#deps;
    const mark = encoded({
      ...formats[layout],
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
    const mark = parsed(text);
    if (mark === undefined)
      throw new StoreError(
        "STORE_CORRUPT",
        `expected ${key} to be a mark, got ${JSON.stringify(text.slice(0, 80))}`,
      );
    const { layout = "packed" } = this.#deps;
    const version = layout === "packed" ? segmentsVersion : formats[layout].version;
    const stored = mark.layout ?? "packed";
    if (stored !== layout && Object.hasOwn(formats, stored))
      throw new StoreError(
        "STORE_UNUSABLE",
        `the keys beside ${key} have the ${stored} layout, not the ${layout} one: set store.redis.layout to ${stored}, ` +
          `or give the ${layout} layout another prefix or database`,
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

function hasTag({ slots }: PrimarySlots, tag: string): boolean {
  const slot = slotOf(tag);
  return slots.some(([first, last]) => first <= slot && slot <= last);
}

/** A mark as it stands on servers. */
function encoded({ version, layout, cluster, store, mark }: StoreMark): string {
  return JSON.stringify({ version, layout, cluster, store, mark });
}

function parsed(text: string): StoreMark | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof value !== "object" || value === null) return undefined;
  const { version, layout, cluster, store, mark = "" } = value as Partial<Record<keyof StoreMark, unknown>>;
  if (typeof version !== "number" || typeof cluster !== "string" || typeof store !== "string")
    return undefined;
  if (typeof mark !== "string" || (layout !== undefined && typeof layout !== "string")) return undefined;
  return { version, layout, cluster, store, mark };
}
