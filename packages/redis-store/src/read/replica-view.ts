import type { ReadBatch, ReadOptions, ReadOutcome, Servers } from "../servers/servers.ts";

/** The part of {@link Servers} that reads use. */
export type ReadServers = Pick<Servers, "deployment" | "read" | "incarnation">;

/**
 * Routes one read of one host to a replica. It sticks to the replica that responded first (R15). If another one responds, the
 * incarnation changes, which restarts the read. If the replica lags too far, its replies are discarded and the read moves to the
 * primary.
 */
export class ReplicaView implements ReadServers {
  readonly deployment: Servers["deployment"];
  readonly #servers: Servers;
  readonly #ageMsMax: number;
  #from: "primary" | "replica" = "replica";
  #replica: string | undefined;
  /** The incarnation while replicas are used. It is negative to differ from real ones, and decreases with each new replica. */
  #turns = -1;
  #ageMs = 0;

  constructor(servers: Servers, ageMsMax: number) {
    this.deployment = servers.deployment;
    this.#servers = servers;
    this.#ageMsMax = ageMsMax;
  }

  /** An upper bound on the staleness of the data read so far; 0 if all of it came from the primary. */
  get ageMs(): number {
    return this.#ageMs;
  }

  async read(batches: readonly ReadBatch[], { signal }: ReadOptions = {}): Promise<readonly ReadOutcome[]> {
    const options = signal === undefined ? {} : { signal };
    if (this.#from === "primary") return this.#servers.read(batches, options);
    const outcomes = await this.#servers.read(batches, {
      ...options,
      from: "replica",
      prefer: this.#replica,
      silentMsMax: this.#ageMsMax,
    });
    for (const outcome of outcomes) {
      if (outcome.error !== undefined) continue;
      if (outcome.replica === undefined || outcome.ageMs > this.#ageMsMax) {
        this.#from = "primary";
        return outcome.replica === undefined ? outcomes : this.#servers.read(batches, options);
      }
      if (this.#replica !== undefined && this.#replica !== outcome.replica) this.#turns--;
      this.#replica = outcome.replica;
      this.#ageMs = Math.max(this.#ageMs, outcome.ageMs);
    }
    return outcomes;
  }

  incarnation(slot: number): number {
    return this.#from === "primary" ? this.#servers.incarnation(slot, "read") : this.#turns;
  }
}
