import { backoffMs } from "@mon/base/internal";
import { Cluster, type Redis } from "ioredis";
import type { ResolvedServersOptions } from "../options.ts";
import { demotedReason, infoFrom, isReplica, replicaProblem } from "../servers/inspection.ts";
import { describeReply, faultOf } from "../servers/reply-faults.ts";
import { waitRemedy } from "../servers/required-commands.ts";
import { areKeyless, type Command } from "../servers/server-commands.ts";
import { ServerError, type ServerFault } from "../servers/server-error.ts";
import { nameOf } from "../servers/server-links.ts";
import type { Primary } from "../servers/servers.ts";
import { type ServerUse, slotCount } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import type { StrandedSlots } from "../servers/stranded-slots.ts";
import { hasSlot, primaryAt } from "../servers/topology.ts";
import type { ServerAddress } from "../wire/link.ts";
import { reasonOf } from "../wire/reason.ts";
import { ReplyError } from "../wire/reply.ts";
import { aim, createClient } from "./ioredis-client.ts";
import {
  nodeAt,
  type PipelineOptions,
  type PipelineResult,
  PipelineRunner,
  TooFewCopies,
} from "./pipeline-runner.ts";
import { closeOnSilence } from "./silence-timeout.ts";

/** A primary, and the statistics of the connection to it. */
interface Node {
  readonly primary: Primary;
  /** In a cluster, it resolves once the stranded slots have been checked after this server became a primary. */
  readonly checked: Promise<void> | undefined;
  readonly use: {
    -readonly [Name in "failure" | "inFlightBytes" | "opened" | "broken" | "refused"]: ServerUse[Name];
  };
}

/**
 * One ioredis client, for a single server, Sentinel or a cluster. It runs pipelines on the primary that owns a slot. While that
 * primary is unreachable, pipelines fail at once; they are never queued for later.
 */
export class Connection {
  readonly #options: ResolvedServersOptions;
  readonly #purpose: ServerUse["purpose"];
  readonly #stranded: StrandedSlots;
  readonly #onChanged: () => void;
  readonly #explain: (error: ServerError) => ServerError;
  readonly #client: Redis | Cluster;
  readonly #pipelines: PipelineRunner;
  #nodes: readonly Node[] = [];
  /** The client reconnects only between a successful `open` and `close`. */
  #isOpen = false;
  /** Attempts to connect that have failed in a row. */
  #failures = 0;
  /** The reason for which the socket is about to close. */
  #lastError: string | undefined;

  /**
   * @param onChanged - called when a socket has opened or closed, or a primary has changed
   * @param explain - returns the error to report for a failure, which may be that of a primary that has been replaced
   */
  constructor(
    options: ResolvedServersOptions,
    purpose: ServerUse["purpose"],
    stranded: StrandedSlots,
    onChanged: () => void,
    explain: (error: ServerError) => ServerError,
  ) {
    this.#explain = explain;
    this.#stranded = stranded;
    this.#options = options;
    this.#purpose = purpose;
    this.#onChanged = onChanged;
    this.#client = createClient(options, () => (this.#isOpen ? this.#nextRetryDelayMs() : null));
    this.#pipelines = new PipelineRunner(this.#client, options);
    this.#client.on("error", (error: unknown) => {
      this.#lastError = reasonOf(error);
      // ioredis only reports a failed SELECT, and would go on to use database 0.
      if (isSelectError(error) && !(this.#client instanceof Cluster)) this.#client.stream.destroy(error);
    });
  }

  /** Call {@link follow} first. @throws {ServerError} when the first attempt fails */
  async open(): Promise<void> {
    const client = this.#client;
    if (client instanceof Cluster) this.#watchCluster(client);
    else closeOnSilence(client, this.#options.commandTimeoutMs);
    const [node] = this.#nodes;
    try {
      await client.connect();
      if (!(client instanceof Cluster) && client.stream.destroyed) throw new Error(closedReason);
    } catch (error) {
      throw unavailable("disconnected", `cannot connect to redis: ${this.#lastError ?? reasonOf(error)}`);
    }
    this.#isOpen = true;
    if (client instanceof Cluster) return;
    this.#watchServer(client);
    if (node === this.#nodes[0]) this.#opened(node);
    else this.#reconnect(client, replacedReason);
  }

  close(): void {
    this.#isOpen = false;
    this.#client.disconnect();
  }

  /** Sets the only primary, and connects to it if it is another one. A cluster client finds its primaries itself. */
  follow(primary: ServerAddress): void {
    const client = this.#client;
    if (client instanceof Cluster || nameOf(primary) === this.#nodes[0]?.primary.name) return;
    aim(client, primary, this.#options);
    this.#nodes = [this.#nodeFor(primary, [[0, slotCount - 1]])];
    if (!this.#isOpen) return;
    this.#failures = 0;
    this.#reconnect(client, replacedReason);
    // A failure is reported as an event too.
    if (client.status === "reconnecting") client.connect().catch(() => {});
    this.#onChanged();
  }

  primaries(): readonly Primary[] {
    return this.#nodes.map(({ primary }) => primary);
  }

  use(): ServerUse[] {
    const { inFlightBytesMax } = this.#options;
    return this.#nodes.map(({ primary: { name }, use }) => ({
      name,
      purpose: this.#purpose,
      breaker: "closed",
      ...use,
      inFlightBytesMax,
      connections: use.failure === undefined ? 1 : 0,
      connectionsMax: 1,
    }));
  }

  /**
   * Runs commands in one pipeline on the owner of a hash tag. The commands must be idempotent, and have one key at most.
   *
   * @param tags - the tags of all keys, if these are in several slots of that primary
   * @throws {ServerError} when any of them fails, or too few replicas confirm them; some may have been executed
   */
  async run(
    tag: string,
    commands: readonly Command[],
    options: PipelineOptions = {},
    tags: readonly string[] = [tag],
  ): Promise<PipelineResult> {
    const node = this.#nodeOf(tag);
    if (node === undefined) throw unavailable("unserved", `no redis server serves slot ${slotOf(tag)}`);
    const { primary, use } = node;
    const redis = this.#redisOf(node);
    const bytes = sizeOf(commands);
    // A pipeline that is larger than the limit may be sent alone.
    const isCongested = use.inFlightBytes > 0 && use.inFlightBytes + bytes > this.#options.inFlightBytesMax;
    if (redis === undefined || isCongested) {
      use.refused++;
      throw isCongested
        ? unavailable("congested", `redis at ${primary.name} has ${use.inFlightBytes} bytes in flight`)
        : this.#explain(
            unavailable(
              "disconnected",
              `redis at ${primary.name} is not connected: ${use.failure ?? closedReason}`,
            ),
          );
    }
    use.inFlightBytes += bytes;
    const admit = (owner: ServerAddress): Promise<void> => this.#admit(owner, tags);
    const stranded = this.#stranded;
    const moves = {
      isMoving: () => stranded.hasMoves && tags.some((one) => stranded.isMoving(slotOf(one))),
      check: () => stranded.checkMoves().then(() => admit(primary.address)),
      note: (slot: number) => stranded.noteMove(slot),
    };
    try {
      if (node.checked !== undefined && !areKeyless(commands)) await admit(primary.address);
      return await this.#pipelines.run(redis, primary.name, commands, { ...options, admit, moves });
    } catch (error) {
      throw error instanceof ServerError ? error : this.#explain(this.#failed(node, error));
    } finally {
      use.inFlightBytes -= bytes;
    }
  }

  /**
   * Like {@link run}, for commands with a tag each. Every primary gets one pipeline, so their order holds only within a primary.
   *
   * @throws {ServerError} as {@link run} does, once all pipelines have ended
   */
  async runSpread(
    tags: readonly string[],
    commands: readonly Command[],
    options: PipelineOptions,
  ): Promise<PipelineResult> {
    const replies = new Array<unknown>(commands.length);
    const byNode = Map.groupBy(commands.keys(), (i) => this.#nodeOf(tags[i]!));
    const runs = Array.from(byNode.values(), async (places) => {
      const own = places.map((i) => commands[i]!);
      const ownTags = places.map((i) => tags[i]!);
      const result = await this.run(ownTags[0]!, own, options, ownTags);
      for (const [nth, i] of places.entries()) replies[i] = result.replies[nth];
      return result.copies;
    });
    await Promise.allSettled(runs);
    return { replies, copies: Math.min(...(await Promise.all(runs))) };
  }

  /** Waits until a primary of a cluster may be used. @throws {ServerError} if the slot of one of the tags is stranded */
  async #admit(owner: ServerAddress, tags: readonly string[]): Promise<void> {
    const name = nameOf(owner);
    await (this.#nodes.find(({ primary }) => primary.name === name)?.checked ?? this.#stranded.check(owner));
    if (this.#stranded.isEmpty) return;
    for (const tag of tags) {
      const refusal = this.#stranded.refusalOf(slotOf(tag));
      if (refusal !== undefined) throw refusal.inDoubt();
    }
  }

  #failed({ primary, use }: Node, error: unknown): ServerError {
    const client = this.#client;
    const isReply = error instanceof Error && error.name === "ReplyError";
    const known = isReply ? faultOf(new ReplyError(error.message)) : undefined;
    if (client instanceof Cluster) {
      if (known?.isStale ?? !isReply) client.refreshSlotsCache();
    } else if (known?.fault === "read-only" && use.failure === undefined) {
      // Reconnect, because the server's name may now resolve to the new primary.
      this.#reconnect(client, demotedReason);
    }
    if (error instanceof TooFewCopies)
      return unavailable("too-few-copies", `redis at ${primary.name}: ${error.message}`);
    const fault = isReply ? (known?.fault ?? "unexpected") : "cut";
    const reason = isReply
      ? describeReply(new ReplyError(error.message)) +
        (/\bwait\b/i.test(error.message) ? waitRemedy(error.message) : "")
      : (use.failure ?? closedReason);
    return unavailable(fault, `redis at ${primary.name}: ${reason}`, known?.retryDelayMs);
  }

  #nodeOf(tag: string): Node | undefined {
    const slot = slotOf(tag);
    return this.#nodes.find(({ primary }) => hasSlot(primary.slots, slot));
  }

  #redisOf({ primary: { address }, use }: Node): Redis | undefined {
    const client = this.#client;
    if (!(client instanceof Cluster)) return use.failure === undefined ? client : undefined;
    // The cluster client drops a node that has failed, and adds it again when it next reads the slots.
    return nodeAt(client, address);
  }

  #watchServer(redis: Redis): void {
    redis.on("close", () => this.#closed(this.#nodes[0], this.#lastError));
    // ioredis stops reconnecting when an attempt is cancelled, as it is for a new primary.
    redis.on("end", () => {
      setTimeout(() => {
        // A failure is reported as an event too.
        if (this.#isOpen) redis.connect().catch(() => {});
      }, this.#nextRetryDelayMs()).unref();
    });
    redis.on("ready", async () => {
      const { stream } = redis;
      // If the socket has failed, there is another event for that. Any other failure shows in the next command.
      const info = infoFrom(await redis.info("replication").catch(() => ""));
      if (stream.destroyed || stream.writableEnded) return;
      const needsPrimary = this.#purpose === "write" || this.#options.endpoint.deployment === "sentinel";
      if (needsPrimary && isReplica(info)) this.#reconnect(redis, replicaProblem(info));
      else this.#opened(this.#nodes[0]);
    });
  }

  #reconnect(redis: Redis, reason: string): void {
    this.#lastError = reason;
    this.#nodes[0]!.use.failure = reason;
    if (redis.status !== "reconnecting") redis.disconnect(true);
  }

  #watchCluster(cluster: Cluster): void {
    cluster.on("refresh", () => {
      const before = JSON.stringify(this.primaries());
      this.#nodes = [...slotRangesOf(cluster)].map(([key, slots]) => this.#nodeFor(addressOf(key), slots));
      if (JSON.stringify(this.primaries()) !== before) this.#onChanged();
    });
    cluster.on("+node", (redis: Redis) => {
      closeOnSilence(redis, this.#options.commandTimeoutMs);
      const name = nameOf({ host: redis.options.host ?? "", port: redis.options.port ?? 0 });
      const node = (): Node | undefined => this.#nodes.find(({ primary }) => primary.name === name);
      let lastError: string | undefined;
      redis.on("error", (error: unknown) => {
        lastError = reasonOf(error);
      });
      redis.on("ready", () => this.#opened(node()));
      redis.on("close", () => this.#closed(node(), lastError));
    });
  }

  /** Returns the node of a primary, with the counters that it had before. */
  #nodeFor(address: ServerAddress, slots: Primary["slots"]): Node {
    const name = nameOf(address);
    const known = this.#nodes.find(({ primary }) => primary.name === name);
    return {
      primary: primaryAt(address, slots),
      checked:
        known?.checked ?? (this.#client instanceof Cluster ? this.#stranded.check(address) : undefined),
      use: known?.use ?? { failure: undefined, inFlightBytes: 0, opened: 0, broken: 0, refused: 0 },
    };
  }

  #opened(node: Node | undefined): void {
    this.#failures = 0;
    this.#lastError = undefined;
    if (node === undefined) return;
    node.use.failure = undefined;
    node.use.opened++;
    this.#onChanged();
  }

  #closed(node: Node | undefined, reason: string = closedReason): void {
    if (node === undefined) return;
    node.use.failure = reason;
    node.use.broken++;
    this.#onChanged();
  }

  /** Returns an exponential backoff with jitter, so that brokers do not all reconnect at once. */
  #nextRetryDelayMs(): number {
    const { reconnectDelayMsMin, reconnectDelayMsMax } = this.#options;
    const fullMs = backoffMs(this.#failures++, reconnectDelayMsMin, reconnectDelayMsMax);
    return Math.ceil(fullMs * (0.5 + Math.random() / 2));
  }
}

const closedReason = "the connection was closed";
const replacedReason = "another server has become the primary";

function isSelectError(error: unknown): error is Error {
  return error instanceof Error && Reflect.get(error, "command")?.name === "select";
}

function unavailable(fault: ServerFault, message: string, retryDelayMs = 250): ServerError {
  return new ServerError("STORE_UNAVAILABLE", message, {
    fault,
    isRetryable: true,
    isInDoubt: true,
    retryDelayMs,
  });
}

/** Estimates the bytes of commands. */
function sizeOf(commands: readonly Command[]): number {
  let bytes = 0;
  for (const command of commands)
    for (const part of command) bytes += typeof part === "number" ? 16 : part.length;
  return bytes;
}

/** Returns the slots of each primary as ranges, by `host:port`. */
function slotRangesOf(cluster: Cluster): Map<string, [first: number, last: number][]> {
  const byKey = new Map<string, [number, number][]>();
  for (let slot = 0; slot < slotCount; slot++) {
    const key = cluster.slots[slot]?.[0];
    if (key === undefined) continue;
    const ranges = byKey.get(key) ?? [];
    byKey.set(key, ranges);
    const last = ranges.at(-1);
    if (last?.[1] === slot - 1) last[1] = slot;
    else ranges.push([slot, slot]);
  }
  return byKey;
}

function addressOf(key: string): ServerAddress {
  const colon = key.lastIndexOf(":");
  return { host: key.slice(0, colon), port: Number(key.slice(colon + 1)) };
}
