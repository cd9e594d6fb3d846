import { setTimeout as delay } from "node:timers/promises";
import { CommandWriter } from "../wire/command-writer.ts";
import type { ServerAddress } from "../wire/link.ts";
import type { Reply } from "../wire/reply.ts";
import { type Info, infoFrom, isReplica } from "./inspection.ts";
import { PrimaryProgress } from "./primary-progress.ts";
import { ReplicaProbe } from "./replica-probe.ts";
import { stateErrorIn } from "./reply-faults.ts";
import { nameOf, type ServerLinks } from "./server-links.ts";
import type { ReadBatch, ReadOptions, ReadOutcome, SlotOutcome } from "./servers.ts";
import type { Shard } from "./topology.ts";

export interface ReplicaReaderDeps {
  readonly shardOf: (slot: number) => Shard | undefined;
  readonly linksTo: (replica: ServerAddress) => ServerLinks;
  readonly readPrimary: (batches: readonly ReadBatch[]) => Promise<readonly SlotOutcome[]>;
}

type ReplicaChoice = Pick<ReadOptions, "prefer" | "silentMsMax">;

const info = new CommandWriter().begin(2).text("INFO").text("replication").take();

/** The maximum age of a primary's known replication offset, and how long a read waits for a newer one. */
const lookEveryMs = 1_000;
const lookWaitMs = 250;
/** The number of primaries whose progress is tracked. Beyond it, the oldest entry is evicted. */
const primariesMax = 1_000;

/** The replication progress of a primary, and the most recent request for it. */
interface Watched {
  readonly progress: PrimaryProgress;
  lookedAtMs: number;
  /** Resolves when the primary has responded or the wait has timed out. */
  looking: Promise<unknown>;
}

/** Reads from replicas in round-robin order, and falls back to the primary. Each result includes a bound on its staleness. */
export class ReplicaReader {
  readonly #deps: ReplicaReaderDeps;
  readonly #watched = new Map<string, Watched>();
  readonly #probes = new WeakMap<ServerLinks, ReplicaProbe>();
  #turn = 0;

  constructor(deps: ReplicaReaderDeps) {
    this.#deps = deps;
  }

  /** The preferred replica is ignored for shards that do not have it. */
  async read(batches: readonly ReadBatch[], choice: ReplicaChoice = {}): Promise<ReadOutcome[]> {
    const outcomes = new Array<ReadOutcome>(batches.length);
    const shards = new Map<Shard | undefined, number[]>();
    for (const [i, { slot }] of batches.entries()) {
      const shard = this.#deps.shardOf(slot);
      const indices = shards.get(shard);
      if (indices === undefined) shards.set(shard, [i]);
      else indices.push(i);
    }
    await Promise.all(
      Array.from(shards, async ([shard, indices]) => {
        const answers = await this.#readShard(
          shard,
          indices.map((i) => batches[i]!),
          choice,
        );
        for (const [nth, i] of indices.entries()) outcomes[i] = answers[nth]!;
      }),
    );
    return outcomes;
  }

  async #readShard(
    shard: Shard | undefined,
    batches: readonly ReadBatch[],
    { prefer, silentMsMax }: ReplicaChoice,
  ): Promise<ReadOutcome[]> {
    const replicas = shard?.replicas ?? [];
    const preferred = replicas.findIndex((replica) => nameOf(replica) === prefer);
    const turn = preferred < 0 ? this.#turn++ : preferred;
    const { slot } = batches[0]!;
    const [progress] = await Promise.all([
      replicas.length > 0 ? this.#progressOf(shard!, slot) : undefined,
      silentMsMax === undefined ? undefined : this.#probe(replicas, slot, silentMsMax),
    ]);
    for (let i = 0; i < replicas.length; i++) {
      const links = this.#deps.linksTo(replicas[(turn + i) % replicas.length]!);
      if (silentMsMax !== undefined && !this.#probeOf(links).hasRespondedWithin(silentMsMax)) continue;
      const answers = await this.#ask(links, batches, progress!);
      if (answers !== undefined) return answers;
    }
    const outcomes = await this.#deps.readPrimary(batches);
    return outcomes.map((outcome) =>
      outcome.error === undefined ? { replies: outcome.replies, ageMs: 0 } : outcome,
    );
  }

  /** Probes replicas in the background. If all have been silent for too long, it waits for the first that responds. */
  async #probe(replicas: readonly ServerAddress[], slot: number, silentMsMax: number): Promise<void> {
    const all = replicas.map((replica) => this.#deps.linksTo(replica));
    const responses = all.map((links) => this.#probeOf(links).run(() => this.#exchange(links, slot, [])));
    if (all.some((links) => this.#probeOf(links).hasRespondedWithin(silentMsMax))) return;
    const ended = Promise.all(responses);
    await Promise.race([ended, ...responses.map(async (response) => (await response) || ended)]);
  }

  #probeOf(links: ServerLinks): ReplicaProbe {
    const probe = this.#probes.get(links) ?? new ReplicaProbe();
    this.#probes.set(links, probe);
    return probe;
  }

  /** Returns a primary's replication progress, which is at most a second old unless the primary does not respond. */
  async #progressOf({ primary }: Shard, slot: number): Promise<PrimaryProgress> {
    const name = nameOf(primary);
    let watched = this.#watched.get(name);
    if (watched === undefined) {
      watched = {
        progress: new PrimaryProgress(),
        lookedAtMs: Number.NEGATIVE_INFINITY,
        looking: Promise.resolve(),
      };
      if (this.#watched.size >= primariesMax) this.#watched.delete(this.#watched.keys().next().value!);
      this.#watched.set(name, watched);
    }
    const nowMs = performance.now();
    if (nowMs - watched.lookedAtMs >= lookEveryMs) {
      watched.lookedAtMs = nowMs;
      const look = this.#look(watched.progress, slot);
      watched.looking = Promise.race([look, delay(lookWaitMs, undefined, { ref: false })]);
    }
    await watched.looking;
    return watched.progress;
  }

  async #look(progress: PrimaryProgress, slot: number): Promise<void> {
    const askedAtMs = performance.now();
    const [outcome] = await this.#deps.readPrimary([{ slot, commands: info, count: 1 }]);
    const fields = outcome!.error === undefined ? fieldsOf(outcome!.replies[0]!) : undefined;
    if (fields !== undefined && !isReplica(fields)) progress.note(fields, askedAtMs);
  }

  /** Reads from one replica. Returns undefined if the replica cannot serve all batches or its lag is unknown. */
  async #ask(
    links: ServerLinks,
    batches: readonly ReadBatch[],
    progress: PrimaryProgress,
  ): Promise<ReadOutcome[] | undefined> {
    const replies = await this.#exchange(links, batches[0]!.slot, batches);
    if (replies === undefined) return undefined;
    const stateError = stateErrorIn(replies, 0, replies.length);
    const fields = fieldsOf(replies[0]!);
    const ageMs = fields && isReplica(fields) ? progress.ageOf(fields, performance.now()) : undefined;
    if (stateError !== undefined || ageMs === undefined) return undefined;
    let at = 1;
    return batches.map(({ count }) => {
      const own = replies.slice(at, at + count);
      at += count;
      return { replies: own, ageMs, replica: links.name };
    });
  }

  /** Returns a replica's replies to INFO and to the batches, or undefined if it has not responded. */
  async #exchange(
    links: ServerLinks,
    slot: number,
    batches: readonly ReadBatch[],
  ): Promise<readonly Reply[] | undefined> {
    const lane = links.laneOf(slot);
    // Wait only for the first attempt to connect. Once a replica has failed, the read moves on to the next one.
    if (lane.failure === undefined) await lane.attempt;
    // INFO goes first, so the data that follows is at least as new as the offset that it reports.
    const commands = Buffer.concat([info, ...batches.map((batch) => batch.commands)]);
    const count = batches.reduce((sum, batch) => sum + batch.count, 1);
    // After a failure, the caller tries the next server. The connection statistics and the circuit breaker record it.
    const replies = await links.exchange(lane, commands, count).catch(() => undefined);
    this.#probeOf(links).note(replies !== undefined);
    return replies;
  }
}

function fieldsOf(reply: Reply): Info | undefined {
  return reply instanceof Uint8Array ? infoFrom(Buffer.from(reply).toString("latin1")) : undefined;
}
