import type { KeySpace } from "../keys/key-space.ts";
import { infoFrom, replicasInSync } from "../servers/inspection.ts";
import type { Primary, Servers } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";

/** The health of a primary. */
export interface ServerHealth {
  /** `host:port`. */
  readonly name: string;
  /** Why it takes no writes now, as text; undefined when it takes them. */
  readonly problem: string | undefined;
  /** Bytes of memory that its data takes, by its last answer. */
  readonly usedBytes: number;
  /** Memory that its process holds for each byte of that, by its last answer; 0 before the first. */
  readonly fragmentation: number;
  /** Replicas that are connected and in sync, by its last answer. */
  readonly replicas: number;
}

export interface ServerHealthDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
  /** Servers that must have a write before it is acknowledged. */
  readonly copies: number;
  /** How long an answer is waited for, in milliseconds; 1,000 unless told. */
  readonly patienceMs?: number;
}

/** What a look has found. */
interface Look extends ServerHealth {
  /** Whether the server did not answer this time, and had before: the other fields are from its last answer. */
  readonly isLate: boolean;
}

/** How long an answer is good for, when all is well and when it is not. */
const ageMsMax = 1_000;
const worryAgeMsMax = 200;
/** How long the key that is written to find out stays there. */
const probeMs = 60_000;

/**
 * Knows whether each primary takes writes: it writes a small key there, by the way that reports go. One look at a time, and
 * what it found is good for a second. One slow answer is no problem yet: a server that saves its data has such moments.
 */
export class ServerHealthWatch {
  readonly #deps: ServerHealthDeps;
  #known: readonly Look[] = [];
  #lookedAtMs = Number.NEGATIVE_INFINITY;
  #look: Promise<readonly ServerHealth[]> | undefined;

  constructor(deps: ServerHealthDeps) {
    this.#deps = deps;
  }

  /** How each primary is; within `patienceMs`, whatever they do. Never rejects. */
  look(): Promise<readonly ServerHealth[]> {
    const isWell = this.#known.every(({ problem, isLate }) => problem === undefined && !isLate);
    const ageMs = performance.now() - this.#lookedAtMs;
    if (ageMs < (isWell ? ageMsMax : worryAgeMsMax)) return Promise.resolve(this.#known);
    this.#look ??= this.#lookAtAll().finally(() => {
      this.#look = undefined;
    });
    return this.#look;
  }

  async #lookAtAll(): Promise<readonly ServerHealth[]> {
    const before = new Map(this.#known.map((health) => [health.name, health]));
    this.#known = await Promise.all(
      this.#deps.servers.primaries().map((primary) => this.#lookAt(primary, before.get(primary.name))),
    );
    this.#lookedAtMs = performance.now();
    return this.#known;
  }

  async #lookAt(primary: Primary, before: Look | undefined): Promise<Look> {
    const { name } = primary;
    const { patienceMs = 1_000 } = this.#deps;
    const { usedBytes = 0, fragmentation = 0, replicas = 0 } = before ?? {};
    const signal = AbortSignal.timeout(patienceMs);
    try {
      const [problem, info] = await Promise.all([this.#probe(primary, signal), infoOf(primary, signal)]);
      const number = (field: string): number => Number(info.get(field) ?? 0);
      const health = {
        name,
        usedBytes: number("used_memory"),
        fragmentation: number("mem_fragmentation_ratio"),
        replicas: replicasInSync(info),
      };
      return { ...health, problem: problem ?? this.#tooFew(health), isLate: false };
    } catch (error) {
      if (signal.aborted && before?.isLate === false && before.problem === undefined)
        return { ...before, isLate: true };
      const why = signal.aborted ? `no answer within ${patienceMs} ms` : messageOf(error);
      return { name, problem: named(name, why), usedBytes, fragmentation, replicas, isLate: false };
    }
  }

  /** @returns why a write is refused; undefined when it is not */
  async #probe({ name, tag }: Primary, signal: AbortSignal): Promise<string | undefined> {
    const { servers, keys } = this.#deps;
    const commands = new CommandWriter()
      .begin(5)
      .text("SET")
      .text(keys.probe(tag))
      .text("")
      .text("PX")
      .integer(probeMs);
    const [outcome] = await servers.send([{ slot: slotOf(tag), commands: commands.take(), count: 1 }], {
      signal,
    });
    if (outcome!.error !== undefined) throw outcome!.error;
    const [reply] = outcome!.replies;
    return reply instanceof ReplyError ? named(name, reply.message) : undefined;
  }

  #tooFew({ name, replicas }: Pick<ServerHealth, "name" | "replicas">): string | undefined {
    const { copies } = this.#deps;
    if (copies <= 1 + replicas) return undefined;
    return named(name, `${replicas} replicas are in sync, but ${copies} copies need ${copies - 1}`);
  }
}

async function infoOf(primary: Primary, signal: AbortSignal): Promise<ReadonlyMap<string, string>> {
  const commands = new CommandWriter();
  for (const section of ["memory", "replication"]) commands.begin(2).text("INFO").text(section);
  const replies = await primary.call(commands.take(), 2, { signal });
  return infoFrom(replies.map(textOf).join("\r\n"));
}

/** What a user may not ask is left out. */
function textOf(reply: Reply): string {
  return reply instanceof Uint8Array ? Buffer.from(reply).toString("latin1") : "";
}

function named(name: string, why: string): string {
  return why.startsWith(`redis at ${name}`) ? why : `redis at ${name}: ${why}`;
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
