import { EventEmitter } from "node:events";
import { type ResolvedServersOptions, resolveServersOptions, type ServersOptions } from "../options.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { Link, LinkOptions, ServerAddress } from "../wire/link.ts";
import { ReplyError } from "../wire/reply.ts";
import type { Connection } from "./administration.ts";
import { commonClockSkew } from "./clock-skew.ts";
import { Dispatcher } from "./dispatcher.ts";
import type { ServerFacts } from "./facts.ts";
import { demotedReason, infoFrom, isReplica, replicaProblem } from "./inspection.ts";
import { readPrimaryFacts } from "./primary-facts.ts";
import { ReplicaReader } from "./replica-reader.ts";
import type { Script } from "./script.ts";
import { commandsOf } from "./server-commands.ts";
import { ServerError } from "./server-error.ts";
import { nameOf, ServerLinks } from "./server-links.ts";
import {
  type CallOptions,
  type Primary,
  type ReadBatch,
  type ReadOptions,
  type ReadOutcome,
  type Servers,
  type ServersEvents,
  type ServerUse,
  type SlotBatch,
  type SlotOutcome,
  slotCount,
} from "./servers.ts";
import { StrandedSlots } from "./stranded-slots.ts";
import { primaryAt, type Shard, type Topology } from "./topology.ts";
import { keeperTimes, TopologyKeeper } from "./topology-keeper.ts";
import { createTopologySource } from "./topology-source.ts";

/** Injected dependencies of the servers. */
export interface ServersDeps {
  /** Scripts to load on each new connection, and again when a server replies with NOSCRIPT. */
  readonly scripts?: readonly Script[];
  /** Returns a random number in [0, 1), for the jitter of reconnection delays. */
  readonly random?: () => number;
  /** The local clock, in milliseconds since the Unix epoch. The servers' clocks are compared with it. */
  readonly now?: () => number;
  /** A key of the store, on which the permissions of replicas are checked. */
  readonly probeKey?: string;
}

/**
 * Discovers the servers, verifies that they match the options, and connects to every primary.
 *
 * @throws {RangeError | TypeError} if an option is invalid
 * @throws {ServerError} STORE_UNUSABLE for another kind of deployment, an old version or a wrong password; STORE_UNAVAILABLE if
 * no server responds
 */
export async function openServers(options: ServersOptions, deps: ServersDeps = {}): Promise<Servers> {
  const servers = new RedisServers(resolveServersOptions(options), deps);
  try {
    await servers.start();
  } catch (error) {
    await servers.close();
    throw error;
  }
  return servers;
}

class RedisServers implements Servers {
  readonly deployment: Servers["deployment"];
  readonly #options: ResolvedServersOptions & Pick<Connection, "signal">;
  readonly #scripts: readonly Script[];
  readonly #random: () => number;
  readonly #now: () => number;
  readonly #probeKey: string | undefined;
  readonly #events = new EventEmitter<ServersEvents>();
  readonly #keeper: TopologyKeeper;
  readonly #stranded: StrandedSlots;
  readonly #writer: Dispatcher;
  readonly #reader: Dispatcher;
  readonly #replicaReader: ReplicaReader;
  /** The links to each primary, by name. */
  readonly #writeLinks = new Map<string, ServerLinks>();
  readonly #readLinks = new Map<string, ServerLinks>();
  readonly #replicaLinks = new Map<string, ServerLinks>();
  /** The address of the primary that owns each slot. */
  readonly #owners = new Array<ServerAddress | undefined>(slotCount).fill(undefined);
  readonly #readOwners = new Array<ServerLinks | undefined>(slotCount).fill(undefined);
  readonly #writeOwners = new Array<ServerLinks | undefined>(slotCount).fill(undefined);
  #shards: readonly Shard[] = [];
  #primaries: readonly Primary[] = [];
  #facts: readonly ServerFacts[] = [];
  #factsTimer: NodeJS.Timeout | undefined;
  readonly #closed = new AbortController();

  constructor(
    options: ResolvedServersOptions,
    { scripts = [], random = Math.random, now = Date.now, probeKey }: ServersDeps,
  ) {
    this.#options = { ...options, signal: this.#closed.signal };
    this.#scripts = scripts;
    this.#random = random;
    this.#now = now;
    this.#probeKey = probeKey;
    this.deployment = options.endpoint.deployment;
    const hint = (): void => {
      // A standalone primary never changes, and the periodic refresh finds its replicas.
      if (this.deployment !== "standalone") this.#keeper.hint();
    };
    const source = createTopologySource(this.#options, hint);
    const { refreshIntervalMs } = options;
    const times = { refreshIntervalMs, ...keeperTimes };
    this.#keeper = new TopologyKeeper(source, times, (topology) => this.#apply(topology));
    this.#stranded = new StrandedSlots(this.#options, {
      primaries: () => this.#primaries,
      onChanged: () => this.#changed(),
    });
    const deps = {
      isCluster: this.deployment === "cluster",
      stranded: this.#stranded,
      scripts,
      onMoved: (slot: number, address: ServerAddress) => this.#move(slot, address),
      onStale: hint,
      explain: (error: ServerError) => this.#keeper.explain(error),
      onDemoted: ({ name }: ServerLinks) => {
        // Reconnect, because an operator may have pointed the DNS name to a new primary while these links stay on the old one.
        if (this.deployment !== "standalone") return;
        this.#writeLinks.get(name)?.renew(demotedReason);
        this.#readLinks.get(name)?.renew(demotedReason);
      },
      loadScripts: (server: ServerLinks, lane: Parameters<ServerLinks["exchange"]>[0]) =>
        this.#loadScripts(server, lane),
    };
    this.#writer = new Dispatcher(options, {
      ...deps,
      ownerOf: (slot) => this.#writeOwners[slot],
      serverAt: (address) => this.#linksTo(this.#writeLinks, address, "write"),
    });
    this.#reader = new Dispatcher(options, {
      ...deps,
      ownerOf: (slot) => this.#readOwners[slot],
      serverAt: (address) => this.#linksTo(this.#readLinks, address, "read"),
    });
    this.#replicaReader = new ReplicaReader({
      shardOf: (slot) => {
        const owner = this.#stranded.has(slot) ? undefined : this.#owners[slot];
        const name = owner && nameOf(owner);
        return this.#shards.find(({ primary }) => nameOf(primary) === name);
      },
      linksTo: (address) => this.#linksTo(this.#replicaLinks, address, "read", true),
      readPrimary: (batches) => this.#reader.dispatch(batches),
    });
  }

  async start(): Promise<void> {
    await this.#keeper.start();
    await Promise.all(
      Array.from([...this.#writeLinks.values(), ...this.#readLinks.values()], (links) => links.ready()),
    );
    if (this.deployment === "cluster") this.#stranded.watch(commandsOf(this));
    await this.refreshFacts();
    this.#factsTimer = setInterval(() => {
      // After a failure, the previous facts stay in use until the next refresh.
      this.refreshFacts().catch(() => {});
    }, this.#options.refreshIntervalMs).unref();
  }

  async send(batches: readonly SlotBatch[], { signal }: CallOptions = {}): Promise<readonly SlotOutcome[]> {
    return await this.#unlessAborted(signal, batches, () => this.#writer.dispatch(batches));
  }

  async read(
    batches: readonly ReadBatch[],
    { signal, from = "primary", ...choice }: ReadOptions = {},
  ): Promise<readonly ReadOutcome[]> {
    return await this.#unlessAborted<ReadOutcome>(signal, batches, async () => {
      if (from === "replica") return await this.#replicaReader.read(batches, choice);
      const outcomes = await this.#reader.dispatch(batches);
      return outcomes.map((outcome) =>
        outcome.error === undefined ? { replies: outcome.replies, ageMs: 0 } : outcome,
      );
    });
  }

  isConnected(slot: number): boolean {
    return !this.#stranded.has(slot) && this.#writeOwners[slot]?.laneOf(slot).link !== undefined;
  }

  primaries(): readonly Primary[] {
    return this.#primaries;
  }

  facts(): readonly ServerFacts[] {
    return this.#facts;
  }

  get topologyRefusal(): string | undefined {
    return this.#keeper.refusal;
  }

  get strandedSlots(): ReadonlyMap<number, string> {
    return this.#stranded.reasons;
  }

  get clockSkewMs(): number | undefined {
    return commonClockSkew(this.#facts.map(({ clockSkewMs }) => clockSkewMs));
  }

  async refreshFacts(): Promise<readonly ServerFacts[]> {
    const deps = {
      now: this.#now,
      shards: this.#shards,
      layout: "packed",
      probeKey: this.#probeKey,
    } as const;
    const looked = await Promise.allSettled(
      this.#primaries.map(({ address }) => readPrimaryFacts(address, this.#options, deps)),
    );
    const found = looked.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
    if (found.length === 0) {
      const failure = looked.find((one) => one.status === "rejected");
      if (failure !== undefined) throw failure.reason;
    }
    const missing = this.#facts.filter(
      ({ name }) =>
        !found.some((one) => one.name === name) && this.#primaries.some((one) => one.name === name),
    );
    this.#facts = [...found, ...missing];
    return this.#facts;
  }

  use(): readonly ServerUse[] {
    const all = [this.#writeLinks, this.#readLinks, this.#replicaLinks];
    return all.flatMap((links) => Array.from(links.values(), (one) => one.use()));
  }

  on(event: keyof ServersEvents, listener: () => void): this {
    this.#events.on(event, listener);
    return this;
  }

  off(event: keyof ServersEvents, listener: () => void): this {
    this.#events.off(event, listener);
    return this;
  }

  async close(): Promise<void> {
    this.#closed.abort();
    this.#keeper.close();
    clearInterval(this.#factsTimer);
    for (const links of [this.#writeLinks, this.#readLinks, this.#replicaLinks]) {
      for (const one of links.values()) one.close();
      links.clear();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  get #isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  #apply({ shards }: Topology): void {
    const before = new Set(this.#primaries.map(({ name }) => name));
    this.#shards = shards;
    this.#owners.fill(undefined);
    this.#writeOwners.fill(undefined);
    this.#readOwners.fill(undefined);
    for (const { primary, slots } of shards) {
      const links = this.#linksTo(this.#writeLinks, primary, "write");
      const readLinks = this.#linksTo(this.#readLinks, primary, "read");
      for (const [first, last] of slots) {
        this.#owners.fill(primary, first, last + 1);
        this.#readOwners.fill(readLinks, first, last + 1);
        this.#writeOwners.fill(links, first, last + 1);
      }
    }
    const primaries = new Set(shards.map(({ primary }) => nameOf(primary)));
    // A former primary may still acknowledge writes that would then be lost, so its links are closed.
    closeOthers(this.#writeLinks, primaries);
    closeOthers(this.#readLinks, primaries);
    closeOthers(this.#replicaLinks, new Set(shards.flatMap(({ replicas }) => replicas.map(nameOf))));
    this.#primaries = shards.map(({ primary, slots }) => primaryAt(primary, slots));
    this.#changed();
    if (shards.some(({ primary }) => !before.has(nameOf(primary))) && before.size > 0)
      this.refreshFacts().catch(() => {});
  }

  /** Applies a MOVED reply to one slot. The next topology refresh updates the other slots. */
  #move(slot: number, address: ServerAddress): void {
    const links = this.#linksTo(this.#writeLinks, address, "write");
    if (this.#writeOwners[slot] === links) return;
    this.#owners[slot] = address;
    this.#writeOwners[slot] = links;
    this.#readOwners[slot] = this.#linksTo(this.#readLinks, address, "read");
    this.#changed();
  }

  #linksTo(
    all: Map<string, ServerLinks>,
    address: ServerAddress,
    purpose: "write" | "read",
    isForReplica = false,
  ): ServerLinks {
    const name = nameOf(address);
    const known = all.get(name);
    if (known !== undefined) return known;
    const options = this.#options;
    const links = new ServerLinks(
      address,
      {
        ...options,
        purpose,
        connections: options.connectionsPerNode,
        link: this.#linkOptions(isForReplica && this.deployment === "cluster"),
      },
      {
        prepare: async (link) => {
          if (!isForReplica) await this.#prepare(link);
          // A promoted replica gets new links, so no command reaches it before this check.
          if (!isForReplica && this.deployment === "cluster") await this.#stranded.check(address);
          if (purpose === "write" && this.deployment === "standalone") await closeIfReplica(link);
        },
        random: this.#random,
        onOpened: () => this.#changed(),
        onFailed: () => {
          if (this.deployment !== "standalone") this.#keeper.hint();
          this.#changed();
        },
      },
    );
    if (this.#isClosed) links.close();
    else all.set(name, links);
    return links;
  }

  #linkOptions(isReadOnly: boolean): LinkOptions {
    const { username, password, tls, name, database, connectTimeoutMs, commandTimeoutMs, bulkBytesMax } =
      this.#options;
    return {
      name,
      database,
      isReadOnly,
      connectTimeoutMs,
      replyTimeoutMs: commandTimeoutMs,
      bulkBytesMax,
      ...(username === undefined ? {} : { username }),
      ...(password === undefined ? {} : { password }),
      ...(tls === undefined ? {} : { tls }),
    };
  }

  /** Loads the scripts on a new link. Error replies are ignored, because a later NOSCRIPT reply loads the scripts again. */
  async #prepare(link: Link): Promise<void> {
    if (this.#scripts.length > 0) await link.send(this.#scriptLoads(), this.#scripts.length);
  }

  async #loadScripts(server: ServerLinks, lane: Parameters<ServerLinks["exchange"]>[0]): Promise<void> {
    if (this.#scripts.length === 0) return;
    const replies = await server.exchange(lane, this.#scriptLoads(), this.#scripts.length);
    const error = replies.find((reply) => reply instanceof ReplyError);
    if (error === undefined) return;
    const facts = { fault: "unexpected", isRetryable: true, isInDoubt: false, retryDelayMs: 500 } as const;
    throw new ServerError("STORE_UNAVAILABLE", `redis at ${server.name}: ${error.message}`, facts);
  }

  #scriptLoads(): Uint8Array {
    const writer = new CommandWriter();
    for (const { source } of this.#scripts) writer.begin(3).text("SCRIPT").text("LOAD").text(source);
    return writer.take();
  }

  #changed(): void {
    if (!this.#isClosed) this.#events.emit("changed");
  }

  /** Returns the outcomes of `work`, or an error for each batch if the signal aborts first. */
  async #unlessAborted<T>(
    signal: AbortSignal | undefined,
    batches: readonly unknown[],
    work: () => Promise<readonly T[]>,
  ): Promise<readonly (T | { error: ServerError })[]> {
    const aborted = (isInDoubt: boolean): { error: ServerError }[] => {
      const facts = { fault: "aborted", isRetryable: true, isInDoubt } as const;
      const cause = { cause: signal?.reason };
      const error = new ServerError("STORE_UNAVAILABLE", "the request was aborted", facts, cause);
      return batches.map(() => ({ error }));
    };
    if (this.#isClosed) {
      const facts = { fault: "disconnected", isRetryable: false, isInDoubt: false } as const;
      const error = new ServerError("STORE_NOT_OPEN", "the connections to Redis are closed", facts);
      return batches.map(() => ({ error }));
    }
    if (signal === undefined) return await work();
    if (signal.aborted) return aborted(false);
    let onAbort: (() => void) | undefined;
    const given = new Promise<readonly { error: ServerError }[]>((resolve) => {
      onAbort = () => resolve(aborted(true));
      signal.addEventListener("abort", onAbort, { once: true });
    });
    try {
      return await Promise.race([work(), given]);
    } finally {
      if (onAbort !== undefined) signal.removeEventListener("abort", onAbort);
    }
  }
}

/** A link to a replica counts as a failed attempt, so that the lane backs off until the server is a primary again. */
async function closeIfReplica(link: Link): Promise<void> {
  const [reply] = await link.send(new CommandWriter().begin(2).text("INFO").text("replication").take(), 1);
  const info = infoFrom(reply instanceof Uint8Array ? Buffer.from(reply).toString() : "");
  if (isReplica(info)) link.close(replicaProblem(info));
}

function closeOthers(all: Map<string, ServerLinks>, names: ReadonlySet<string>): void {
  for (const [name, links] of all) {
    if (names.has(name)) continue;
    links.close();
    all.delete(name);
  }
}
