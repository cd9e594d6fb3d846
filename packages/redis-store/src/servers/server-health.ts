import { infoFrom, replicaNamesInSync, replicasInSync } from "./inspection.ts";
import { assertRequiredCommands, type ProbedStore } from "./required-commands.ts";
import type { Primary } from "./servers.ts";

/** The health of a primary. */
export interface ServerHealth {
  /** `host:port`. */
  readonly name: string;
  /** The reason why the server does not accept writes; undefined if it does. */
  readonly problem: string | undefined;
  /** The server's `used_memory` in bytes, as of its last response. */
  readonly usedBytes: number;
  /** The server's `maxmemory` in bytes, where 0 means no limit; absent if the server did not respond to this check. */
  readonly maxMemoryBytes?: number;
  /** The server's `mem_fragmentation_ratio`, as of its last response; 0 before the first. */
  readonly fragmentation: number;
  /** The number of replicas that are connected and in sync, as of the server's last response. */
  readonly replicas: number;
  /** `host:port` of each of these replicas; absent if the server did not respond to this check. */
  readonly replicaNames?: readonly string[];
  /** Set while the store requires persistence, and the server has neither an append-only file nor a replica in sync. */
  readonly hasOnlyCopy?: true;
}

export interface ServerHealthDeps extends ProbedStore {
  /** The timeout of a check, in milliseconds. Default 1,000. */
  readonly timeoutMs?: number;
}

/** The result of checking one primary. */
interface HealthCheck extends ServerHealth {
  /** Whether this check timed out after a healthy one. The other fields are then those of the previous check. */
  readonly isLate: boolean;
}

/** How long a result is cached while all primaries are healthy, and while one is not. */
const ageMsMax = 1_000;
const unhealthyAgeMsMax = 200;
/** The time to live of the probe key. */
const probeMs = 60_000;

/**
 * Checks whether each primary accepts writes, by writing a small key over the connection that reports use, and by trying the
 * required commands. Only one check runs at a time, and its result is cached for a second. A single timeout is tolerated, because
 * a server may stall while it saves its data.
 */
export class ServerHealthWatch {
  readonly #deps: ServerHealthDeps;
  #known: readonly HealthCheck[] = [];
  #lookedAtMs = Number.NEGATIVE_INFINITY;
  #look: Promise<readonly ServerHealth[]> | undefined;

  constructor(deps: ServerHealthDeps) {
    this.#deps = deps;
  }

  /** Returns the health of each primary. It returns within the timeout even if servers hang, and never rejects. */
  look(): Promise<readonly ServerHealth[]> {
    const isHealthy = this.#known.every(({ problem, isLate }) => problem === undefined && !isLate);
    const ageMs = performance.now() - this.#lookedAtMs;
    if (ageMs < (isHealthy ? ageMsMax : unhealthyAgeMsMax)) return Promise.resolve(this.#known);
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

  async #lookAt({ name, tag }: Primary, before: HealthCheck | undefined): Promise<HealthCheck> {
    const { servers, keys, timeoutMs = 1_000 } = this.#deps;
    const signal = AbortSignal.timeout(timeoutMs);
    const reading = this.#readFigures({ name, tag }, signal);
    try {
      const [figures] = await Promise.all([
        reading,
        servers.send(tag, [["SET", keys.probe(tag), "", "PX", probeMs]], { signal }),
        assertRequiredCommands(this.#deps, { name, tag }, signal),
      ]);
      return { name, ...figures, problem: this.#tooFew({ name, ...figures }), isLate: false };
    } catch (error) {
      if (signal.aborted && before?.isLate === false && before.problem === undefined)
        return { ...before, isLate: true };
      const why = signal.aborted ? `no answer within ${timeoutMs} ms` : messageOf(error);
      // A server that refuses writes, for example because it is full, still reports its figures.
      const { usedBytes = 0, fragmentation = 0, replicas = 0 } = before ?? {};
      const figures = await reading.catch(() => ({ usedBytes, fragmentation, replicas }));
      return { name, ...figures, problem: named(name, why), isLate: false };
    }
  }

  async #readFigures(
    { name, tag }: Pick<Primary, "name" | "tag">,
    signal: AbortSignal,
  ): Promise<Omit<ServerHealth, "name" | "problem">> {
    const sections = await this.#deps.servers.read(
      tag,
      [
        ["INFO", "memory"],
        ["INFO", "replication"],
      ],
      { signal },
    );
    const info = infoFrom(sections.join("\r\n"));
    const number = (field: string): number => Number(info.get(field) ?? 0);
    return {
      usedBytes: number("used_memory"),
      maxMemoryBytes: number("maxmemory"),
      fragmentation: number("mem_fragmentation_ratio"),
      replicas: replicasInSync(info),
      replicaNames: replicaNamesInSync(info, name),
    };
  }

  #tooFew({ name, replicas }: Pick<ServerHealth, "name" | "replicas">): string | undefined {
    const { copies } = this.#deps;
    if (typeof copies !== "number" || copies <= 1 + replicas) return undefined;
    return named(name, `${replicas} replicas are in sync, but ${copies} copies need ${copies - 1}`);
  }
}

function named(name: string, why: string): string {
  return why.startsWith(`redis at ${name}`) ? why : `redis at ${name}: ${why}`;
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
