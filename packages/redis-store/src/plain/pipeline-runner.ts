import { Cluster, type Redis } from "ioredis";
import type { ResolvedServersOptions } from "../options.ts";
import { type Copies, copiesNeeded, copiesOn } from "../servers/copies.ts";
import { absentCode, guarded } from "../servers/key-guard.ts";
import { redirectionOf } from "../servers/reply-faults.ts";
import type { Command } from "../servers/server-commands.ts";
import { nameOf } from "../servers/server-links.ts";
import type { ServerAddress } from "../wire/link.ts";
import { ReplyError } from "../wire/reply.ts";
import { ReplicaWait } from "./replica-wait.ts";
import { closeOnSilence } from "./silence-timeout.ts";

/** Options of one pipeline. */
export interface PipelineOptions {
  /** Servers that must have the writes, the primary included. Default 1. */
  readonly copies?: Copies;
  /** Returns strings as buffers. */
  readonly isBinary?: boolean;
}

interface RunOptions extends PipelineOptions {
  /** Called before the commands follow MOVED to another server. It rejects if they must not be sent there. */
  readonly admit: (owner: ServerAddress) => Promise<void>;
  /** The moves of the commands' slots. `check` rejects if a repair may hide their keys. */
  readonly moves: { isMoving(): boolean; check(): Promise<void>; note(slot: number): void };
}

/** What a pipeline returned. */
export interface PipelineResult {
  /** One reply for each command. */
  readonly replies: readonly unknown[];
  /** The servers that are known to have the writes. */
  readonly copies: number;
}

/** The primary has the writes, but too few replicas have confirmed them. */
export class TooFewCopies extends Error {}

/** Runs pipelines on the servers of one client: it follows redirections, and waits for replicas. Errors of ioredis pass through. */
export class PipelineRunner {
  readonly #client: Redis | Cluster;
  readonly #options: ResolvedServersOptions;
  readonly #waits = new WeakMap<Redis, ReplicaWait>();

  constructor(client: Redis | Cluster, options: ResolvedServersOptions) {
    this.#client = client;
    this.#options = options;
  }

  /**
   * @param server - the name of the primary that `redis` is connected to
   * @param hops - how often these commands have been redirected
   * @param mayBeAbsent - whether a key that this server lacks is known to be on no other
   */
  async run(
    redis: Redis,
    server: string,
    commands: readonly Command[],
    options: RunOptions,
    hops = 0,
    mayBeAbsent = false,
  ): Promise<PipelineResult> {
    const { copies = 1, isBinary = false, moves } = options;
    const needsGuard = !mayBeAbsent && moves.isMoving();
    const pipeline = redis.pipeline();
    for (const [name, ...args] of needsGuard ? commands.map((command) => guarded(command)) : commands) {
      if (hops > 0) pipeline.asking();
      pipeline[isBinary ? "callBuffer" : "call"](name, args);
    }
    const results = (await pipeline.exec())!;
    const [failure] = results.find(([error]) => error !== null && !isRedirection(error)) ?? [];
    if (failure !== undefined) throw failure;
    const wanted = copiesOn(server, copies);
    const confirmed = wanted > 1 ? 1 + (await this.#waitOf(redis).replicas(wanted - 1)) : 1;
    const needed = confirmed < wanted ? await copiesNeeded(server, copies, confirmed) : wanted;
    if (confirmed < needed) throw new TooFewCopies(`${confirmed} of ${needed} copies were confirmed in time`);
    const own = hops > 0 ? results.filter((_, i) => i % 2 === 1) : results;
    const replies = own.map(([, reply]) => reply);
    // Keys without hash tags may have moved to several servers. A redirection ends with the address.
    const redirected = Map.groupBy(
      [...own.keys()].filter((i) => own[i]![0] !== null),
      (i) => own[i]![0]!.message.split(" ").at(-1),
    );
    let copiesMin = confirmed;
    for (const places of redirected.values()) {
      const moved = places.map((i) => commands[i]!);
      const error = own[places.at(-1)!]![0]!;
      const rest = error.message.startsWith(absentCode)
        ? await moves.check().then(() => this.run(redis, server, moved, options, hops, true))
        : await this.#follow(redis, error, moved, options, hops + 1);
      for (const [nth, i] of places.entries()) replies[i] = rest.replies[nth];
      copiesMin = Math.min(copiesMin, rest.copies);
    }
    return { replies, copies: copiesMin };
  }

  /**
   * Sends commands to the server that MOVED or ASK names. While a slot moves, its keys are on two servers; ioredis does not
   * redirect a pipeline of which some commands have succeeded.
   */
  async #follow(
    from: Redis,
    redirection: Error,
    commands: readonly Command[],
    options: RunOptions,
    hops: number,
  ): Promise<PipelineResult> {
    const client = this.#client;
    const to = redirectionOf(new ReplyError(redirection.message), from.options.host ?? "");
    if (!(client instanceof Cluster) || to === undefined || hops > this.#options.redirectionsMax)
      throw redirection;
    if (redirection.message.startsWith("MOVED")) {
      client.refreshSlotsCache();
      await options.admit(to);
    } else options.moves.note(to.slot);
    const known = nodeAt(client, to);
    // The cluster client does not know a server that is importing its first slot.
    const target = known ?? from.duplicate({ host: to.host, port: to.port }).on("error", () => {});
    if (known === undefined) closeOnSilence(target, this.#options.commandTimeoutMs);
    try {
      return await this.run(target, nameOf(to), commands, options, hops);
    } finally {
      if (known === undefined) target.disconnect();
    }
  }

  #waitOf(redis: Redis): ReplicaWait {
    const wait = this.#waits.get(redis) ?? new ReplicaWait(redis, this.#options.waitTimeoutMs);
    this.#waits.set(redis, wait);
    return wait;
  }
}

/** Returns the cluster client's connection to a server, if it has one. */
export function nodeAt(cluster: Cluster, { host, port }: ServerAddress): Redis | undefined {
  return cluster.nodes().find(({ options }) => options.host === host && options.port === port);
}

function isRedirection({ message }: Error): boolean {
  return /^(?:MOVED|ASK) /.test(message) || message.startsWith(absentCode);
}
