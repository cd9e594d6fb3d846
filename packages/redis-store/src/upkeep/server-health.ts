import type { KeySpace } from "../keys/key-space.ts";
import { infoFrom, replicasInSync } from "../servers/inspection.ts";
import type { PrimarySlots, ServerCommands } from "../servers/server-commands.ts";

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
  readonly servers: ServerCommands;
  readonly keys: Pick<KeySpace, "probe">;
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

  async #lookAt({ name, tag }: PrimarySlots, before: Look | undefined): Promise<Look> {
    const { servers, keys, patienceMs = 1_000 } = this.#deps;
    const { usedBytes = 0, fragmentation = 0, replicas = 0 } = before ?? {};
    const signal = AbortSignal.timeout(patienceMs);
    try {
      const [, sections] = await Promise.all([
        servers.send(tag, [["SET", keys.probe(tag), "", "PX", probeMs]], { signal }),
        servers.read(
          tag,
          [
            ["INFO", "memory"],
            ["INFO", "replication"],
          ],
          { signal },
        ),
      ]);
      const info = infoFrom(sections.join("\r\n"));
      const number = (field: string): number => Number(info.get(field) ?? 0);
      const health = {
        name,
        usedBytes: number("used_memory"),
        fragmentation: number("mem_fragmentation_ratio"),
        replicas: replicasInSync(info),
      };
      return { ...health, problem: this.#tooFew(health), isLate: false };
    } catch (error) {
      if (signal.aborted && before?.isLate === false && before.problem === undefined)
        return { ...before, isLate: true };
      const why = signal.aborted ? `no answer within ${patienceMs} ms` : messageOf(error);
      return { name, problem: named(name, why), usedBytes, fragmentation, replicas, isLate: false };
    }
  }

  #tooFew({ name, replicas }: Pick<ServerHealth, "name" | "replicas">): string | undefined {
    const { copies } = this.#deps;
    if (copies <= 1 + replicas) return undefined;
    return named(name, `${replicas} replicas are in sync, but ${copies} copies need ${copies - 1}`);
  }
}

function named(name: string, why: string): string {
  return why.startsWith(`redis at ${name}`) ? why : `redis at ${name}: ${why}`;
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
