import { EventEmitter } from "node:events";
import type { ResolvedServersOptions } from "../options.ts";
import { commonClockSkew } from "../servers/clock-skew.ts";
import type { Copies } from "../servers/copies.ts";
import type { ServerFacts } from "../servers/facts.ts";
import { readPrimaryFacts } from "../servers/primary-facts.ts";
import type { Command, ServerCommands } from "../servers/server-commands.ts";
import type { CallOptions, Primary, ServersEvents, ServersStatus, ServerUse } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { StrandedSlots } from "../servers/stranded-slots.ts";
import type { Shard, Topology } from "../servers/topology.ts";
import { keeperTimes, TopologyKeeper } from "../servers/topology-keeper.ts";
import { createTopologySource } from "../servers/topology-source.ts";
import { Connection } from "./connection.ts";
import type { PipelineOptions, PipelineResult } from "./pipeline-runner.ts";
import type { PlainKeys } from "./plain-keys.ts";

interface Connections {
  readonly writes: Connection;
  readonly reads: Connection;
}

/** The servers of a plain store. Writes and reads have a connection each, so that a query never waits behind a WAIT. */
export class PlainServers extends EventEmitter<ServersEvents> implements ServerCommands, ServersStatus {
  readonly deployment: ServersStatus["deployment"];
  /** Whether the keys of one host are on several primaries. Commands on such keys go by their key, and not by the given tag. */
  readonly spreadsHosts: boolean;
  readonly #keys: PlainKeys | undefined;
  readonly #options: ResolvedServersOptions & { readonly signal: AbortSignal };
  readonly #now: () => number;
  readonly #closed = new AbortController();
  readonly #stranded: StrandedSlots;
  #connections: Connections;
  #keeper: TopologyKeeper | undefined;
  #shards: readonly Shard[] = [];
  #facts: readonly ServerFacts[] = [];
  #factsTimer: NodeJS.Timeout | undefined;
  /** The primaries that the facts were last requested from. */
  #inspected = "";

  /** @param keys - needed for commands on the keys of hosts */
  constructor(options: ResolvedServersOptions, now: () => number, keys?: PlainKeys) {
    super();
    this.deployment = options.endpoint.deployment;
    this.spreadsHosts = this.deployment === "cluster" && keys?.hasHashTags === false;
    this.#keys = keys;
    this.#options = { ...options, signal: this.#closed.signal };
    this.#now = now;
    this.#stranded = new StrandedSlots(this.#options, {
      primaries: () => this.primaries(),
      onChanged: () => this.#changed(),
    });
    this.#connections = this.#createConnections();
  }

  get writes(): Connection {
    return this.#connections.writes;
  }

  get reads(): Connection {
    return this.#connections.reads;
  }

  /** @throws {ServerError} STORE_UNUSABLE for another kind of deployment or a wrong password; STORE_UNAVAILABLE */
  async open(): Promise<void> {
    const { refreshIntervalMs } = this.#options;
    const source = createTopologySource(this.#options, () => this.#keeper?.hint());
    this.#keeper = new TopologyKeeper(source, { refreshIntervalMs, ...keeperTimes }, (found) =>
      this.#follow(found),
    );
    await this.#keeper.start();
    if (this.deployment === "standalone") this.#keeper.close();
    await this.writes.open();
    await this.reads.open();
    if (this.deployment === "cluster") this.#stranded.watch(this);
    await this.refreshFacts();
    this.#factsTimer = setInterval(() => void this.refreshFacts(), refreshIntervalMs).unref();
  }

  close(): void {
    this.#closed.abort();
    this.#disconnect();
  }

  /** Closes the connections, and allows `open` to be called again. */
  reset(): void {
    this.#disconnect();
    this.#connections = this.#createConnections();
  }

  primaries(): readonly Primary[] {
    return this.writes.primaries();
  }

  async send(
    tag: string,
    commands: readonly Command[],
    { signal }: CallOptions = {},
  ): Promise<readonly unknown[]> {
    return (await unlessAborted(this.#run(this.writes, tag, commands), signal)).replies;
  }

  async read(
    tag: string,
    commands: readonly Command[],
    { signal }: CallOptions = {},
  ): Promise<readonly unknown[]> {
    return (await unlessAborted(this.#run(this.reads, tag, commands), signal)).replies;
  }

  /** Whether the keys of a host may be on several primaries now, so that the commands of a pipeline can take effect in any order. */
  isSplit(hostId: string): boolean {
    return this.spreadsHosts || (this.#stranded.hasMoves && this.#stranded.isMoving(slotOf(hostId)));
  }

  /** Like `send`, but waits until `copies` servers have each write. */
  write(tag: string, commands: readonly Command[], copies: Copies): Promise<PipelineResult> {
    return this.#run(this.writes, tag, commands, { copies });
  }

  #run(
    connection: Connection,
    tag: string,
    commands: readonly Command[],
    options: PipelineOptions = {},
  ): Promise<PipelineResult> {
    if (!this.spreadsHosts) return connection.run(tag, commands, options);
    const tags = commands.map((command) => this.#keys?.untaggedKeyOf(command) ?? tag);
    return connection.runSpread(tags, commands, options);
  }

  use(): readonly ServerUse[] {
    return [...this.writes.use(), ...this.reads.use()];
  }

  facts(): readonly ServerFacts[] {
    return this.#facts;
  }

  get topologyRefusal(): string | undefined {
    return this.#keeper?.refusal;
  }

  get strandedSlots(): ReadonlyMap<number, string> {
    return this.#stranded.reasons;
  }

  get clockSkewMs(): number | undefined {
    return commonClockSkew(this.#facts.map(({ clockSkewMs }) => clockSkewMs));
  }

  /** Never rejects: a primary that does not respond keeps the facts that it had. */
  async refreshFacts(): Promise<void> {
    this.#inspected = this.#primaryNames();
    const deps = {
      now: this.#now,
      shards: this.#shards,
      layout: "plain",
      probeKey: this.#keys?.shared.probe(""),
    } as const;
    const facts = await Promise.all(
      this.primaries().map(({ address, name }) =>
        readPrimaryFacts(address, this.#options, deps).catch(() =>
          this.#facts.filter((known) => known.name === name),
        ),
      ),
    );
    this.#facts = facts.flat();
  }

  #createConnections(): Connections {
    const create = (purpose: ServerUse["purpose"]): Connection =>
      new Connection(
        this.#options,
        purpose,
        this.#stranded,
        () => this.#changed(),
        (error) => this.#keeper?.explain(error) ?? error,
      );
    return { reads: create("read"), writes: create("write") };
  }

  #follow({ shards }: Topology): void {
    this.#shards = shards;
    for (const connection of [this.writes, this.reads])
      if (shards.length > 0) connection.follow(shards[0]!.primary);
  }

  #disconnect(): void {
    clearInterval(this.#factsTimer);
    this.#factsTimer = undefined;
    this.#keeper?.close();
    this.writes.close();
    this.reads.close();
  }

  #changed(): void {
    if (this.#closed.signal.aborted) return;
    if (this.use().some(({ failure }) => failure !== undefined)) this.#keeper?.hint();
    if (this.#factsTimer !== undefined && this.#primaryNames() !== this.#inspected) void this.refreshFacts();
    this.emit("changed");
  }

  #primaryNames(): string {
    return this.primaries()
      .map(({ name }) => name)
      .join();
  }
}

/** Settles as the work does, or rejects with the signal's reason if that aborts first. */
function unlessAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}
